package kv

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

const (
	sharedCallsMax = 64
	sharedBytesMax = 4 << 10  // of one request
	groupBytesMax  = 16 << 10 // a slow link must carry it within an attempt
	sharesFrom     = 4        // calls in flight; fewer gain nothing
	// After a failed stream or a large value, the calls go alone for this long.
	alonePause = 3 * time.Second
)

var sharedMethods = []string{kvpb.KeyValue_Get_FullMethodName, kvpb.KeyValue_Put_FullMethodName,
	kvpb.KeyValue_Delete_FullMethodName, kvpb.KeyValue_Increment_FullMethodName, kvpb.KeyValue_Touch_FullMethodName}

// sharing lets the concurrent calls of a channel travel in one stream of KeyValue.Calls, without waiting for a timer.
type sharing struct {
	inFlight   atomic.Int64
	aloneUntil *atomic.Int64 // since processBegan; it outlasts a channel that is replaced
	mutex      sync.Mutex
	gathering  *group
}

// group is the calls of one stream. They have the same headers.
type group struct {
	headers metadata.MD
	silence time.Duration
	request kvpb.CallsRequest
	results []chan outcome
	bytes   int
	waiting atomic.Int64 // the callers that have not left; the stream counts as one until it is sent
	ctx     context.Context
	cancel  context.CancelCauseFunc
}

// outcome is a result, or else the error of the stream.
type outcome struct {
	result *kvpb.CallResult
	err    error
}

// exchange makes a unary call.
func (c *channel) exchange(ctx context.Context, method string, request, response proto.Message, silence, limit time.Duration) error {
	if slices.Contains(sharedMethods, method) {
		defer c.sharing.inFlight.Add(-1)
		if c.sharing.inFlight.Add(1) >= sharesFrom && silence != 0 &&
			time.Since(processBegan) > time.Duration(c.sharing.aloneUntil.Load()) {
			if isOver, err := c.exchangeShared(ctx, method, request, response, silence); isOver {
				return err
			}
		}
	}
	return c.exchangeAlone(ctx, method, request, response, silence, limit)
}

// exchangeShared returns false if the call has had no effect, and must go alone.
func (c *channel) exchangeShared(ctx context.Context, method string, request, response proto.Message, silence time.Duration) (bool, error) {
	if proto.Size(request) > sharedBytesMax {
		return false, nil
	}
	serialized, err := proto.Marshal(request)
	if err != nil {
		return false, nil
	}
	call := &kvpb.SharedCall{Method: method[strings.LastIndexByte(method, '/')+1:], Request: serialized}
	if deadline, ok := ctx.Deadline(); ok {
		call.TimeoutMs = uint32(min(max(1, time.Until(deadline).Milliseconds()+1), timeoutMax.Milliseconds()))
	}
	headers, _ := metadata.FromOutgoingContext(ctx)
	joined, result := c.join(call, headers, silence)
	var got outcome
	select {
	case got = <-result:
		joined.waiting.Add(-1)
	case <-ctx.Done():
		joined.leave()
		return true, status.FromContextError(ctx.Err()).Err()
	}
	switch {
	case status.Code(got.err) == codes.Unimplemented || got.result.GetIsTooLarge():
		return false, nil
	case got.err != nil:
		return true, got.err
	case got.result.Code != uint32(codes.OK):
		return true, status.Error(codes.Code(got.result.Code), got.result.Message)
	}
	return true, proto.Unmarshal(got.result.Response, response)
}

// leave ends the stream when no caller waits for it, so that the server drops its work.
func (g *group) leave() {
	if g.waiting.Add(-1) == 0 {
		g.cancel(nil)
	}
}

func (c *channel) join(call *kvpb.SharedCall, headers metadata.MD, silence time.Duration) (*group, chan outcome) {
	result := make(chan outcome, 1)
	c.sharing.mutex.Lock()
	defer c.sharing.mutex.Unlock()
	g := c.sharing.gathering
	if g == nil || len(g.results) == sharedCallsMax || g.bytes+len(call.Request) > groupBytesMax ||
		g.silence != silence || !maps.EqualFunc(g.headers, headers, slices.Equal) {
		g = &group{headers: headers, silence: silence}
		g.ctx, g.cancel = context.WithCancelCause(metadata.NewOutgoingContext(context.Background(), headers))
		g.waiting.Store(1)
		c.sharing.gathering = g
		go c.sendGroup(g)
	}
	g.request.Calls, g.results = append(g.request.Calls, call), append(g.results, result)
	g.bytes += len(call.Request)
	g.waiting.Add(1)
	return g, result
}

func (c *channel) sendGroup(g *group) {
	defer g.cancel(nil)
	runtime.Gosched() // The callers that one message has woken make their next calls.
	c.sharing.mutex.Lock()
	if c.sharing.gathering == g {
		c.sharing.gathering = nil
	}
	c.sharing.mutex.Unlock()
	g.leave()
	err := c.receiveResults(g)
	if context.Cause(g.ctx) == errSilent {
		err = errSilent
	}
	for _, result := range g.results {
		if result == nil {
			continue
		}
		if context.Cause(g.ctx) != context.Canceled {
			c.sharing.pause()
		}
		result <- outcome{err: err}
	}
}

func (s *sharing) pause() {
	s.aloneUntil.Store(int64(time.Since(processBegan) + alonePause))
}

// receiveResults removes each call from the group that gets its result, and returns the error of the others.
func (c *channel) receiveResults(g *group) error {
	timer := time.AfterFunc(g.silence, func() { g.cancel(errSilent) })
	defer timer.Stop()
	opened, err := c.NewStream(g.ctx, &grpc.StreamDesc{ServerStreams: true}, kvpb.KeyValue_Calls_FullMethodName)
	if err != nil {
		return err
	}
	_ = opened.SendMsg(&g.request) // RecvMsg reports its error.
	for {
		var message kvpb.CallsResponse
		if err := opened.RecvMsg(&message); err != nil {
			return errorOfStream(err)
		}
		timer.Reset(g.silence)
		for _, result := range message.Results {
			if result.IsTooLarge {
				c.sharing.pause()
			}
			if int(result.Index) < len(g.results) && g.results[result.Index] != nil {
				g.results[result.Index] <- outcome{result: result}
				g.results[result.Index] = nil
			}
		}
	}
}
