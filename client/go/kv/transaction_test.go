package kv

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// A server of 0.13 must accept the first request and refuse the others, which it would misread.
func TestOnlyAPlainTransactionNamesItsBucketInTheRequest(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, nil)
	other := Typed[int](&Bucket{client: bucket.client, name: "other"}, JSON)
	hasKinds(t, bucket.Transaction().IfAbsent("k").Put("k", nil).Commit(t.Context()))
	hasKinds(t, bucket.Transaction().IfAbsent("k").Increment("n", 0).Commit(t.Context()))
	hasKinds(t, other.In(bucket.Transaction().IfAbsent("k")).Put("n", 7).Commit(t.Context()))
	sent := requests[kvpb.CommitRequest](server, "Commit")
	for i, want := range [][]string{{"b", "", ""}, {"", "b", "b"}, {"", "b", "other"}} {
		equal(t, []string{sent[i].Bucket, sent[i].Conditions[0].Bucket, sent[i].Writes[0].Bucket}, want...)
	}
	equal(t, []bool{sent[0].ReportsFailure, sent[1].Writes[0].Increment != nil, string(sent[2].Writes[0].Value) == "7"},
		true, true, true)
	_, foreign := connect(t, patience, nil)
	hasKinds(t, foreign.In(bucket.Transaction()).Delete("k").Commit(t.Context()), ErrInvalid)
}

func TestAFailedConditionNamesItsKeyOrItsLock(t *testing.T) {
	t.Parallel()
	refusal := []answer{{codes.FailedPrecondition}}
	_, bucket := connect(t, patience, scripts{"Put": refusal, "Delete": refusal, "Touch": refusal, "Commit": {
		{&kvpb.Done{Failure: &kvpb.Failure{Bucket: "b", Key: "k"}}},
		{&kvpb.Done{Failure: &kvpb.Failure{LostLock: &kvpb.LockName{Name: "job"}}}}}})
	ctx := t.Context()
	for _, err := range []error{bucket.Put(ctx, "k", nil), bucket.Delete(ctx, "k"), bucket.Touch(ctx, "k"),
		bucket.Transaction().Commit(ctx)} {
		hasKinds(t, err, ErrConditionFailed)
		failed := &ConditionError{}
		equal(t, []any{errors.As(err, &failed), failed.Bucket, failed.Key}, true, "b", "k")
	}
	err := bucket.Transaction().Commit(ctx)
	hasKinds(t, err, ErrFenceLost, ErrConditionFailed)
	mentions(t, err, `"job"`)
}
