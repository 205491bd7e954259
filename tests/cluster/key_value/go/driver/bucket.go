package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

type anyBucket interface {
	run(*command) (any, error)
	begin() kv.AnyTransaction
	add(transaction kv.AnyTransaction, step []any) committer
}

type committer interface{ Commit(context.Context) error }

// valueCalls are the calls that differ between a kv.Bucket and a kv.TypedBucket.
type valueCalls[T any] interface {
	Get(context.Context, string) (kv.TypedEntry[T], error)
	BatchGet(context.Context, ...string) ([]kv.TypedEntry[T], error)
	Entries(context.Context, string) (map[string]T, error)
	Page(context.Context, string, ...kv.PageOption) (kv.TypedPage[T], error)
	Watch(context.Context, string, ...kv.OnStatus) iter.Seq2[kv.TypedEntry[T], error]
	Changes(context.Context, string, ...kv.ChangesOption) iter.Seq2[kv.TypedBatch[T], error]
	Put(context.Context, string, T, ...kv.PutOption) error
	BatchWrite(context.Context, map[string]T, []string, ...kv.TTL) error
	Update(context.Context, string, func(kv.TypedEntry[T]) (T, error), ...kv.TTL) (T, error)
	Keep(context.Context, string, T, time.Duration) (*kv.KeptKey, error)
	Transaction() *kv.TypedTransaction[T]
	In(kv.AnyTransaction) *kv.TypedTransaction[T]
}

// bucket runs the commands of a bucket whose values have the type T.
type bucket[T any] struct {
	valueCalls[T]
	raw         *kv.Bucket
	watchPrefix func(*command) *watch
	valueOf     func(any) T // from a command
	plain       func(T) any // for an answer
}

func bytesOf(value any) []byte {
	text, _ := value.(string)
	return []byte(text)
}

func textBucket(raw *kv.Bucket) anyBucket {
	plain := func(value []byte) any { return string(value) }
	return bucket[[]byte]{raw, raw, func(c *command) *watch {
		return pulled(raw.WatchPrefix(c.ctx, c.Prefix, c.note), func(state kv.PrefixState) any {
			return plainPrefix(state.All(), state.Changed, plain)
		})
	}, bytesOf, plain}
}

func jsonBucket(raw *kv.Bucket) anyBucket {
	typed, same := kv.Typed[any](raw, kv.JSON), func(value any) any { return value }
	return bucket[any]{typed, raw, func(c *command) *watch {
		return pulled(typed.WatchPrefix(c.ctx, c.Prefix, c.note), func(state kv.TypedPrefixState[any]) any {
			return plainPrefix(state.All(), state.Changed, same)
		})
	}, same, same}
}

func plainValues[T any](all iter.Seq2[string, T], plain func(T) any) map[string]any {
	values := map[string]any{}
	for key, value := range all {
		values[key] = plain(value)
	}
	return values
}

func plainPrefix[T any](all iter.Seq2[string, T], changed []string, plain func(T) any) any {
	return map[string]any{"values": plainValues(all, plain), "changed": append([]string{}, slices.Sorted(slices.Values(changed))...)}
}

func orNull(value any, isSet bool) any {
	if !isSet {
		return nil
	}
	return value
}

func (b bucket[T]) plainState(value T, version uint64, expiresAt time.Time) map[string]any {
	state := map[string]any{"value": b.plain(value), "version": strconv.FormatUint(version, 10)}
	if !expiresAt.IsZero() {
		state["expires_at"] = expiresAt.UnixMilli()
	}
	return state
}

func (b bucket[T]) plainEntry(entry kv.TypedEntry[T]) any {
	return orNull(b.plainState(entry.Value, entry.Version, entry.ExpiresAt), entry.Found)
}

func (b bucket[T]) plainBatch(batch kv.TypedBatch[T]) any {
	changes := []any{}
	for _, change := range batch.Changes {
		changes = append(changes, map[string]any{"key": change.Key, "value": orNull(b.plain(change.Value), change.Found),
			"old_value": orNull(b.plain(change.OldValue), change.OldFound), "expired": change.Expired})
	}
	return map[string]any{"changes": changes, "position": batch.Position}
}

