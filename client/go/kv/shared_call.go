package kv

import (
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// A watch whose reader is this far behind starts again. It is twice the size of the largest prefix.
const inboxBytesMax = 64 << 20

var (
	errGoAlone     = status.Error(codes.Unimplemented, "the server has no stream of calls")
	errStreamEnded = status.Error(codes.Unavailable, "the server has ended the stream")
	errSlowReader  = status.Error(codes.ResourceExhausted, "the program has not read its watch")
	errHeldBack    = status.Error(codes.DeadlineExceeded, "the call was not sent, because the server has not started the earlier ones")
)

// The methods that travel on a stream of calls.
var sharedMethods = map[string]bool{
	kvpb.KeyValue_Get_FullMethodName: true, kvpb.KeyValue_Put_FullMethodName: true,
	kvpb.KeyValue_Delete_FullMethodName: true, kvpb.KeyValue_Increment_FullMethodName: true,
	kvpb.KeyValue_Touch_FullMethodName: true, kvpb.KeyValue_Update_FullMethodName: true,
	kvpb.KeyValue_Commit_FullMethodName: true, kvpb.KeyValue_BatchWrite_FullMethodName: true,
	kvpb.KeyValue_Page_FullMethodName: true, kvpb.KeyValue_Watch_FullMethodName: true,
	kvpb.KeyValue_WatchPrefix_FullMethodName: true, kvpb.KeyValue_WatchLock_FullMethodName: true,
}

// sharedCall is one attempt on a stream of calls. Its exchange's mutex guards it. Its times count from processBegan.
type sharedCall struct {
	wire     kvpb.SharedCall
	headers  headers
	terms    terms
	deadline time.Duration // of the caller's context; 0: none
	wake     chan struct{}

	queuedAt, sentAt time.Duration
	heardAt          time.Duration // its silence counts from here
	stream           *callStream   // nil until it is sent
	index            uint32

	inbox      [][]byte // the messages of a watch
	inboxBytes int
	hasEnded   bool
	response   []byte
	err        error
}

// spareCalls spares each call two allocations and a buffer, which a busy client would pay for in collections.
var spareCalls = sync.Pool{New: func() any { return &sharedCall{wake: make(chan struct{}, 1)} }}

// recycle is only for a call that its server has answered, because nothing else refers to that one.
func (c *sharedCall) recycle() {
	if cap(c.wire.Request) <= messageBytesMax {
		*c = sharedCall{wake: c.wake, wire: kvpb.SharedCall{Request: c.wire.Request[:0]}}
		spareCalls.Put(c)
	}
}

func newSharedCall(ctx context.Context, method string, request proto.Message, sent headers, terms terms) (*sharedCall, error) {
	call := spareCalls.Get().(*sharedCall)
	call.headers, call.terms = sent, terms
	call.wire.Method = method[strings.LastIndexByte(method, '/')+1:]
	var err error
	if call.wire.Request, err = (proto.MarshalOptions{}).MarshalAppend(call.wire.Request, request); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "keys and names must be UTF-8: %v", err)
	}
	if deadline, ok := ctx.Deadline(); ok {
		call.deadline = deadline.Sub(processBegan)
	}
	return call, nil
}

func (c *sharedCall) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *sharedCall) end(response []byte, err error) {
	c.hasEnded, c.response, c.err = true, response, err
	c.signal()
}

// timeoutFrom returns the moment from which the client's timeout runs. `movedAt` is the last progress of the queue.
func (c *sharedCall) timeoutFrom(movedAt time.Duration) time.Duration {
	if c.stream != nil {
		movedAt = c.sentAt
	}
	return c.queuedAt + max(0, min(movedAt-c.queuedAt, c.terms.waitMax))
}

// dueAt returns the moment at which the attempt fails, unless something happens before. It is 0 for a watch.
func (c *sharedCall) dueAt(movedAt time.Duration) time.Duration {
	if c.terms.limit == 0 {
		return 0
	}
	due := c.timeoutFrom(movedAt) + c.terms.limit
	switch {
	case c.terms.silence == 0:
		return due
	case c.stream == nil:
		return min(due, max(c.queuedAt, movedAt)+c.terms.silence)
	}
	return min(due, c.heardAt+c.terms.silence+c.terms.uploadTime(len(c.wire.Request)))
}

// noteSent gives the server the time that is left.
func (c *sharedCall) noteSent(stream *callStream, index uint32, now time.Duration) {
	c.stream, c.index, c.sentAt, c.heardAt = stream, index, now, now
	if c.terms.limit == 0 {
		return
	}
	end := c.timeoutFrom(now) + c.terms.limit
	if c.deadline != 0 {
		end = min(end, c.deadline)
	}
	c.wire.TimeoutMs = uint32(max(1, milliseconds(end-now)))
}

// call makes a unary call.
func (e *exchange) call(ctx context.Context, method string, request, response proto.Message, sent headers, terms terms) (report, error) {
	call, err := newSharedCall(ctx, method, request, sent, terms)
	if err != nil {
		return report{}, err
	}
	e.enqueue(call)
	if ctx.Done() == nil {
		<-call.wake
	} else {
		select {
		case <-call.wake:
		case <-ctx.Done():
			e.cancel(call, status.FromContextError(ctx.Err()).Err())
			<-call.wake
		}
	}
	outcome := report{isUnsent: call.stream == nil}
	movedAt := call.sentAt
	if outcome.isUnsent {
		e.mutex.Lock()
		movedAt = min(e.movedAt, sinceStart())
		e.mutex.Unlock()
	}
	outcome.excused = call.timeoutFrom(movedAt) - call.queuedAt
	if call.err != nil {
		return outcome, call.err
	}
	defer call.recycle()
	return outcome, proto.Unmarshal(call.response, response)
}

// watch starts a watch, which lasts until the context ends. The result returns its next message.
func (e *exchange) watch(ctx context.Context, method string, request proto.Message, sent headers) (receiver, error) {
	call, err := newSharedCall(ctx, method, request, sent, terms{})
	if err != nil {
		return nil, err
	}
	e.enqueue(call)
	context.AfterFunc(ctx, func() { e.cancel(call, status.FromContextError(ctx.Err()).Err()) })
	return func(message any) error {
		for {
			if next, err := e.takeMessage(call); err != nil {
				return err
			} else if next != nil {
				return proto.Unmarshal(*next, message.(proto.Message))
			}
			<-call.wake
		}
	}, nil
}

// takeMessage returns two nils if the watch has nothing new.
func (e *exchange) takeMessage(call *sharedCall) (*[]byte, error) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if len(call.inbox) == 0 {
		if call.hasEnded && call.err == nil {
			return nil, errStreamEnded
		}
		return nil, call.err
	}
	next := call.inbox[0]
	call.inbox[0], call.inbox = nil, call.inbox[1:]
	call.inboxBytes -= callCostOverhead + len(next)
	return &next, nil
}
