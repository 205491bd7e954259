package kv

import (
	"errors"
	"testing"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

var conflict = answer{&kvpb.UpdateResponse{Current: &kvpb.Value{Found: true, Value: []byte("b"), Version: 2}, Ticket: []byte("t")}}

func TestAnUpdateRunsAgainWithItsTicketAndANewCall(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Update": {conflict, {&kvpb.UpdateResponse{Applied: true}}}})
	value := must(bucket.Update(t.Context(), "k", func(old Entry) ([]byte, error) { return append(old.Value, '+'), nil }))
	sent := requests[kvpb.UpdateRequest](server, "Update")
	equal(t, []string{string(sent[0].GetValue()), string(sent[1].GetValue()), string(sent[1].Ticket), string(value)},
		"+", "b+", "t", "b+")
	equal(t, []bool{sent[0].IfVersion == 0, sent[1].IfVersion == 2, sent[0].Call.Id != sent[1].Call.Id}, true, true, true)
}

func TestAnUpdateThatWritesNothingEndsItsTurn(t *testing.T) {
	t.Parallel()
	own := errors.New("own")
	for verdict, want := range map[error]error{own: own, Unchanged: nil} {
		server, bucket := connect(t, patience, scripts{"Update": {conflict}})
		_, err := bucket.Update(t.Context(), "k", func(Entry) ([]byte, error) { return nil, verdict })
		equal(t, []error{err}, want)
		equal(t, server.methods(), "Get")
		_, err = bucket.Update(t.Context(), "k", func(old Entry) ([]byte, error) {
			if old.Found {
				return nil, verdict
			}
			return nil, nil
		})
		sent := requests[kvpb.UpdateRequest](server, "Update")
		equal(t, []any{err, len(sent), sent[1].GetGiveUp(), string(sent[1].Ticket)}, any(want), 2, true, "t")
	}
}

func TestAnUpdateEndsAfterAHundredRuns(t *testing.T) {
	t.Parallel()
	_, bucket := connect(t, patience, scripts{"Update": {conflict}})
	runs := 0
	_, err := bucket.Update(t.Context(), "k", func(Entry) ([]byte, error) { runs++; return nil, nil })
	mentions(t, err, `the key "k"`)
	equal(t, []int{runs}, 100)
}
