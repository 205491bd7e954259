// prefixes measures the rows of tests/bench/prefixes, which starts the servers and passes their addresses.
package main

import (
	"context"
	"flag"
	"log"
	"sync"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv"
)

var (
	eight   = flag.String("eight", "", "a cluster with eight partitions")
	one     = flag.String("one", "", "a cluster with one partition")
	other   = flag.String("other", "", "a cluster of another build, with eight partitions")
	members = flag.String("etcd", "", "the members of etcd")
	keys    = flag.Int("keys", 0, "the keys of each loaded bucket")
	span    = flag.Duration("span", time.Second, "the time of one run")

	always = context.Background()
)

// Each of these stores gets its keys when a row first uses it.
var (
	hashed      = loaded(func() store { return openBucket(*eight, "loaded") })
	hashedInOne = loaded(func() store { return openBucket(*one, "loaded") })
	ordered     = loaded(func() store { return openBucket(*one, "ordered", kv.Ordered) })
	otherBuild  = loaded(func() store { return openBucket(*other, "loaded") })
	peer        = loaded(func() store { return openEtcd("loaded") })
)

func loaded(open func() store) func() store {
	return sync.OnceValue(func() store {
		opened, began := open(), time.Now()
		fill(opened, "k/", *keys, valueBytes)
		log.Printf("loaded %d keys in %.0f s", *keys, time.Since(began).Seconds())
		return opened
	})
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	rows := map[string]func(){"pages": timePages, "entries": countFailedEntries, "watcher": rateWatchedWriters,
		"hits": countHits, "puts": ratePuts, "latency": timeChanges, "catch-up": rateCatchUp, "history": rateHistory,
		"calls": timeCalls}
	for _, name := range flag.Args() {
		rows[name]()
	}
}
