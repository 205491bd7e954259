package kv

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"time"
)

// Codec converts values to bytes and back. Most encoding packages have these two functions.
type Codec struct {
	Marshal   func(value any) ([]byte, error)
	Unmarshal func(data []byte, pointer any) error
}

// JSON is the codec of encoding/json.
var JSON = Codec{json.Marshal, json.Unmarshal}

// TypedBucket is a bucket whose values have the type T. Its calls are those of Bucket. Each read decodes its values
// again, so a caller may change them. A value that the codec refuses is an ErrInvalid that names its key.
type TypedBucket[T any] struct {
	*Bucket
	codec Codec
}

// Typed returns a view of the bucket, as in kv.Typed[Product](bucket, kv.JSON).
func Typed[T any](bucket *Bucket, codec Codec) *TypedBucket[T] {
	return &TypedBucket[T]{bucket, codec}
}

func (b *TypedBucket[T]) encode(key string, value T) ([]byte, error) {
	data, err := b.codec.Marshal(value)
	if err != nil {
		return nil, failure(ErrInvalid, "the codec cannot write the value for the key %q of %q: %w", key, b.name, err)
	}
	return data, nil
}

// decode returns the zero value for a missing key.
func (b *TypedBucket[T]) decode(key string, data []byte, isFound bool) (value T, _ error) {
	if !isFound {
		return value, nil
	}
	if err := b.codec.Unmarshal(data, &value); err != nil {
		return *new(T), failure(ErrInvalid, "the codec cannot read the key %q of %q: %w", key, b.name, err)
	}
	return value, nil
}

func (b *TypedBucket[T]) decodeEntry(key string, entry Entry) (TypedEntry[T], error) {
	value, err := b.decode(key, entry.Value, entry.Found)
	return TypedEntry[T]{entry.Found, value, entry.Version, entry.ExpiresAt}, err
}

// Get is like Bucket.Get.
func (b *TypedBucket[T]) Get(ctx context.Context, key string) (TypedEntry[T], error) {
	entry, err := b.Bucket.Get(ctx, key)
	if err != nil {
		return TypedEntry[T]{}, err
	}
	return b.decodeEntry(key, entry)
}

// BatchGet is like Bucket.BatchGet.
func (b *TypedBucket[T]) BatchGet(ctx context.Context, keys ...string) ([]TypedEntry[T], error) {
	entries, err := b.Bucket.BatchGet(ctx, keys...)
	typed := make([]TypedEntry[T], len(entries))
	for i := 0; i < len(entries) && err == nil; i++ {
		typed[i], err = b.decodeEntry(keys[i], entries[i])
	}
	if err != nil {
		return nil, err
	}
	return typed, nil
}

// Page is like Bucket.Page.
func (b *TypedBucket[T]) Page(ctx context.Context, prefix string, options ...PageOption) (TypedPage[T], error) {
	page, err := b.Bucket.Page(ctx, prefix, options...)
	typed := TypedPage[T]{make([]TypedPageEntry[T], len(page.Entries)), page.Next}
	for i, entry := range page.Entries {
		value, err := b.decode(entry.Key, entry.Value, true)
		if err != nil {
			return TypedPage[T]{}, err
		}
		typed.Entries[i] = TypedPageEntry[T]{entry.Key, value, entry.Version, entry.ExpiresAt}
	}
	return typed, err
}

// Entries is like Bucket.Entries.
func (b *TypedBucket[T]) Entries(ctx context.Context, prefix string) (map[string]T, error) {
	entries, err := b.Bucket.Entries(ctx, prefix)
	if err != nil {
		return nil, err
	}
	typed := make(map[string]T, len(entries))
	for key, data := range entries {
		if typed[key], err = b.decode(key, data, true); err != nil {
			return nil, err
		}
	}
	return typed, nil
}

// Put is like Bucket.Put.
func (b *TypedBucket[T]) Put(ctx context.Context, key string, value T, options ...PutOption) error {
	data, err := b.encode(key, value)
	if err != nil {
		return err
	}
	return b.Bucket.Put(ctx, key, data, options...)
}

// BatchWrite is like Bucket.BatchWrite.
func (b *TypedBucket[T]) BatchWrite(ctx context.Context, puts map[string]T, deletes []string, ttl ...TTL) (err error) {
	encoded := make(map[string][]byte, len(puts))
	for key, value := range puts {
		if encoded[key], err = b.encode(key, value); err != nil {
			return err
		}
	}
	return b.Bucket.BatchWrite(ctx, encoded, deletes, ttl...)
}

// Keep is like Bucket.Keep.
func (b *TypedBucket[T]) Keep(ctx context.Context, key string, value T, term time.Duration) (*KeptKey, error) {
	data, err := b.encode(key, value)
	if err != nil {
		return nil, err
	}
	return b.Bucket.Keep(ctx, key, data, term)
}

