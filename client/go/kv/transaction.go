package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// TypedTransaction tests and changes up to 100 keys atomically. A key may have one condition, and only its last write
// counts. Its methods concern one bucket, and Bucket.In adds another:
//
//	order := orders.Transaction().IfAbsent("o/1").Put("o/1", value)
//	stats.In(order).Increment("sold", 1)
//	err := order.Commit(ctx)
type TypedTransaction[T any] struct {
	shared *commit
	bucket string
	encode func(key string, value T) ([]byte, error)
}

// Transaction is a transaction whose methods concern a bucket of bytes.
type Transaction = TypedTransaction[[]byte]

// AnyTransaction is a Transaction or a TypedTransaction.
type AnyTransaction interface{ whole() *commit }

func (t *TypedTransaction[T]) whole() *commit { return t.shared }

// commit is the steps of a transaction in all its buckets.
type commit struct {
	client  *Client
	request *kvpb.CommitRequest
	err     error // of the first invalid step
}

func (b *Bucket) newCommit() *commit {
	return &commit{client: b.client, request: &kvpb.CommitRequest{Bucket: b.name, ReportsFailure: true}}
}

// join returns the view of a commit whose steps concern this bucket.
func join[T any](shared *commit, b *Bucket, encode func(string, T) ([]byte, error)) *TypedTransaction[T] {
	if shared.client != b.client {
		shared.err = cmp.Or(shared.err, failure(ErrInvalid,
			"the bucket %q belongs to another client than the transaction; open all its buckets with one", b.name))
	}
	if b.name != shared.request.Bucket {
		shared.nameBucketsInParts()
	}
	return &TypedTransaction[T]{shared, b.name, encode}
}

// nameBucketsInParts makes a server of release 0.13 refuse the request. It would otherwise ignore increments and the
// buckets of the parts, and write something else.
func (c *commit) nameBucketsInParts() {
	for _, condition := range c.request.Conditions {
		condition.Bucket = cmp.Or(condition.Bucket, c.request.Bucket)
	}
	for _, write := range c.request.Writes {
		write.Bucket = cmp.Or(write.Bucket, c.request.Bucket)
	}
	c.request.Bucket = ""
}

func asBytes(_ string, value []byte) ([]byte, error) { return value, nil }

// Transaction returns an empty transaction.
func (b *Bucket) Transaction() *Transaction {
	return join(b.newCommit(), b, asBytes)
}

// In returns the same transaction with methods that concern this bucket. The Commit of either applies all steps.
func (b *Bucket) In(transaction AnyTransaction) *Transaction {
	return join(transaction.whole(), b, asBytes)
}

func (t *TypedTransaction[T]) bucketOfPart() string {
	if t.shared.request.Bucket != "" {
		return ""
	}
	return t.bucket
}

func (t *TypedTransaction[T]) require(condition *kvpb.Condition) *TypedTransaction[T] {
	condition.Bucket = t.bucketOfPart()
	t.shared.request.Conditions = append(t.shared.request.Conditions, condition)
	return t
}

func (t *TypedTransaction[T]) write(write *kvpb.Write, ttl []TTL) *TypedTransaction[T] {
	ttlMs, err := lifetimeMs(ttl)
	write.Bucket, write.TtlMs, t.shared.err = t.bucketOfPart(), ttlMs, cmp.Or(t.shared.err, err)
	t.shared.request.Writes = append(t.shared.request.Writes, write)
	return t
}

// IfVersion requires that the key has this version.
func (t *TypedTransaction[T]) IfVersion(key string, version uint64) *TypedTransaction[T] {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Version{Version: version}})
}

// IfAbsent requires that the key is missing.
func (t *TypedTransaction[T]) IfAbsent(key string) *TypedTransaction[T] {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Exists{Exists: false}})
}

// IfPresent requires that the key exists.
func (t *TypedTransaction[T]) IfPresent(key string) *TypedTransaction[T] {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Exists{Exists: true}})
}

// IfHeld requires that this acquisition of the lock has not been released, broken or taken over.
func (t *TypedTransaction[T]) IfHeld(lock *Lock) *TypedTransaction[T] {
	t.shared.request.Locks = append(t.shared.request.Locks, lock.holding)
	return t
}

// Put adds a write of the value. Bytes must not change before Commit returns.
func (t *TypedTransaction[T]) Put(key string, value T, ttl ...TTL) *TypedTransaction[T] {
	encoded, err := t.encode(key, value)
	t.shared.err = cmp.Or(t.shared.err, err)
	return t.write(&kvpb.Write{Key: key, Value: encoded}, ttl)
}

// Delete adds a deletion of the key.
func (t *TypedTransaction[T]) Delete(key string) *TypedTransaction[T] {
	return t.write(&kvpb.Write{Key: key, Remove: true}, nil)
}

// Increment adds what Bucket.Increment does. The increments of one key add up, and cannot follow its Put or Delete.
func (t *TypedTransaction[T]) Increment(key string, by int64, ttl ...TTL) *TypedTransaction[T] {
	t.shared.nameBucketsInParts()
	return t.write(&kvpb.Write{Key: key, Increment: &by}, ttl)
}

// Commit applies all writes or none. It returns ErrFenceLost if a lock is lost, and otherwise a ConditionError if the
// condition of a key does not hold.
func (t *TypedTransaction[T]) Commit(ctx context.Context) error {
	if t.shared.err != nil {
		return t.shared.err
	}
	t.shared.request.Call = newCall()
	done := &kvpb.Done{}
	err := t.shared.client.call(ctx, kvpb.KeyValue_Commit_FullMethodName, t.shared.request, done)
	switch failed := done.Failure; {
	case errors.Is(err, ErrInvalid) && strings.HasSuffix(err.Error(), "the request names no bucket"):
		return fmt.Errorf("%w; increments and several buckets in a transaction need servers newer than 0.13", err)
	case err != nil || failed == nil:
		return err
	case failed.LostLock != nil:
		return failure(ErrFenceLost, "%q: %s", failed.LostLock.Name, failed.Message)
	default:
		return &ConditionError{failed.Bucket, failed.Key, failure(ErrConditionFailed, "%s", failed.Message)}
	}
}