func (b bucket[T]) run(c *command) (any, error) {
	switch c.Op {
	case "get":
		entry, err := b.Get(c.ctx, c.Key)
		return b.plainEntry(entry), err
	case "get_and_spoil":
		entry, err := b.Get(c.ctx, c.Key)
		if err == nil {
			b.plain(entry.Value).(map[string]any)["spoiled"] = true
			entry, err = b.Get(c.ctx, c.Key)
		}
		return b.plainEntry(entry), err
	case "batch_get":
		var keys []string
		_ = json.Unmarshal(c.Keys, &keys)
		entries, err := b.BatchGet(c.ctx, keys...)
		found := []any{}
		for _, entry := range entries {
			found = append(found, b.plainEntry(entry))
		}
		return found, err
	case "entries":
		entries, err := b.Entries(c.ctx, c.Prefix)
		return plainValues(maps.All(entries), b.plain), err
	case "list":
		keys := []string{}
		for key, err := range b.raw.List(c.ctx, c.Prefix) {
			if keys = append(keys, key); err != nil {
				return nil, err
			}
		}
		return keys, nil
	case "page":
		return b.page(c)
	case "watch":
		return c.made(pulled(b.Watch(c.ctx, c.Key, c.note), b.plainEntry), nil)
	case "watch_prefix":
		return c.made(b.watchPrefix(c), nil)
	case "changes":
		options := []kv.ChangesOption{kv.After(c.After), kv.OnStatus(c.note)}
		if c.Limit != nil {
			options = append(options, kv.Limit(*c.Limit))
		}
		return c.made(pulled(b.Changes(c.ctx, c.Prefix, options...), b.plainBatch), nil)
	case "measure":
		return c.measure(b.raw)
	}
	return b.write(c)
}

func (b bucket[T]) page(c *command) (any, error) {
	options := []kv.PageOption{kv.After(c.After)}
	if c.Limit != nil {
		options = append(options, kv.Limit(*c.Limit))
	}
	if c.Reverse {
		options = append(options, kv.Reverse)
	}
	page, err := b.Page(c.ctx, c.Prefix, options...)
	entries := make([]map[string]any, len(page.Entries))
	for i, entry := range page.Entries {
		entries[i] = b.plainState(entry.Value, entry.Version, entry.ExpiresAt)
		entries[i]["key"] = entry.Key
	}
	return map[string]any{"entries": entries, "next": orNull(page.Next, page.Next != "")}, err
}

func (b bucket[T]) write(c *command) (any, error) {
	var ttl []kv.TTL
	var conditions []kv.IfVersion
	var options []kv.PutOption
	if c.TTL != 0 {
		ttl, options = append(ttl, kv.TTL(span(c.TTL))), append(options, kv.TTL(span(c.TTL)))
	}
	if wanted := kv.IfVersion(version(c.IfVersion)); c.IfVersion != "" {
		conditions, options = append(conditions, wanted), append(options, wanted)
	}
	if c.IfAbsent {
		options = append(options, kv.IfAbsent)
	}
	by := int64(*cmp.Or(c.By, aws.Int(1)))
	switch c.Op {
	case "put":
		return nil, b.Put(c.ctx, c.Key, b.valueOf(c.Value), options...)
	case "put_many":
		return nil, b.putMany(c)
	case "delete":
		return nil, b.raw.Delete(c.ctx, c.Key, conditions...)
	case "increment":
		return b.raw.Increment(c.ctx, c.Key, by, ttl...)
	case "increment_counter":
		counter, err := b.raw.IncrementCounter(c.ctx, c.Key, by, ttl...)
		return map[string]any{"value": counter.Value,
			"expires_at": orNull(counter.ExpiresAt.UnixMilli(), !counter.ExpiresAt.IsZero())}, err
	case "touch":
		return nil, b.raw.Touch(c.ctx, c.Key, ttl...)
	case "update":
		return b.update(c, ttl)
	case "batch_write":
		puts := map[string]T{}
		for key, value := range c.Puts {
			puts[key] = b.valueOf(value)
		}
		return nil, b.BatchWrite(c.ctx, puts, c.Deletes, ttl...)
	case "delete_prefix":
		return b.raw.DeletePrefix(c.ctx, c.Prefix)
	case "keep":
		return c.made(b.Keep(c.ctx, c.Key, b.valueOf(c.Value), span(cmp.Or(c.Term, 10000))))
	}
	transaction := b.Transaction()
	for _, step := range c.Steps {
		b.add(transaction, step)
	}
	return nil, transaction.Commit(c.ctx)
}

