package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv"
)

// withHistory returns a new bucket and a new prefix of etcd, in stores that have their keys.
func withHistory(name string) (ours, theirs store) {
	hashed()
	peer()
	return openBucket(*eight, name, kv.History), openEtcd(name)
}

// timeChanges measures from the start of a put until another client has its change.
func timeChanges() {
	ours, theirs := withHistory("latency")
	ctx, cancel := context.WithCancel(always)
	defer cancel()
	compare("from a put to its change", "ms", 11*samplesMin, ours, theirs, func(s store) func() float64 {
		arrivals := make(chan time.Time, 1)
		go s.again().follow(ctx, "p/", s.position("p/"), func(changes int) {
			if changes > 0 {
				arrivals <- time.Now()
			}
		})
		return func() float64 {
			time.Sleep(20 * time.Millisecond)
			key, value, began := keyOf("p/", rand.IntN(1000)), newValue(valueBytes), time.Now()
			s.put(key, value)
			return (<-arrivals).Sub(began).Seconds() * 1000
		}
	})
}

// rateCatchUp has two backlogs, because etcd sends a limited number of revisions at a time, and a batch is one revision.
func rateCatchUp() {
	ours, theirs := withHistory("catch-up")
	measure := func(how, prefix string, count int, write func(store)) {
		what := fmt.Sprintf("catching up on %d changes from %s", count, how)
		compare(what, "a second", rounds, ours, theirs, func(s store) func() float64 {
			position := s.position(prefix)
			write(s)
			return func() float64 {
				ctx, cancel := context.WithCancel(always)
				defer cancel()
				seen, began, took := 0, time.Now(), time.Duration(0)
				s.follow(ctx, prefix, position, func(changes int) {
					if seen += changes; seen >= count && took == 0 {
						took = time.Since(began)
						cancel()
					}
				})
				expect(seen, count)
				return float64(count) / took.Seconds()
			}
		})
	}
	puts, batched := *keys/50, *keys/10
	measure("single puts", "single/", puts, func(s store) {
		inParallel(4*writers, func(number int) bool {
			if number < puts {
				s.put(keyOf("single/", number), newValue(valueBytes))
			}
			return number < puts
		})
	})
	measure("batches of 100", "batched/", batched, func(s store) { fill(s, "batched/", batched, valueBytes) })
}

// rateHistory lets the feed catch up after each run, and counts that time, so a feed gains nothing by falling behind.
func rateHistory() {
	ours, theirs := withHistory("history")
	ctx, cancel := context.WithCancel(always)
	defer cancel()
	// The keys take turns, because the start of a feed joins two early puts of one key into one entry.
	var number atomic.Int64
	put := func(s store) { s.put(keyOf("p/", int(number.Add(1)%10_000)), newValue(valueBytes)) }
	var runs []func() float64
	for _, pair := range [][2]store{{ours, openBucket(*eight, "plain")}, {theirs, openEtcd("plain")}} {
		followed, plain := pair[0], pair[1]
		var written, seen atomic.Int64
		go followed.again().follow(ctx, "p/", followed.position("p/"), func(changes int) { seen.Add(int64(changes)) })
		runs = append(runs, func() float64 {
			before, began := written.Load(), time.Now()
			rate(writers, func() { put(followed); written.Add(1) })
			for seen.Load() < written.Load() && time.Since(began) < 2*time.Minute {
				time.Sleep(time.Millisecond)
			}
			expect(int(seen.Load()), int(written.Load()))
			return float64(written.Load()-before) / time.Since(began).Seconds()
		}, func() float64 { return rate(writers, func() { put(plain) }) })
	}
	compareCost("puts with history and one feed, against without", runs...)
}

func timeCalls() {
	timeCall := func(what string, call func(store)) {
		compare(what, "ms", samplesMin, hashed(), peer(), func(s store) func() float64 {
			return func() float64 { return millisecondsOf(func() { call(s) }) }
		})
	}
	timeCall("an update", func(s store) { s.update("alone") })
	compare("updates of one key by 16 callers", "a second", rounds, hashed(), peer(), func(s store) func() float64 {
		return func() float64 { return rate(16, func() { s.update("contended") }) }
	})
	for _, size := range []struct{ digits, keys int }{{1, 10}, {4, 10_000}} {
		first, count := keyOf("k/", 0), min(size.keys, *keys)
		prefix := first[:len(first)-size.digits]
		timeCall(fmt.Sprintf("entries of %d keys", count), func(s store) { expect(must(s.entries(prefix)), count) })
		timeCall(fmt.Sprintf("a list of %d keys", count), func(s store) { expect(s.list(prefix), count) })
	}
	for _, count := range []int{2, 100} {
		timeCall(fmt.Sprintf("a transaction of %d puts in two buckets", count), func(s store) {
			s.commit(newValues("t/", 0, count/2, valueBytes))
		})
	}
}
