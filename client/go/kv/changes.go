package kv

import (
	"cmp"
	"context"
	"iter"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// TypedChange is one change of a key.
type TypedChange[T any] struct {
	Key       string
	Found     bool // false if the key was deleted
	Value     T
	OldFound  bool // false if the key is new, or is one of the present entries with which a feed begins
	OldValue  T
	Expired   bool      // the end of its lifetime has deleted the key
	ExpiresAt time.Time // of Value, as in Entry
	Err       error     // the codec of a TypedBucket has refused Value or OldValue
}

// TypedBatch is the next changes of a feed. It may have none, so that a saved position does not grow too old.
type TypedBatch[T any] struct {
	Changes  []TypedChange[T]
	Position string // after these changes
}

type (
	// Change is one change of a key in a bucket of bytes.
	Change = TypedChange[[]byte]
	// Batch is the next changes of a bucket of bytes.
	Batch = TypedBatch[[]byte]
)

// ChangesOption is an After, a Limit or an OnStatus.
type ChangesOption interface{ applyToFeed(*feed) error }

// feed is the state of one loop over Changes. Its request has the position of the last message.
type feed struct {
	request  kvpb.ChangesRequest
	onStatus []OnStatus
}

func (a After) applyToFeed(f *feed) error {
	f.request.After = string(a)
	return nil
}

func (l Limit) applyToFeed(f *feed) (err error) {
	f.request.Limit, err = l.checked()
	return err
}

func (s OnStatus) applyToFeed(f *feed) error {
	f.onStatus = append(f.onStatus, s)
	return nil
}

// Changes yields every change of a prefix once, and those of one key in order. The bucket needs History. The feed begins
// with the present entries, or After a saved position of the same bucket and prefix. It lasts through outages. A slow
// loop holds a few MiB, and delays no other call. A permanent error, such as ErrPositionLost, ends the loop.
func (b *Bucket) Changes(ctx context.Context, prefix string, options ...ChangesOption) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		f := &feed{request: kvpb.ChangesRequest{Bucket: b.name, Prefix: prefix, Heartbeats: true}}
		for _, option := range options {
			if err := option.applyToFeed(f); err != nil {
				yield(Batch{}, err)
				return
			}
		}
		ctx, cancel := b.client.untilClose(ctx)
		batches := make(chan Batch)
		var last error // set before batches is closed
		go func() {
			defer close(batches)
			last = f.run(ctx, b.client, batches)
		}()
		defer func() {
			cancel(nil)
			for range batches {
			}
		}()
		for batch := range batches {
			if ctx.Err() == nil && !yield(batch, nil) {
				return
			}
		}
		yield(Batch{}, last)
	}
}

// run reads the next message only after the loop has taken a batch. The stream's window then holds the server back.
func (f *feed) run(ctx context.Context, c *Client, batches chan<- Batch) error {
	advance := func(message *kvpb.ChangesResponse) bool {
		f.request.After = cmp.Or(message.Position, f.request.After)
		return true
	}
	deliver := func(message *kvpb.ChangesResponse) {
		if len(message.Changes) == 0 && !message.RenewsPosition {
			return
		}
		select {
		case batches <- batchOf(message.Changes, f.request.After):
		case <-ctx.Done():
		}
	}
	return follow(ctx, c, kvpb.KeyValue_Changes_FullMethodName, &f.request, f.onStatus, advance, deliver)
}

func batchOf(changes []*kvpb.Change, position string) Batch {
	batch := Batch{make([]Change, len(changes)), position}
	for i, change := range changes {
		batch.Changes[i] = Change{Key: change.Key, Found: change.Value != nil, Value: change.Value,
			OldFound: change.OldValue != nil, OldValue: change.OldValue, Expired: change.Expired,
			ExpiresAt: expiryOf(change.ExpiresAtMs)}
	}
	return batch
}