func (b bucket[T]) update(c *command, ttl []kv.TTL) (any, error) {
	value, err := b.Update(c.ctx, c.Key, func(old kv.TypedEntry[T]) (none T, _ error) {
		if c.Fail {
			return none, errFunction
		} else if c.Remove {
			return none, kv.Remove
		}
		text, _ := b.plain(old.Value).(string)
		return b.valueOf(text + c.Append), nil
	}, ttl...)
	return orNull(b.plain(value), !c.Remove), err
}

func (b bucket[T]) begin() kv.AnyTransaction { return b.Transaction() }

func (b bucket[T]) add(transaction kv.AnyTransaction, step []any) committer {
	own := b.In(transaction)
	switch key, _ := step[1].(string); step[0] {
	case "if_version":
		return own.IfVersion(key, version(step[2].(string)))
	case "if_absent":
		return own.IfAbsent(key)
	case "if_present":
		return own.IfPresent(key)
	case "if_held":
		return own.IfHeld(objectOf(int(step[1].(float64))).(*kv.Lock))
	case "put":
		return own.Put(key, b.valueOf(step[2]))
	case "increment":
		return own.Increment(key, int64(step[2].(float64)))
	default:
		return own.Delete(key)
	}
}

func (b bucket[T]) putMany(c *command) (first error) {
	value, results := bytes.Repeat([]byte("x"), c.Size), make(chan error)
	for number := range c.Count {
		go func() { results <- b.raw.Put(c.ctx, c.Prefix+strconv.Itoa(number), value) }()
	}
	for range c.Count {
		first = cmp.Or(first, <-results)
	}
	return first
}

// commitAcross begins the transaction in the first bucket that a step names.
func (c *command) commitAcross() error {
	bucketOf := func(step []any) anyBucket { return objectOf(int(step[1].(float64))).(anyBucket) }
	index := slices.IndexFunc(c.Steps, func(step []any) bool { return step[0] != "if_held" })
	if index < 0 {
		return errors.New("a transaction of the Go package begins in a bucket, and no step names one")
	}
	first := bucketOf(c.Steps[index])
	transaction := first.begin()
	var last committer
	for _, step := range c.Steps {
		if step[0] == "if_held" {
			last = first.add(transaction, step)
		} else {
			last = bucketOf(step).add(transaction, slices.Delete(slices.Clone(step), 1, 2))
		}
	}
	return last.Commit(c.ctx)
}

func (c *command) measure(bucket *kv.Bucket) (_ any, err error) {
	keys, _ := strconv.Atoi(string(c.Keys))
	var names []string
	for number := range max(keys, 1) {
		names = append(names, c.Key+strconv.Itoa(number))
	}
	began := time.Now()
	for number := 1; number <= c.Count && err == nil; number++ {
		if c.WritesEvery != 0 && number%c.WritesEvery == 0 {
			err = bucket.Put(c.ctx, names[number/c.WritesEvery%len(names)], []byte("v"))
		} else {
			_, err = bucket.Get(c.ctx, names[number%len(names)])
		}
	}
	return time.Since(began).Seconds() / float64(c.Count) * 1e6, err
}
