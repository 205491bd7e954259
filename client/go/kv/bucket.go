package kv

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// Bucket stores bytes under keys. Its reads are linearizable, and a retried write applies once.
type Bucket struct {
	client    *Client
	name      string
	isOrdered bool
	reads     *agent.BucketReads // nil without the cache
}

// TypedEntry is the state of a key.
type TypedEntry[T any] struct {
	Found     bool
	Value     T
	Version   uint64    // for IfVersion; 0 if the key is missing
	ExpiresAt time.Time // by the cluster's clock; zero without a lifetime
}

// Entry is the state of a key in a bucket of bytes.
type Entry = TypedEntry[[]byte]

func expiryOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func entryOf(value *kvpb.Value) Entry {
	return Entry{value.GetFound(), value.GetValue(), value.GetVersion(), expiryOf(value.GetExpiresAtMs())}
}

// copyOf is for a cached value, because the program may change the bytes that it gets.
func copyOf(value *kvpb.Value) Entry {
	var own []byte
	if kept := value.Value; kept != nil {
		own = make([]byte, len(kept)) // bytes.Clone would make a hit about 5% slower.
		copy(own, kept)
	}
	return Entry{value.Found, own, value.Version, expiryOf(value.ExpiresAtMs)}
}

// BucketOption is Ordered, MustExist or History.
type BucketOption int

const (
	// Ordered places all keys of a new bucket in one partition. An existing bucket opens as it is.
	Ordered BucketOption = iota + 1
	// MustExist returns ErrNotFound instead of creating the bucket.
	MustExist
	// History turns on the record of changes that Changes needs, which keeps each change for 24 hours.
	History
)

// Bucket opens a bucket, and creates it if it is missing.
func (c *Client) Bucket(ctx context.Context, name string, options ...BucketOption) (*Bucket, error) {
	request, response := &kvpb.OpenBucketRequest{Bucket: name}, &kvpb.OpenBucketResponse{}
	for _, option := range options {
		request.Ordered = request.Ordered || option == Ordered
		request.MustExist = request.MustExist || option == MustExist
		request.History = request.History || option == History
	}
	if err := c.call(ctx, kvpb.KeyValue_OpenBucket_FullMethodName, request, response); err != nil {
		return nil, err
	}
	if request.History && !response.History {
		return nil, failure(errUnexpected, "the server has not turned on the history of %q, because it is of release 0.13 "+
			"or earlier; upgrade the cluster", name)
	}
	return &Bucket{client: c, name: name, isOrdered: response.Ordered, reads: c.cache.readsOf(name)}, nil
}

// Name returns the name of the bucket, which is also that of its table.
func (b *Bucket) Name() string { return b.name }

// IsOrdered reports whether all keys of the bucket are in one partition.
func (b *Bucket) IsOrdered() bool { return b.isOrdered }

// PutOption is a TTL, an IfVersion or IfAbsent.
type PutOption interface{ applyToPut(*kvpb.PutRequest) error }

// TTL is a lifetime by the cluster's clock. It must be positive. A call without one gives an unlimited lifetime.
type TTL time.Duration

// IfVersion is the condition that the key has this version.
type IfVersion uint64

type ifAbsent bool

// IfAbsent is the condition that the key is missing.
const IfAbsent ifAbsent = true

func (t TTL) applyToPut(request *kvpb.PutRequest) (err error) {
	request.TtlMs, err = lifetimeMs([]TTL{t})
	return err
}

func (v IfVersion) applyToPut(request *kvpb.PutRequest) error {
	request.IfVersion = (*uint64)(&v)
	return nil
}

func (a ifAbsent) applyToPut(request *kvpb.PutRequest) error {
	request.IfAbsent = bool(a)
	return nil
}

// lifetimeMs refuses 0, which the service takes as unlimited. A computed lifetime that has run out must not mean that.
func lifetimeMs(ttl []TTL) (int64, error) {
	if len(ttl) == 0 {
		return 0, nil
	}
	if len(ttl) > 1 || ttl[0] <= 0 {
		return 0, failure(ErrInvalid, "a call takes one TTL, which must be positive")
	}
	return milliseconds(time.Duration(ttl[0])), nil
}

// milliseconds rounds up.
func milliseconds(span time.Duration) int64 {
	if span <= 0 {
		return 0
	}
	return (span - 1).Milliseconds() + 1
}

// Get returns the state of a key. A missing key is not an error.
func (b *Bucket) Get(ctx context.Context, key string) (Entry, error) {
	if kept := b.client.cache.read(ctx, cachedGet, b, key); kept != nil {
		return copyOf(kept.(*kvpb.Value)), nil
	}
	value := &kvpb.Value{}
	err := b.client.call(ctx, kvpb.KeyValue_Get_FullMethodName, &kvpb.GetRequest{Bucket: b.name, Key: key}, value)
	return entryOf(value), err
}

