package kv

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

const (
	messageCallsMax = 256
	messageBytesMax = 16 << 10
	streamBytesMax  = 512 << 10
	streamIdleMax   = 20 * time.Second
	sweepPauseMax   = 250 * time.Millisecond
	sweepPauseMin   = 5 * time.Millisecond
	// So many bytes on the connection between two sweeps show that a large result is on its way.
	arrivingBytesMin = 1 << 10
	// An upgrade may replace the server behind a channel, so the channel asks again after this long.
	alonePause = time.Minute
)

// exchange sends the calls or the watches of a channel in batches on a lasting stream, by the rules of
// client/streams.md. One goroutine writes, one for each stream reads, and one timer ends the late attempts. Its times
// count from processBegan.
type exchange struct {
	channel *channel
	wake    chan struct{} // for the writer

	mutex     sync.Mutex
	hasWriter bool
	waiting   []*sharedCall
	streams   []*callStream // that have not been closed; the last one takes the new calls
	window    window
	movedAt   time.Duration // when calls last started, or should have arrived
	isCrowded bool          // the last message had several results
	sweeper   *time.Timer
	sweepAt   time.Duration // 0 while the timer is stopped
	received  int64         // by the channel, at the last sweep
}

func newExchange(channel *channel) *exchange {
	return &exchange{channel: channel, wake: make(chan struct{}, 1), window: newWindow()}
}

func (e *exchange) enqueue(call *sharedCall) {
	call.queuedAt = sinceStart()
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.waiting = append(e.waiting, call)
	if due := call.dueAt(e.movedAt); due != 0 {
		e.sweepBy(min(due, call.queuedAt+sweepPauseMax))
	}
	if len(e.waiting) == 1 {
		e.wakeWriter()
	}
}

// cancel ends a call, unless it has ended.
func (e *exchange) cancel(call *sharedCall, err error) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if call.hasEnded {
		return
	}
	if call.stream == nil {
		call.end(nil, err)
	} else {
		call.stream.cancel(call, err)
		e.wakeWriter()
	}
}

func (e *exchange) wakeWriter() {
	if !e.hasWriter {
		e.hasWriter = true
		go e.write()
	}
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

func (e *exchange) write() {
	for {
		e.mutex.Lock()
		if e.isCrowded {
			// The callers that one message has woken make their next calls.
			e.mutex.Unlock()
			runtime.Gosched()
			e.mutex.Lock()
		}
		step := e.nextStep(sinceStart())
		// Without a stream, nothing must keep an unused client alive.
		e.hasWriter = step != nil || len(e.streams) > 0
		isOver := !e.hasWriter
		e.mutex.Unlock()
		switch {
		case isOver:
			return
		case step != nil:
			step()
		default:
			<-e.wake
		}
	}
}

// nextStep returns what the writer must do without the mutex, or nil. RecvMsg reports the errors of sending.
func (e *exchange) nextStep(now time.Duration) func() {
	for place, stream := range e.streams {
		isIdle := now-stream.wroteAt >= streamIdleMax
		if len(stream.calls) == 0 && len(stream.canceled) == 0 && (isIdle || place < len(e.streams)-1) {
			e.streams = slices.Delete(e.streams, place, place+1)
			return func() {
				_ = stream.grpc.CloseSend()
				time.AfterFunc(attemptMax, stream.stop) // An unresponsive server would never end it.
			}
		}
		if count := min(len(stream.canceled), messageCallsMax); count > 0 || isIdle {
			message := &kvpb.CallsRequest{Cancel: stream.canceled[:count]}
			stream.canceled, stream.wroteAt = stream.canceled[count:], now
			return func() { _ = stream.grpc.SendMsg(message) }
		}
	}
	next := e.nextCall()
	if next == nil {
		return nil
	}
	if len(e.streams) == 0 || !e.streams[len(e.streams)-1].takes(next) {
		return func() { e.open(next.headers) }
	}
	stream := e.streams[len(e.streams)-1]
	message := e.gather(stream, now)
	return func() { _ = stream.grpc.SendMsg(message) }
}

// nextCall returns nil if no call may be sent now.
func (e *exchange) nextCall() *sharedCall {
	for len(e.waiting) > 0 && e.waiting[0].hasEnded {
		e.waiting[0], e.waiting = nil, e.waiting[1:]
	}
	if len(e.waiting) == 0 || !e.window.hasRoom() {
		return nil
	}
	return e.waiting[0]
}

func (e *exchange) gather(stream *callStream, now time.Duration) *kvpb.CallsRequest {
	message := &kvpb.CallsRequest{Calls: make([]*kvpb.SharedCall, 0, min(len(e.waiting), messageCallsMax))}
	for before := stream.uploaded; len(message.Calls) < messageCallsMax && stream.uploaded-before < messageBytesMax; {
		call := e.nextCall()
		if call == nil || !stream.takes(call) {
			break
		}
		e.waiting[0], e.waiting = nil, e.waiting[1:]
		e.window.pending += stream.add(call, message, now)
		e.movedAt = max(e.movedAt, now+call.terms.uploadTime(len(call.wire.Request)))
	}
	message.WantsReport, stream.wroteAt = e.window.wantsReport(), now
	for place := range message.Calls {
		stream.pending[len(stream.pending)-1-place].isReport = message.WantsReport
	}
	return message
}

func (e *exchange) open(sent headers) {
	ctx, stop := context.WithCancel(sent.addTo(context.Background()))
	opened, err := e.channel.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		kvpb.KeyValue_Exchange_FullMethodName)
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if err != nil {
		stop()
		e.endWaiting(err)
		return
	}
	stream := &callStream{grpc: opened, stop: stop, headers: sent, calls: map[uint32]*sharedCall{}, wroteAt: sinceStart()}
	e.streams = append(e.streams, stream)
	e.sweepBy(stream.wroteAt + sweepPauseMax)
	go e.read(stream)
}

