package kv

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// Bucket stores bytes under keys. Its reads are linearizable, and a retried write applies once.
type Bucket struct {
	client    *Client
	name      string
	isOrdered bool
}

// Entry is the state of a key.
type Entry struct {
	Found   bool
	Value   []byte
	Version uint64 // for IfVersion; 0 if the key is missing
}

func entryOf(value *kvpb.Value) Entry {
	return Entry{Found: value.GetFound(), Value: value.GetValue(), Version: value.GetVersion()}
}

// copyOf is for a cached value, because the program may change the bytes that it gets.
func copyOf(value *kvpb.Value) Entry {
	return Entry{Found: value.Found, Value: bytes.Clone(value.Value), Version: value.Version}
}

// BucketOption is Ordered or MustExist.
type BucketOption int

const (
	// Ordered requires a bucket that keeps its keys sorted. Otherwise either kind opens, and a new one is hashed.
	Ordered BucketOption = iota + 1
	// MustExist returns ErrNotFound instead of creating the bucket.
	MustExist
)

// Bucket opens a bucket, and creates it if it is missing.
func (c *Client) Bucket(ctx context.Context, name string, options ...BucketOption) (*Bucket, error) {
	request, response := &kvpb.OpenBucketRequest{Bucket: name}, &kvpb.OpenBucketResponse{}
	for _, option := range options {
		request.Ordered = request.Ordered || option == Ordered
		request.MustExist = request.MustExist || option == MustExist
	}
	if err := c.call(ctx, kvpb.KeyValue_OpenBucket_FullMethodName, request, response); err != nil {
		return nil, err
	}
	return &Bucket{client: c, name: name, isOrdered: response.Ordered}, nil
}

// Name returns the name of the bucket, which is also that of its table.
func (b *Bucket) Name() string { return b.name }

// IsOrdered reports whether the bucket keeps its keys sorted.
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
	if kept := b.client.cache.read(ctx, cachedGet, b.name, key); kept != nil {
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
	if kept := b.client.cache.read(ctx, cachedBatchGet, b.name, keys...); kept != nil {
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

// Put replaces the value and its lifetime. It returns ErrConditionFailed if a condition does not hold.
func (b *Bucket) Put(ctx context.Context, key string, value []byte, options ...PutOption) error {
	request := &kvpb.PutRequest{Bucket: b.name, Key: key, Value: value, Call: newCall()}
	for _, option := range options {
		if err := option.applyToPut(request); err != nil {
			return err
		}
	}
	return b.client.call(ctx, kvpb.KeyValue_Put_FullMethodName, request, &kvpb.Done{})
}

// Delete deletes the key. Without a condition, it also succeeds if the key is missing.
func (b *Bucket) Delete(ctx context.Context, key string, condition ...IfVersion) error {
	request := &kvpb.DeleteRequest{Bucket: b.name, Key: key, Call: newCall()}
	if len(condition) > 1 {
		return failure(ErrInvalid, "Delete takes one condition")
	} else if len(condition) == 1 {
		request.Condition = &kvpb.DeleteRequest_IfVersion{IfVersion: uint64(condition[0])}
	}
	return b.client.call(ctx, kvpb.KeyValue_Delete_FullMethodName, request, &kvpb.Done{})
}

// Increment adds to a decimal integer, and returns the sum. The key gets the TTL only if it has no lifetime.
func (b *Bucket) Increment(ctx context.Context, key string, by int64, ttl ...TTL) (int64, error) {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return 0, err
	}
	request := &kvpb.IncrementRequest{Bucket: b.name, Key: key, By: &by, TtlMs: ttlMs, Call: newCall()}
	response := &kvpb.IncrementResponse{}
	err = b.client.call(ctx, kvpb.KeyValue_Increment_FullMethodName, request, response)
	return response.Value, err
}

// Touch gives the value a new lifetime. It returns ErrConditionFailed if the key is missing.
func (b *Bucket) Touch(ctx context.Context, key string, ttl ...TTL) error {
	ttlMs, err := lifetimeMs(ttl)
	if err != nil {
		return err
	}
	request := &kvpb.TouchRequest{Bucket: b.name, Key: key, TtlMs: ttlMs, Call: newCall()}
	return b.client.call(ctx, kvpb.KeyValue_Touch_FullMethodName, request, &kvpb.Done{})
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

// scan reads a prefix page by page, until `visit` returns false.
func (b *Bucket) scan(ctx context.Context, prefix string, keysOnly bool, visit func(*kvpb.Entry) bool) error {
	request := &kvpb.ListRequest{Bucket: b.name, Prefix: prefix, KeysOnly: keysOnly}
	for {
		page := &kvpb.ListResponse{}
		if err := b.client.call(ctx, kvpb.KeyValue_List_FullMethodName, request, page); err != nil {
			return err
		}
		for _, entry := range page.Entries {
			if !visit(entry) {
				return nil
			}
		}
		if request.PageToken = page.NextPageToken; request.PageToken == "" {
			return nil
		}
	}
}

// List yields the keys of a prefix, which it reads page by page. An ordered bucket sorts them. An error ends the loop.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if err := b.scan(ctx, prefix, true, func(entry *kvpb.Entry) bool { return yield(entry.Key, nil) }); err != nil {
			yield("", err)
		}
	}
}

// Entries returns the keys of a prefix with their values, as one state. That may fail in a busy hashed bucket.
func (b *Bucket) Entries(ctx context.Context, prefix string) (map[string][]byte, error) {
	found := map[string][]byte{}
	if kept := b.client.cache.read(ctx, cachedList, b.name, prefix); kept != nil {
		for _, entry := range kept.(*kvpb.ListResponse).Entries {
			found[entry.Key] = bytes.Clone(entry.Value)
		}
		return found, nil
	}
	err := b.scan(ctx, prefix, false, func(entry *kvpb.Entry) bool {
		found[entry.Key] = entry.Value
		return true
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// DeletePrefix deletes the keys of a prefix that is not empty, and returns their number. It is not atomic. It is never
// retried, because a second attempt would also delete newer keys. Without a deadline, it waits up to 10 minutes.
func (b *Bucket) DeletePrefix(ctx context.Context, prefix string) (uint64, error) {
	// This call finds a live server for the one attempt.
	if _, err := b.client.Bucket(ctx, b.name, MustExist); err != nil {
		return 0, err
	}
	timeout := 10 * time.Minute
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		timeout = 0
	}
	request, response := &kvpb.DeletePrefixRequest{Bucket: b.name, Prefix: prefix}, &kvpb.DeletePrefixResponse{}
	err := b.client.send(ctx, kvpb.KeyValue_DeletePrefix_FullMethodName, request, response, 0, timeout)
	if errors.Is(err, ErrUnavailable) || errors.Is(err, errUnexpected) {
		err = withEnd(ctx, unknownOutcome(err))
	}
	return response.Deleted, err
}
