package kv

import (
	"context"
	"errors"
	"iter"
	"sync"

	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// OnStatus is an option of a watch or a feed. It gets the error when that is cut off from the cluster, and nil when it is
// current again. It runs on another goroutine than the loop, and the stream is not read meanwhile.
type OnStatus func(error)

// Watch yields the state of a key, and then its later ones. It may skip states, and always ends on the newest, so a
// slow loop has no backlog. It lasts through outages. A permanent error, such as the end of the context, ends the loop.
func (b *Bucket) Watch(ctx context.Context, key string, onStatus ...OnStatus) iter.Seq2[Entry, error] {
	request := &kvpb.WatchRequest{Bucket: b.name, Key: key, Heartbeats: true}
	return watch(ctx, b.client, kvpb.KeyValue_Watch_FullMethodName, request, onStatus,
		wholeStates((*kvpb.WatchResponse).GetState, entryOf))
}

// WatchPrefix is like Watch for a prefix. A state never has half of a transaction.
func (b *Bucket) WatchPrefix(ctx context.Context, prefix string, onStatus ...OnStatus) iter.Seq2[PrefixState, error] {
	request := &kvpb.WatchPrefixRequest{Bucket: b.name, Prefix: prefix, Heartbeats: true}
	return watch(ctx, b.client, kvpb.KeyValue_WatchPrefix_FullMethodName, request, onStatus, newPrefixFolder)
}

// folder folds the messages of a watch's streams into states.
type folder[Message, State any] interface {
	// apply reports whether the state is complete and current after the message.
	apply(*Message) bool
	// take returns the newest complete state, unless it equals the last one that it has returned.
	take() (State, bool)
}

// watch reads the streams on a goroutine, which has ended when the loop returns.
func watch[Message, State any](ctx context.Context, c *Client, method string, request proto.Message,
	onStatus []OnStatus, newFolder func() folder[Message, State]) iter.Seq2[State, error] {
	return func(yield func(State, error) bool) {
		ctx, cancel := c.untilClose(ctx)
		var mutex sync.Mutex // guards the folder
		folder, news := newFolder(), make(chan struct{}, 1)
		var last error // set before news is closed
		go func() {
			defer close(news)
			last = follow(ctx, c, method, request, onStatus, func(message *Message) bool {
				mutex.Lock()
				defer mutex.Unlock()
				return folder.apply(message)
			}, func(*Message) {
				select {
				case news <- struct{}{}:
				default:
				}
			})
		}()
		defer func() {
			cancel(nil)
			for range news {
			}
		}()
		for range news {
			mutex.Lock()
			state, isNew := folder.take()
			mutex.Unlock()
			if isNew && ctx.Err() == nil && !yield(state, nil) {
				return
			}
		}
		yield(*new(State), last)
	}
}

// follow keeps a stream open at some server, and returns a permanent error. If `apply` reports that the stream is
// current after a message, it calls `deliver`, which may block.
func follow[Message any](ctx context.Context, c *Client, method string, request proto.Message, onStatus []OnStatus,
	apply func(*Message) bool, deliver func(*Message)) error {
	isCurrent, isCutOff := false, false
	report := func(err error) {
		if isCurrent = err == nil; isCurrent == isCutOff {
			isCutOff = !isCurrent
			for _, callback := range onStatus {
				callback(err)
			}
		}
	}
	for failures := 0; sleep(ctx, c.servers.pause(failures)); {
		for message, err := range stream[Message](ctx, c, method, request) {
			switch {
			case ctx.Err() != nil:
				return ended(ctx)
			case errors.Is(err, ErrUnavailable):
				// The search for a first server is not an outage until all have failed.
				if failures++; isCurrent || c.servers.pause(failures) > 0 {
					report(err)
				}
			case err != nil:
				return err
			case apply(message):
				failures = 0
				report(nil)
				deliver(message)
			}
		}
	}
	return ended(ctx)
}

// wholeFolder follows a stream whose messages each have a whole state, apart from heartbeats.
type wholeFolder[Message any, Whole proto.Message, State any] struct {
	wholeOf           func(*Message) Whole
	stateOf           func(Whole) State
	newest, delivered Whole
}

func wholeStates[Message any, Whole proto.Message, State any](wholeOf func(*Message) Whole,
	stateOf func(Whole) State) func() folder[Message, State] {
	return func() folder[Message, State] {
		return &wholeFolder[Message, Whole, State]{wholeOf: wholeOf, stateOf: stateOf}
	}
}

func (f *wholeFolder[Message, Whole, State]) apply(message *Message) bool {
	whole := f.wholeOf(message)
	hasState := whole.ProtoReflect().IsValid()
	if hasState {
		f.newest = whole
	}
	return hasState
}

func (f *wholeFolder[Message, Whole, State]) take() (state State, isNew bool) {
	if proto.Equal(f.newest, f.delivered) {
		return state, false
	}
	f.delivered = f.newest
	// The program may change the bytes that it gets.
	return f.stateOf(proto.CloneOf(f.newest)), true
}