// BatchGet returns the states of up to 100 keys, in their order.
func (b *Bucket) BatchGet(ctx context.Context, keys ...string) ([]Entry, error) {
	request, response := &kvpb.BatchGetRequest{Bucket: b.name, Keys: keys}, &kvpb.BatchGetResponse{}
	convert := entryOf
	if kept := b.client.cache.read(ctx, cachedBatchGet, b, keys...); kept != nil {
		response, convert = kept.(*kvpb.BatchGetResponse), copyOf
	} else if err := b.client.call(ctx, kvpb.KeyValue_BatchGet_FullMethodName, request, response); err != nil {
		return nil, err
	}
	entries := make([]Entry, len(response.Values))
	for i, value := range response.Values {
		entries[i] = convert(value)
	}
	return entries, nil
}

// Put replaces the value and its lifetime. It returns a ConditionError if a condition does not hold.
func (b *Bucket) Put(ctx context.Context, key string, value []byte, options ...PutOption) error {
	request := &kvpb.PutRequest{Bucket: b.name, Key: key, Value: value, Call: newCall()}
	for _, option := range options {
		if err := option.applyToPut(request); err != nil {
			return err
		}
	}
	return b.write(ctx, kvpb.KeyValue_Put_FullMethodName, key, request)
}

// write makes a call whose conditions all concern one key.
func (b *Bucket) write(ctx context.Context, method, key string, request proto.Message) error {
	err := b.client.call(ctx, method, request, &kvpb.Done{})
	if errors.Is(err, ErrConditionFailed) {
		return &ConditionError{Bucket: b.name, Key: key, cause: err}
	}
	return err
}

// Delete deletes the key. Without a condition, it also succeeds if the key is missing.
func (b *Bucket) Delete(ctx context.Context, key string, condition ...IfVersion) error {
	request := &kvpb.DeleteRequest{Bucket: b.name, Key: key, Call: newCall()}
	if len(condition) > 1 {
		return failure(ErrInvalid, "Delete takes one condition")
	} else if len(condition) == 1 {
		request.Condition = &kvpb.DeleteRequest_IfVersion{IfVersion: uint64(condition[0])}
	}
	return b.write(ctx, kvpb.KeyValue_Delete_FullMethodName, key, request)
}

// Increment adds to a decimal integer, and returns the sum. The key gets the TTL only if it has no lifetime.
func (b *Bucket) Increment(ctx context.Context, key string, by int64, ttl ...TTL) (int64, error) {
	counter, err := b.IncrementCounter(ctx, key, by, ttl...)
	return counter.Value, err
}

// Counter is the state of a key after an increment.
type Counter struct {
	Value     int64
	ExpiresAt time.Time // as in Entry
}

// IncrementCounter is like Increment, and also returns when the counter expires.
func (b *Bucket) IncrementCounter(ctx context.Context, key string, by int64, ttl ...TTL) (Counter, error) {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return Counter{}, err
	}
	request := &kvpb.IncrementRequest{Bucket: b.name, Key: key, By: &by, TtlMs: ttlMs, Call: newCall()}
	response := &kvpb.IncrementResponse{}
	err = b.client.call(ctx, kvpb.KeyValue_Increment_FullMethodName, request, response)
	return Counter{response.Value, expiryOf(response.ExpiresAtMs)}, err
}

// Touch gives the value a new lifetime. It returns a ConditionError if the key is missing.
func (b *Bucket) Touch(ctx context.Context, key string, ttl ...TTL) error {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return err
	}
	request := &kvpb.TouchRequest{Bucket: b.name, Key: key, TtlMs: ttlMs, Call: newCall()}
	return b.write(ctx, kvpb.KeyValue_Touch_FullMethodName, key, request)
}

// BatchWrite applies up to 100 independent writes. After ErrUnknownOutcome, any of them may have been applied.
func (b *Bucket) BatchWrite(ctx context.Context, puts map[string][]byte, deletes []string, ttl ...TTL) error {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return err
	}
	request := &kvpb.BatchWriteRequest{Bucket: b.name, Call: newCall()}
	for key, value := range puts {
		request.Writes = append(request.Writes, &kvpb.Write{Key: key, Value: value, TtlMs: ttlMs})
	}
	for _, key := range deletes {
		request.Writes = append(request.Writes, &kvpb.Write{Key: key, Remove: true})
	}
	return b.client.call(ctx, kvpb.KeyValue_BatchWrite_FullMethodName, request, &kvpb.Done{})
}
