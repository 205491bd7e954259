package kv

import (
	"context"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// callStream is one gRPC stream of KeyValue.Exchange. Its exchange's mutex guards it.
type callStream struct {
	grpc    grpc.ClientStream
	stop    context.CancelFunc
	headers headers

	calls    map[uint32]*sharedCall // that have no result yet
	pending  []pendingCall
	canceled []uint32 // that the server does not know of yet
	sent     uint32   // calls
	started  uint32
	uploaded int // bytes, at most
	wroteAt  time.Duration

	// The calls from `answered` on may still be behind others on the link. `wasAnswered` is its value at the last sweep.
	answered, wasAnswered uint32
	isHeard               bool // since the last sweep
}

// add moves a call into a message.
func (s *callStream) add(call *sharedCall, message *kvpb.CallsRequest, now time.Duration) (cost int) {
	call.noteSent(s, s.sent, now)
	s.calls[s.sent] = call
	s.sent++
	s.uploaded += uploadBytesOf(call)
	message.Calls = append(message.Calls, &call.wire)
	cost = len(call.wire.Request) + callCostOverhead
	s.pending = append(s.pending, pendingCall{cost: cost, sentAt: now})
	return cost
}

// uploadBytesOf includes the other fields of a call, and a message of its own.
func uploadBytesOf(call *sharedCall) int { return len(call.wire.Request) + 40 }

// takes reports whether the call may travel on this stream.
func (s *callStream) takes(call *sharedCall) bool {
	return s.headers == call.headers && (s.sent == 0 || s.uploaded+uploadBytesOf(call) <= streamBytesMax)
}

func (s *callStream) cancel(call *sharedCall, err error) {
	delete(s.calls, call.index)
	s.canceled = append(s.canceled, call.index)
	call.end(nil, err)
}

func (s *callStream) deliver(result *kvpb.CallResult) {
	s.answered = max(s.answered, result.Index+1)
	call := s.calls[result.Index]
	switch {
	case call == nil:
	case !result.More:
		delete(s.calls, result.Index)
		call.end(result.Response, status.Error(codes.Code(result.Code), result.Message))
	case call.inboxBytes > inboxBytesMax:
		s.cancel(call, errSlowReader)
	default:
		call.inbox = append(call.inbox, result.Response)
		call.inboxBytes += callCostOverhead + len(result.Response)
		call.signal()
	}
}

// errorOfCalls returns the error of the calls that are open when the stream ends.
func (s *callStream) errorOfCalls(err error) error {
	switch {
	case status.Code(err) == codes.Unimplemented && s.started == 0:
		return errGoAlone
	case isTooLargeForProxy(err) && s.sent > 1:
		// The server may have got the earlier calls whole.
		return status.Error(codes.Unavailable, "a proxy has cut the stream with HTTP status 413")
	case s.started > 0 && err != io.EOF && status.Code(err) != codes.Unavailable:
		// Once a call may have run, the stream's status is no answer to it.
		return status.Errorf(codes.Unavailable, "the stream of calls has ended with %v: %s", status.Code(err),
			status.Convert(err).Message())
	}
	return errorOfStream(err)
}
