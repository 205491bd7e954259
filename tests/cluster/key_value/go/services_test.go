// These tests protect pages, updates, feeds, typed buckets and transactions across buckets, against real servers.
package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv"
)

type product struct {
	Name string
	Tags []string
}

func TestCallsOfPagesRunInBothDirections(t *testing.T) {
	ctx, _, bucket := open(t)
	puts := map[string][]byte{"o": nil, "q": nil}
	var names []string
	for i := range 25 {
		names = append(names, fmt.Sprintf("p/%02d", i))
		puts[names[i]] = []byte(names[i])
	}
	is(t, bucket.BatchWrite(ctx, puts, nil, kv.TTL(time.Hour)), nil)
	for _, direction := range [][]kv.PageOption{nil, {kv.Reverse}} {
		var keys []string
		for after := ""; len(keys) == 0 || after != ""; {
			page := must(bucket.Page(ctx, "p/", append(direction, kv.After(after), kv.Limit(10))...))
			equal(t, len(page.Entries), min(10, len(names)-len(keys)))
			for _, entry := range page.Entries {
				keys = append(keys, entry.Key)
				equal(t, kv.Entry{Found: true, Value: entry.Value, Version: entry.Version, ExpiresAt: entry.ExpiresAt},
					must(bucket.Get(ctx, entry.Key)))
			}
			after = page.Next
		}
		equal(t, keys, names)
		slices.Reverse(names)
	}
}

func TestCallsOfUpdateApplyOnceAndKeepTheLifetime(t *testing.T) {
	ctx, _, bucket := open(t)
	counter := must(bucket.IncrementCounter(ctx, "n", 0, kv.TTL(time.Hour)))
	equal(t, time.Until(counter.ExpiresAt).Round(time.Hour), time.Hour)
	numbers := kv.Typed[int](bucket, kv.JSON)
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for range 5 {
				must(numbers.Update(ctx, "n", func(old kv.TypedEntry[int]) (int, error) { return old.Value + 1, nil }))
			}
		})
	}
	callers.Wait()
	watched := first(numbers.Watch(ctx, "n"), func(entry kv.TypedEntry[int]) bool { return entry.Value >= 80 })
	equal(t, []any{watched.Value, watched.ExpiresAt}, []any{80, counter.ExpiresAt})
	equal(t, must(numbers.Update(ctx, "n", func(kv.TypedEntry[int]) (int, error) { return 1, kv.Unchanged })), 80)
	equal(t, must(numbers.Get(ctx, "n")), watched)
	equal(t, must(numbers.Update(ctx, "n", func(kv.TypedEntry[int]) (int, error) { return 1, kv.Remove })), 0)
	equal(t, must(numbers.Get(ctx, "n")).Found, false)
}

func TestCallsOfAFeedContinueAfterAPosition(t *testing.T) {
	ctx, _, bucket := open(t, kv.History)
	numbers := kv.Typed[int](bucket, kv.JSON)
	position := ""
	nextChange := func() kv.TypedChange[int] {
		batch := first(numbers.Changes(ctx, "p/", kv.After(position), kv.Limit(1)),
			func(batch kv.TypedBatch[int]) bool { return len(batch.Changes) > 0 })
		position = batch.Position
		equal(t, len(batch.Changes), 1)
		return batch.Changes[0]
	}
	is(t, numbers.Put(ctx, "p/a", 0), nil)
	equal(t, nextChange(), kv.TypedChange[int]{Key: "p/a", Found: true})
	is(t, numbers.Put(ctx, "q", 9), nil)
	is(t, numbers.Put(ctx, "p/a", 1), nil)
	is(t, numbers.Delete(ctx, "p/a"), nil)
	equal(t, nextChange(), kv.TypedChange[int]{Key: "p/a", Found: true, Value: 1, OldFound: true})
	equal(t, nextChange(), kv.TypedChange[int]{Key: "p/a", OldFound: true, OldValue: 1})
}

func TestCallsOfATransactionSpanBuckets(t *testing.T) {
	ctx, client, stats := open(t)
	orders := kv.Typed[product](must(client.Bucket(ctx, rand.Text())), kv.JSON)
	order := stats.Transaction().Increment("sold", 2)
	orders.In(order).IfAbsent("o/1").Put("o/1", product{Name: "pen"})
	is(t, order.Commit(ctx), nil)
	failed := &kv.ConditionError{}
	equal(t, []any{errors.As(order.Commit(ctx), &failed), failed.Bucket, failed.Key}, []any{true, orders.Name(), "o/1"})
	equal(t, []string{string(must(stats.Get(ctx, "sold")).Value), must(orders.Get(ctx, "o/1")).Value.Name}, []string{"2", "pen"})
}

func errorOf[T any](_ T, err error) error { return err }

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		if err != nil {
			return err
		}
	}
	return nil
}

func TestCallsOfATypedBucketNameTheKeyThatTheirCodecRefuses(t *testing.T) {
	ctx, _, bucket := open(t, kv.History)
	products, pen := kv.Typed[product](bucket, kv.JSON), product{"pen", []string{"blue"}}
	want := map[string]product{"p/1": pen}
	is(t, products.BatchWrite(ctx, want, nil), nil)
	equal(t, must(products.Entries(ctx, "p/")), want)
	equal(t, must(products.Page(ctx, "p/")).Entries[0].Value, pen)
	equal(t, must(products.BatchGet(ctx, "missing", "p/1"))[1].Value, pen)
	equal(t, maps.Collect(first(products.WatchPrefix(ctx, "p/"), func(kv.TypedPrefixState[product]) bool { return true }).All()), want)
	is(t, bucket.Put(ctx, "p/bad", []byte("{")), nil)
	for _, err := range []error{errorOf(products.Get(ctx, "p/bad")), errorOf(products.BatchGet(ctx, "p/bad", "p/1")),
		errorOf(products.Entries(ctx, "p/")), errorOf(products.Page(ctx, "p/")), firstError(products.Watch(ctx, "p/bad")),
		firstError(products.WatchPrefix(ctx, "p/")), firstError(products.Changes(ctx, "p/")),
		errorOf(products.Update(ctx, "p/bad", func(kv.TypedEntry[product]) (product, error) { return pen, nil })),
		kv.Typed[any](bucket, kv.JSON).Put(ctx, "p/bad", func() {})} {
		is(t, err, kv.ErrInvalid)
		equal(t, strings.Contains(err.Error(), `"p/bad"`), true)
	}
}

func TestCallsOfATypedFeedCanPassAValueThatTheCodecRefuses(t *testing.T) {
	ctx, _, bucket := open(t, kv.History)
	numbers := kv.Typed[int](bucket, kv.JSON)
	is(t, bucket.Put(ctx, "k", []byte("{")), nil)
	var values []int
	for batch, err := range numbers.Changes(ctx, "") {
		equal(t, batch.Position != "", true)
		change := batch.Changes[0]
		is(t, err, change.Err)
		// The second change has the damaged value as its old one.
		if values = append(values, change.Value); len(values) == 3 {
			is(t, err, nil)
			break
		}
		is(t, err, kv.ErrInvalid)
		is(t, numbers.Put(ctx, "k", len(values)), nil)
	}
	equal(t, values, []int{0, 1, 2})
}
