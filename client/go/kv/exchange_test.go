package kv

import (
	"context"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

func TestCallsShareOneStreamUntilItsUploadIsFull(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Get": {{&kvpb.Value{Found: true, Value: []byte("v")}}},
		"Put": {{codes.FailedPrecondition}, {done}}})
	equal(t, must(bucket.Get(t.Context(), "k")).Value, 'v')
	hasKinds(t, bucket.Put(t.Context(), "k", nil, IfAbsent), ErrConditionFailed)
	hasKinds(t, bucket.Put(t.Context(), "k", make([]byte, 300_000)))
	equal(t, []int64{server.exchanges.Load()}, 1)
	hasKinds(t, bucket.Put(t.Context(), "k", make([]byte, 300_000)))
	equal(t, []int64{server.exchanges.Load()}, 2)
}

func TestCallsAndWatchesGoAloneToAnOlderServer(t *testing.T) {
	t.Parallel()
	script := scripts{"Watch": {{&kvpb.WatchResponse{State: &kvpb.Value{Version: 7}}, silence}}}
	server, bucket := connect(t, patience, script)
	server.lacksExchange.Store(true)
	hasKinds(t, bucket.Put(t.Context(), "k", nil))
	equal(t, []uint32{requests[kvpb.PutRequest](server, "Put")[0].Call.Attempt}, 1)
	server, bucket = connect(t, patience, script)
	server.lacksExchange.Store(true)
	equal(t, []uint64{must(pull(t, bucket.Watch(t.Context(), "k"))()).Version}, 7)
}

func TestACallerThatLeavesCancelsOnlyItsOwnCall(t *testing.T) {
	t.Parallel()
	release := make(chan any)
	server, bucket := connect(t, patience, scripts{"Put": {{silence}}, "Delete": {{release}}})
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	var putErr, deleteErr error
	callers.Add(2)
	go func() { defer callers.Done(); putErr = bucket.Put(ctx, "k", nil) }()
	go func() { defer callers.Done(); deleteErr = bucket.Delete(t.Context(), "k") }()
	until(t, func() bool { return len(server.methods()) >= 2 })
	cancel()
	until(t, func() bool { return server.canceled.Load() >= 1 })
	release <- codes.OK
	callers.Wait()
	hasKinds(t, putErr, ErrUnknownOutcome, context.Canceled)
	hasKinds(t, deleteErr)
}

func TestAWriteThatWaitsForTheWindowHasNoUnknownOutcome(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, nil)
	server.startsNothing.Store(true)
	hasKinds(t, bucket.Put(t.Context(), "k", make([]byte, windowMin)))
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	hasKinds(t, bucket.Put(ctx, "k", nil), ErrUnavailable, context.DeadlineExceeded)
	equal(t, server.methods(), "Put")
}

func TestACallThatWasNeverSentKeepsItsTimeForAnotherServer(t *testing.T) {
	t.Parallel()
	e := newExchange(&channel{})
	e.window.pending = windowMin
	outcomes := make(chan report)
	go func() {
		outcome, _ := e.call(t.Context(), "Put", done, done, headers{}, terms{limit: patience, waitMax: patience})
		outcomes <- outcome
	}()
	var waited time.Duration
	until(t, func() bool {
		e.mutex.Lock()
		defer e.mutex.Unlock()
		if len(e.waiting) == 0 {
			return false
		}
		e.movedAt = sinceStart()
		waited = e.movedAt - e.waiting[0].queuedAt
		e.endWaiting(errStreamEnded)
		return true
	})
	equal(t, []report{<-outcomes}, report{isUnsent: true, excused: waited})
}

func TestTheRetryOfAWriteWaitsOnlyWhileTheClusterKnowsItsId(t *testing.T) {
	t.Parallel()
	const timeout = 3 * time.Minute
	server, bucket := connect(t, timeout, scripts{"Put": {{codes.ResourceExhausted}, {done}}})
	server.startsNothing.Store(true)
	// The first attempt leaves the window full, so the retry waits.
	used := must(bucket.client.servers.take())
	defer bucket.client.servers.giveBack(used)
	go func() { _ = bucket.Put(t.Context(), "k", make([]byte, windowMin)) }()
	var allowed time.Duration
	until(t, func() bool {
		used.calls.mutex.Lock()
		defer used.calls.mutex.Unlock()
		if len(used.calls.waiting) == 0 || used.calls.window.hasRoom() {
			return false
		}
		retry := used.calls.waiting[0]
		allowed = retry.timeoutFrom(retry.queuedAt+time.Hour) - retry.queuedAt
		return true
	})
	equal(t, []time.Duration{allowed}, timeoutMax-timeout)
}

func TestTheStatusOfAStreamThatHasRunCallsIsNoAnswerToThem(t *testing.T) {
	for _, code := range []codes.Code{codes.InvalidArgument, codes.PermissionDenied, codes.Internal} {
		stream := &callStream{sent: 2, started: 1}
		hasKinds(t, errorOf("server", stream.errorOfCalls(status.Error(code, "scripted"))), ErrUnavailable)
	}
	stream := &callStream{sent: 2}
	hasKinds(t, errorOf("server", stream.errorOfCalls(status.Error(codes.PermissionDenied, "scripted"))), ErrAccessDenied)
}

func TestTheWindowFollowsTheDelayOfTheReports(t *testing.T) {
	w := newWindow()
	w.limit = 4 * windowMin
	var sizes []int
	for _, step := range []struct {
		delay    time.Duration
		isReport bool
	}{{0, false}, {0, true}, {0, true}, {time.Second, true}, {time.Second, false}} {
		w.noteStarted(pendingCall{cost: 2 * windowMin, isReport: step.isReport}, step.delay)
		sizes = append(sizes, w.size/windowMin)
	}
	equal(t, sizes, 1, 3, 4, 3, 3)
}

func TestFeedsBeyondAProxysLimitGetAnotherConnection(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Changes": {{&kvpb.ChangesResponse{Position: "p"}, silence}}})
	for range lastingStreamsMax + 1 {
		must(pull(t, stream[kvpb.ChangesResponse](t.Context(), bucket.client, kvpb.KeyValue_Changes_FullMethodName,
			&kvpb.ChangesRequest{}))())
	}
	calls := server.received()
	equal(t, []bool{calls[0].peer == calls[lastingStreamsMax-1].peer, calls[0].peer == calls[lastingStreamsMax].peer}, true, false)
}
