package kv

import (
	"context"
	"errors"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// The function of an Update returns one of these as its error, as that of filepath.Walk returns SkipDir. Update itself
// then succeeds.
var (
	// Remove deletes the key.
	Remove = errors.New("remove the key")
	// Unchanged writes nothing.
	Unchanged = errors.New("leave the key unchanged")
)

// Only a function that outlasts its turn can lose so often.
const updateRunsMax = 100

// Update replaces a value by the result of `change`, and returns the value that the key then has, or nil if it has none.
// If another client writes the key meanwhile, `change` runs again, and the callers take turns. An error of `change`
// other than Remove or Unchanged ends the call. The key keeps its lifetime, and gets the TTL only if it has none.
func (b *Bucket) Update(ctx context.Context, key string, change func(old Entry) ([]byte, error),
	ttl ...TTL) ([]byte, error) {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return nil, err
	}
	old, err := b.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	var ticket []byte
	for range updateRunsMax {
		request := &kvpb.UpdateRequest{Bucket: b.name, Key: key, IfVersion: old.Version, TtlMs: ttlMs, Ticket: ticket,
			Call: newCall()}
		value, err := change(old)
		switch {
		case err == nil:
			request.Result = &kvpb.UpdateRequest_Value{Value: value}
		case errors.Is(err, Remove):
			request.Result, value = &kvpb.UpdateRequest_Remove{Remove: true}, nil
		case errors.Is(err, Unchanged):
			b.endTurn(ctx, key, ticket)
			return old.Value, nil
		default:
			b.endTurn(ctx, key, ticket)
			return nil, err
		}
		response := &kvpb.UpdateResponse{}
		if err := b.client.call(ctx, kvpb.KeyValue_Update_FullMethodName, request, response); err != nil {
			return nil, err
		}
		if response.Applied {
			return value, nil
		}
		old, ticket = entryOf(response.Current), response.Ticket
	}
	b.endTurn(ctx, key, ticket)
	return nil, &ConditionError{b.name, key, failure(ErrConditionFailed, "the key %q of %q has changed during each of %d "+
		"runs of the function; make the function take less than a second", key, b.name, updateRunsMax)}
}

// endTurn lets the other writers of the key go on. One attempt suffices, because a turn ends by itself after a second.
func (b *Bucket) endTurn(ctx context.Context, key string, ticket []byte) {
	if len(ticket) > 0 {
		request := &kvpb.UpdateRequest{Bucket: b.name, Key: key, Ticket: ticket, Call: newCall(),
			Result: &kvpb.UpdateRequest_GiveUp{GiveUp: true}}
		_ = b.client.send(ctx, kvpb.KeyValue_Update_FullMethodName, request, &kvpb.UpdateResponse{}, 0, attemptMax)
	}
}
