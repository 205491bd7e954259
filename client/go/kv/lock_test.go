package kv

import (
	"context"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

var offer = &kvpb.LockResponse{Place: &kvpb.Place{Waiter: 5, Ticket: 9}, Token: 42,
	Offer: &kvpb.Holding{Lock: &kvpb.LockName{Name: "job"}, Holder: 7}}

// age moves the lock's term into the past.
func age(lock *Lock, by time.Duration) {
	lock.mutex.Lock()
	defer lock.mutex.Unlock()
	lock.termBegan = lock.termBegan.Add(-by)
}

func TestTheTermCountsFromTheSending(t *testing.T) {
	t.Parallel()
	fed, arrival := make(chan any), make(chan time.Time, 1)
	server, bucket := connect(t, patience, scripts{"Lock": {{offer}}, "Renew": {{fed}, {done}}})
	go func() {
		for !slices.Contains(server.methods(), "Renew") {
			time.Sleep(time.Millisecond)
		}
		arrival <- time.Now()
		fed <- done
		fed <- codes.OK
	}()
	lock := must(bucket.client.Lock(t.Context(), "job", Term(time.Hour)))
	age(lock, time.Hour-time.Since(<-arrival))
	equal(t, []bool{lock.IsHeld()}, false)
	hasKinds(t, context.Cause(lock.Context()), ErrLost)
	hasKinds(t, lock.Release(), ErrLost)
}

func TestALateAnswerDoesNotReviveALock(t *testing.T) {
	t.Parallel()
	fed := make(chan any, 2)
	server, bucket := connect(t, patience, scripts{"Lock": {{offer}}, "Renew": {{done}, {fed}}})
	lock := must(bucket.client.Lock(t.Context(), "job", Term(time.Hour)))
	age(lock, 30*time.Minute)
	until(t, func() bool { return len(server.received()) > 2 })
	age(lock, 30*time.Minute)
	fed <- done
	fed <- codes.OK
	<-lock.Context().Done()
	hasKinds(t, context.Cause(lock.Context()), ErrLost)
	until(t, func() bool { return slices.Contains(server.methods(), "Unlock") })
}

func TestSilenceOrARefusalEndsTheContextOfALock(t *testing.T) {
	t.Parallel()
	for _, renewal := range []any{silence, codes.FailedPrecondition} {
		_, bucket := connect(t, patience, scripts{"Lock": {{offer}}, "Renew": {{done}, {renewal}}})
		lock := must(bucket.client.Lock(t.Context(), "job", Term(5*time.Second)))
		<-lock.Context().Done()
		hasKinds(t, context.Cause(lock.Context()), ErrLost)
	}
}

func TestTheCallersContextEndsTheWorkButNotTheLock(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Lock": {{offer}}})
	ctx, cancel := context.WithCancel(t.Context())
	lock := must(bucket.client.Lock(ctx, "job", Term(time.Hour)))
	cancel()
	<-lock.Context().Done()
	age(lock, 30*time.Minute)
	until(t, func() bool { return len(server.received()) > 2 })
	equal(t, []bool{lock.IsHeld()}, true)
	bucket.client.Close()
	equal(t, slices.Compact(server.methods()), "Lock", "Renew", "Unlock")
	equal(t, []bool{lock.IsHeld()}, false)
}

func TestAKeptKeyOutlastsAnOutageAndIsDeletedByItsOwner(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Keep": {{done}, {codes.Unavailable}}})
	kept := must(bucket.Keep(t.Context(), "k", nil, 3*time.Second))
	var keeps []*kvpb.KeepRequest
	until(t, func() bool {
		keeps = requests[kvpb.KeepRequest](server, "Keep")
		return len(keeps) > 2 && keeps[len(keeps)-1].Call.Id != keeps[1].Call.Id
	})
	equal(t, []bool{kept.IsHeld(), keeps[0].IsRenewal, keeps[1].IsRenewal}, true, false, true)
	hasKinds(t, kept.Release())
	deletion := requests[kvpb.DeleteRequest](server, "Delete")[0]
	equal(t, []uint64{keeps[1].Owner, deletion.GetIfOwner()}, keeps[0].Owner, keeps[0].Owner)
}
