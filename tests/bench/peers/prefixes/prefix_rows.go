package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// The busy prefix has 2 MB.
const busyPrefix, busyKeys, busyValueBytes = "busy/", 2000, 1000

// compare prints a figure of ours beside etcd's.
func compare(what, unit string, roundsMin int, ours, theirs store, prepare func(store) func() float64) {
	medians := alternate(roundsMin, prepare(ours), prepare(theirs))
	fmt.Printf("%s: %.2f %s; etcd %.2f; ratio %.2f\n", what, medians[0], unit, medians[1], medians[0]/medians[1])
}

// compareCost prints how much of their rate writers keep. The runs are ours with and without the cause, and then etcd's.
func compareCost(what string, runs ...func() float64) {
	rates := alternate(rounds, runs...)
	fmt.Printf("%s: %.0f a second against %.0f, ratio %.2f; etcd %.0f against %.0f, ratio %.2f\n", what,
		rates[0], rates[1], rates[0]/rates[1], rates[2], rates[3], rates[2]/rates[3])
}

func timePages() {
	stores := []store{ordered(), hashed(), hashedInOne(), peer()}
	for _, offset := range []int{0, *keys - pageEntries} {
		after := ""
		if offset > 0 {
			after = keyOf("k/", offset-1)
		}
		var reads []func() float64
		for _, s := range stores {
			reads = append(reads, func() float64 {
				return millisecondsOf(func() { expect(s.page("k/", after), pageEntries) })
			})
		}
		times := alternate(5*samplesMin, reads...)
		for index, name := range []string{"eight partitions", "one partition"} {
			fmt.Printf("a page at offset %d, %s: %.2f ms; ordered %.2f, ratio %.2f; etcd %.2f\n", offset, name,
				times[index+1], times[0], times[index+1]/times[0], times[3])
		}
	}
}

func busyWriter(s store) func() {
	fill(s, busyPrefix, busyKeys, busyValueBytes)
	return func() { s.put(keyOf(busyPrefix, rand.IntN(busyKeys)), newValue(busyValueBytes)) }
}

func countFailedEntries() {
	const calls = 20
	describe := func(s store) string {
		reader, failures, times := s.again(), 0, []float64{}
		puts := besideWrites(busyWriter(s), func() {
			for range calls {
				time.Sleep(*span / calls)
				times = append(times, millisecondsOf(func() {
					if count, err := reader.entries(busyPrefix); err != nil {
						failures++
						log.Print(err)
					} else {
						expect(count, busyKeys)
					}
				}))
			}
		})
		return fmt.Sprintf("%d of %d, in %.0f ms each, beside %.0f puts a second", failures, calls, median(times), puts)
	}
	fmt.Printf("failed entries of 2 MB: %s; etcd %s\n", describe(hashed()), describe(peer()))
}

func rateWatchedWriters() {
	var runs []func() float64
	for _, s := range []store{hashed(), peer()} {
		write, watcher := busyWriter(s), s.again()
		runs = append(runs, func() float64 {
			defer time.Sleep(time.Second) // The watch's leases must not slow the next run.
			hasState := make(chan struct{})
			defer inBackground(func(ctx context.Context) {
				watcher.watch(ctx, busyPrefix, sync.OnceFunc(func() { close(hasState) }))
			})()
			<-hasState
			return rate(writers, write)
		}, func() float64 { return rate(writers, write) })
	}
	compareCost("puts of a prefix with a watcher, against none", runs...)
}

func overwrite(s store) { s.put(keyOf("k/", rand.IntN(*keys)), newValue(valueBytes)) }

// countHits reads once a millisecond. A closed loop would hide each miss among thousands of hits.
func countHits() {
	const flags = 30
	fill(hashed(), "flags/", flags, valueBytes)
	client := connect(*eight, true)
	defer client.Close()
	cached := must(client.Bucket(always, "loaded"))
	read := func() {
		expect(len(must(cached.Entries(always, "flags/"))), flags)
		time.Sleep(time.Millisecond)
	}
	for began := time.Now(); client.CacheStatistics().Hits == 0 && time.Since(began) < 20*time.Second; {
		read()
	}
	reads, before := 0, client.CacheStatistics().Hits
	puts := besideWrites(func() { overwrite(hashed()) }, func() {
		for began := time.Now(); time.Since(began) < rounds**span; reads++ {
			read()
		}
	})
	fmt.Printf("hits of a cached prefix: %.3f of %d reads, beside %.0f puts a second outside it\n",
		float64(client.CacheStatistics().Hits-before)/float64(reads), reads, puts)
}

func ratePuts() {
	stores := []store{hashed(), peer()}
	if *other != "" {
		stores = append(stores, otherBuild())
	}
	var added atomic.Int64
	// New keys come in random order, and lie outside the prefixes that other rows count.
	insert := func(s store) { s.put(fmt.Sprintf("new/%08x/%d", rand.Uint32(), added.Add(1)), newValue(valueBytes)) }
	for index, put := range []func(store){insert, overwrite} {
		var runs []func() float64
		for _, s := range stores {
			runs = append(runs, func() float64 { return rate(writers, func() { put(s) }) })
		}
		rates := alternate(rounds, runs...)
		fmt.Printf("%s: %.0f a second", []string{"puts of new keys", "overwrites"}[index], rates[0])
		if *other != "" {
			fmt.Printf("; the other build %.0f, ratio %.2f", rates[2], rates[0]/rates[2])
		}
		fmt.Printf("; etcd %.0f\n", rates[1])
	}
}
