package kv

import (
	"cmp"
	"context"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// Transaction tests and changes up to 100 keys atomically. A key may have one condition, and only its last write counts.
type Transaction struct {
	client  *Client
	request *kvpb.CommitRequest
	err     error
}

// Transaction returns an empty transaction.
func (b *Bucket) Transaction() *Transaction {
	return &Transaction{client: b.client, request: &kvpb.CommitRequest{Bucket: b.name}}
}

func (t *Transaction) require(condition *kvpb.Condition) *Transaction {
	t.request.Conditions = append(t.request.Conditions, condition)
	return t
}

// IfVersion requires that the key has this version.
func (t *Transaction) IfVersion(key string, version uint64) *Transaction {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Version{Version: version}})
}

// IfAbsent requires that the key is missing.
func (t *Transaction) IfAbsent(key string) *Transaction {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Exists{Exists: false}})
}

// IfPresent requires that the key exists.
func (t *Transaction) IfPresent(key string) *Transaction {
	return t.require(&kvpb.Condition{Key: key, Test: &kvpb.Condition_Exists{Exists: true}})
}

// IfHeld requires that this acquisition of the lock has not been released, broken or taken over.
func (t *Transaction) IfHeld(lock *Lock) *Transaction {
	t.request.Locks = append(t.request.Locks, lock.holding)
	return t
}

// Put adds a write of the value, which must not change before Commit returns.
func (t *Transaction) Put(key string, value []byte, ttl ...TTL) *Transaction {
	ttlMs, err := lifetimeMs(ttl)
	t.err = cmp.Or(t.err, err)
	t.request.Writes = append(t.request.Writes, &kvpb.Write{Key: key, Value: value, TtlMs: ttlMs})
	return t
}

// Delete adds a deletion of the key.
func (t *Transaction) Delete(key string) *Transaction {
	t.request.Writes = append(t.request.Writes, &kvpb.Write{Key: key, Remove: true})
	return t
}

// Commit applies all writes, or none and returns ErrConditionFailed.
func (t *Transaction) Commit(ctx context.Context) error {
	if t.err != nil {
		return t.err
	}
	t.request.Call = newCall()
	return t.client.call(ctx, kvpb.KeyValue_Commit_FullMethodName, t.request, &kvpb.Done{})
}