func (e *exchange) endWaiting(err error) {
	for _, call := range e.waiting {
		if !call.hasEnded {
			call.end(nil, err)
		}
	}
	e.waiting = nil
}

func (e *exchange) read(stream *callStream) {
	defer stream.stop()
	var err error
	for err == nil {
		var message kvpb.CallsResponse
		if err = stream.grpc.RecvMsg(&message); err == nil {
			e.take(stream, &message)
		}
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if err = stream.errorOfCalls(err); err == errGoAlone {
		e.channel.aloneUntil.Store(int64(sinceStart() + alonePause))
		e.endWaiting(err)
	}
	for _, call := range stream.calls {
		call.end(nil, err)
	}
	for _, call := range stream.pending {
		e.window.pending -= call.cost
	}
	e.streams = slices.DeleteFunc(e.streams, func(each *callStream) bool { return each == stream })
	e.wakeWriter()
}

func (e *exchange) take(stream *callStream, message *kvpb.CallsResponse) {
	now := sinceStart()
	e.mutex.Lock()
	defer e.mutex.Unlock()
	stream.isHeard, e.isCrowded, e.window.limit = true, len(message.Results) > 1, int(message.WindowBytes)
	for ; stream.started < message.Started && len(stream.pending) > 0; stream.started++ {
		e.window.noteStarted(stream.pending[0], now)
		stream.pending, e.movedAt = stream.pending[1:], max(e.movedAt, now)
	}
	for _, result := range message.Results {
		stream.deliver(result)
	}
	if len(e.waiting) > 0 || len(stream.canceled) > 0 || (len(stream.calls) == 0 && len(e.streams) > 1) {
		e.wakeWriter()
	}
}

func (e *exchange) sweepBy(moment time.Duration) {
	if e.sweepAt != 0 && e.sweepAt <= moment {
		return
	}
	e.sweepAt = moment
	if e.sweeper == nil {
		e.sweeper = time.AfterFunc(math.MaxInt64, e.sweep)
	}
	e.sweeper.Reset(moment - sinceStart())
}

// sweep ends the attempts that are late, and lets the writer look after the idle streams.
func (e *exchange) sweep() {
	now, received := sinceStart(), e.channel.traffic.bytes.Load()
	e.mutex.Lock()
	defer e.mutex.Unlock()
	next := now + streamIdleMax/4
	isLate := func(call *sharedCall) bool {
		due := call.dueAt(e.movedAt)
		if due > now {
			next = min(next, due, now+sweepPauseMax)
		}
		return due != 0 && due <= now
	}
	for _, stream := range e.streams {
		isMoving := stream.isHeard || received-e.received >= arrivingBytesMin
		for index, call := range stream.calls {
			if isMoving && index >= stream.wasAnswered {
				call.heardAt = now
			}
			if isLate(call) {
				stream.cancel(call, errSilent)
			}
		}
		stream.isHeard, stream.wasAnswered = false, stream.answered
	}
	e.waiting = slices.DeleteFunc(e.waiting, func(call *sharedCall) bool {
		if !call.hasEnded && isLate(call) {
			call.end(nil, errHeldBack)
		}
		return call.hasEnded
	})
	e.received, e.sweepAt = received, 0
	if len(e.streams) > 0 || len(e.waiting) > 0 {
		e.sweepBy(max(next, now+sweepPauseMin))
		e.wakeWriter()
	}
}