// Update is like Bucket.Update. It returns the zero value if the key then has none.
func (b *TypedBucket[T]) Update(ctx context.Context, key string, change func(old TypedEntry[T]) (T, error),
	ttl ...TTL) (T, error) {
	var result, none T
	_, err := b.Bucket.Update(ctx, key, func(entry Entry) ([]byte, error) {
		old, err := b.decodeEntry(key, entry)
		if err != nil {
			return nil, err
		}
		switch result, err = change(old); {
		case err == nil:
			return b.encode(key, result)
		case errors.Is(err, Unchanged):
			result = old.Value
		default:
			result = none
		}
		return nil, err
	}, ttl...)
	if err != nil {
		return none, err
	}
	return result, nil
}

// Transaction is like Bucket.Transaction.
func (b *TypedBucket[T]) Transaction() *TypedTransaction[T] {
	return join(b.newCommit(), b.Bucket, b.encode)
}

// In is like Bucket.In.
func (b *TypedBucket[T]) In(transaction AnyTransaction) *TypedTransaction[T] {
	return join(transaction.whole(), b.Bucket, b.encode)
}

// decodeEach ends its loop at the first error.
func decodeEach[Raw, Typed any](all iter.Seq2[Raw, error], decode func(Raw) (Typed, error)) iter.Seq2[Typed, error] {
	return func(yield func(Typed, error) bool) {
		for raw, err := range all {
			var typed Typed
			if err == nil {
				typed, err = decode(raw)
			}
			if !yield(typed, err) || err != nil {
				return
			}
		}
	}
}

// Watch is like Bucket.Watch.
func (b *TypedBucket[T]) Watch(ctx context.Context, key string, onStatus ...OnStatus) iter.Seq2[TypedEntry[T], error] {
	return decodeEach(b.Bucket.Watch(ctx, key, onStatus...), func(entry Entry) (TypedEntry[T], error) {
		return b.decodeEntry(key, entry)
	})
}

// Changes is like Bucket.Changes. If the codec refuses a value, the loop gets that error together with the whole batch,
// and may continue. The change then has the error in Err, and a zero value. Any other error comes without a Position.
func (b *TypedBucket[T]) Changes(ctx context.Context, prefix string,
	options ...ChangesOption) iter.Seq2[TypedBatch[T], error] {
	return func(yield func(TypedBatch[T], error) bool) {
		for batch, err := range b.Bucket.Changes(ctx, prefix, options...) {
			typed := TypedBatch[T]{make([]TypedChange[T], len(batch.Changes)), batch.Position}
			for i, change := range batch.Changes {
				typed.Changes[i] = b.decodeChange(change)
				err = cmp.Or(err, typed.Changes[i].Err)
			}
			if !yield(typed, err) {
				return
			}
		}
	}
}

func (b *TypedBucket[T]) decodeChange(change Change) TypedChange[T] {
	value, err := b.decode(change.Key, change.Value, change.Found)
	old, oldErr := b.decode(change.Key, change.OldValue, change.OldFound)
	return TypedChange[T]{change.Key, change.Found, value, change.OldFound, old, change.Expired, change.ExpiresAt,
		cmp.Or(err, oldErr)}
}

// WatchPrefix is like Bucket.WatchPrefix.
func (b *TypedBucket[T]) WatchPrefix(ctx context.Context, prefix string,
	onStatus ...OnStatus) iter.Seq2[TypedPrefixState[T], error] {
	return decodeEach(b.Bucket.WatchPrefix(ctx, prefix, onStatus...), func(state PrefixState) (TypedPrefixState[T], error) {
		typed := TypedPrefixState[T]{state, b}
		for _, key := range state.Changed {
			if _, _, err := typed.decode(key); err != nil {
				return TypedPrefixState[T]{}, err
			}
		}
		return typed, nil
	})
}

// TypedPrefixState is a PrefixState whose values the codec has accepted. Get and All decode them again at each call.
type TypedPrefixState[T any] struct {
	PrefixState
	bucket *TypedBucket[T]
}

// decode copies the bytes, which later states share, because a codec's result may refer to its input.
func (s TypedPrefixState[T]) decode(key string) (T, bool, error) {
	data, exists := s.PrefixState.Get(key)
	value, err := s.bucket.decode(key, bytes.Clone(data), exists)
	return value, exists, err
}

// Get returns the value of a whole key, and whether the key exists.
func (s TypedPrefixState[T]) Get(key string) (T, bool) {
	value, exists, _ := s.decode(key)
	return value, exists
}

// All yields the keys in order, with their values.
func (s TypedPrefixState[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for key := range s.PrefixState.All() {
			if value, _ := s.Get(key); !yield(key, value) {
				return
			}
		}
	}
}
