// worker ADDRESSES ID is the nemesis's load through the Go package. It does what the C++ KeyValueWorker does, on the same
// lock and keys, and prints the events of key_value_history.h. It stops writing when its input ends.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

// The writes use this context, so that each has an outcome when the worker is idle.
var always = context.Background()

type worker struct {
	id                      string
	client                  *kv.Client
	hashed, pairs, services *kv.Bucket
	running                 context.Context
}

func now() int64 {
	var reading unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &reading)
	return reading.Nano()
}

func (w *worker) record(kind string, number uint64, at int64) {
	fmt.Println(kind, w.id, number, at)
}

func number(text []byte) uint64 {
	parsed, _ := strconv.ParseUint(string(text), 10, 64)
	return parsed
}

func text(number uint64) []byte {
	return strconv.AppendUint(nil, number, 10)
}

// succeeded ends the worker after an error that no fault may cause.
func succeeded(err error) bool {
	for _, kind := range []error{nil, kv.ErrUnavailable, kv.ErrUnknownOutcome, kv.ErrConditionFailed, kv.ErrLost, context.Canceled} {
		if errors.Is(err, kind) {
			return err == nil
		}
	}
	log.Fatal(err)
	return false
}

// recordWrite records nothing for an unknown outcome.
func (w *worker) recordWrite(err error, applied, refused string, number uint64) {
	if succeeded(err) {
		w.record(applied, number, now())
	} else if !errors.Is(err, kv.ErrUnknownOutcome) {
		w.record(refused, number, now())
	}
}

func (w *worker) compareAndSet() {
	if entry, err := w.hashed.Get(always, "counter"); succeeded(err) {
		next := number(entry.Value) + 1
		w.record("t", next, now())
		w.recordWrite(w.hashed.Put(always, "counter", text(next), kv.IfVersion(entry.Version)), "+", "-", next)
	}
}

func (w *worker) increment() {
	w.record("i", 0, now())
	sum, err := w.pairs.Increment(always, "sum", 1)
	w.recordWrite(err, "I", "j", uint64(sum))
}

func (w *worker) writePair() {
	if entry, err := w.pairs.Get(always, "pair/a"); succeeded(err) {
		next := number(entry.Value) + 1
		pair := w.pairs.Transaction().IfVersion("pair/a", entry.Version).Put("pair/a", text(next)).Put("pair/z", text(next))
		if succeeded(pair.Commit(always)) {
			w.record("P", next, now())
		}
	}
}

func (w *worker) recordPair(kind string, first, last []byte, at int64) {
	if number(first) != number(last) {
		kind = "x"
	}
	w.record(kind, number(first), at)
}

func (w *worker) readPair() {
	began := now()
	if entries, err := w.pairs.Entries(always, "pair/"); succeeded(err) {
		w.recordPair("e", entries["pair/a"], entries["pair/z"], began)
	}
	began = now()
	if entry, err := w.pairs.Get(always, "pair/z"); succeeded(err) {
		w.record("e", number(entry.Value), began)
	}
}

// hold writes once more after a loss, as a holder does that was paused before its write.
func (w *worker) hold() {
	options := []kv.LockOption{kv.Term(3 * time.Second)}
	if rand.IntN(10) < 3 {
		options = append(options, kv.RemoveOnRelease)
	}
	if rand.IntN(10) < 3 {
		options = append(options, kv.WaitMax(rand.N(2*time.Second)))
	}
	lock, err := w.client.Lock(w.running, "checked", options...)
	if !succeeded(err) {
		return
	}
	w.record("a", lock.Token(), now())
	var writes sync.WaitGroup
	ends := time.Now().Add(rand.N([]time.Duration{time.Second / 10, time.Second / 10, 8 * time.Second}[rand.IntN(3)]))
	for isHeld := true; isHeld && time.Now().Before(ends) && w.running.Err() == nil; time.Sleep(25 * time.Millisecond) {
		before := now()
		if isHeld = lock.IsHeld(); isHeld {
			w.record("h", lock.Token(), before)
		}
		if !isHeld || rand.IntN(20) == 0 {
			writes.Go(func() {
				if succeeded(w.hashed.Transaction().IfHeld(lock).Put("fenced", text(lock.Token())).Commit(always)) {
					w.record("f", lock.Token(), before)
				}
			})
		}
	}
	if err := lock.Release(); !succeeded(err) && errors.Is(err, kv.ErrLost) {
		w.record("l", 0, now())
	}
	writes.Wait()
}

func (w *worker) watchCounter(kind string, pause time.Duration) {
	for entry, err := range w.hashed.Watch(always, "counter") {
		if err != nil {
			log.Fatal(err)
		}
		w.record(kind, number(entry.Value), now())
		time.Sleep(pause)
	}
}

func (w *worker) watchPair() {
	for state, err := range w.pairs.WatchPrefix(always, "pair/") {
		if err != nil {
			log.Fatal(err)
		}
		first, _ := state.Get("pair/a")
		last, _ := state.Get("pair/z")
		w.recordPair("p", first, last, now())
	}
}

func (w *worker) updateSum() {
	fmt.Println("services began", w.id)
	sum, err := w.services.Update(always, "sum", func(old kv.Entry) ([]byte, error) {
		return text(number(old.Value) + 1), nil
	})
	if succeeded(err) {
		fmt.Println("services updated", w.id, string(sum))
	}
}

func (w *worker) followSum() {
	for batch, err := range w.services.Changes(always, "") {
		if err != nil {
			log.Fatal(err)
		}
		for _, change := range batch.Changes {
			old := "-"
			if change.OldFound {
				old = string(change.OldValue)
			}
			if change.Key == "sum" {
				fmt.Println("services change", w.id, old, string(change.Value))
			}
		}
	}
}

func (w *worker) open(name string, options ...kv.BucketOption) *kv.Bucket {
	for {
		if bucket, err := w.client.Bucket(always, name, options...); succeeded(err) {
			return bucket
		}
	}
}

func main() {
	client, err := kv.Connect(kv.Options{Addresses: strings.Split(os.Args[1], ","), Cache: true})
	if err != nil {
		log.Fatal(err)
	}
	running, stop := context.WithCancel(always)
	w := &worker{id: os.Args[2], client: client, running: running}
	w.hashed, w.pairs, w.services = w.open("checked"), w.open("pairs"), w.open("services", kv.History)
	go w.watchCounter("k", 300*time.Millisecond) // A slow loop skips values.
	go w.watchCounter("q", 0)                    // The service has no watch of a query, so a second watch of the key takes its place.
	go w.watchPair()
	go w.followSum()
	var loops sync.WaitGroup
	repeat := func(step func(), pauseMax time.Duration) {
		loops.Go(func() {
			for ; running.Err() == nil; time.Sleep(rand.N(pauseMax) * time.Duration(rand.IntN(2))) {
				step()
			}
		})
	}
	repeat(w.compareAndSet, 2*time.Second)
	repeat(w.increment, 3*time.Second)
	repeat(w.writePair, 4*time.Second)
	repeat(w.readPair, time.Second/5)
	repeat(w.updateSum, time.Second*4/5) // The mean pause is a quarter of this.
	repeat(w.hold, time.Second/5)
	_, _ = io.Copy(io.Discard, os.Stdin)
	stop()
	loops.Wait()
	fmt.Println("idle", w.id, client.CacheStatistics().Hits)
	select {}
}
