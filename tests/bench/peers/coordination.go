package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

const (
	samples = 99
	rest    = 50 * time.Millisecond
)

// coordinator is one client with a connection of its own.
type coordinator struct {
	put func(key, value string)
	// watch keeps the state of a key or a prefix. It reports the key's value after the first read and each change.
	watch func(ctx context.Context, prefix, key string, report func(value string))
	// lock waits for a lock with a term of 30 seconds, and returns its release.
	lock func(ctx context.Context, name string) func()
}

func etcdCoordinator(endpoints string) coordinator {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(endpoints, ",")}))
	session := sync.OnceValue(func() *concurrency.Session { return must(concurrency.NewSession(client, concurrency.WithTTL(30))) })
	return coordinator{
		put: func(key, value string) { must(client.Put(context.Background(), key, value)) },
		watch: func(ctx context.Context, prefix, key string, report func(string)) {
			watched, options, state := key, []etcd.OpOption{}, map[string][]byte{}
			if prefix != "" {
				watched, options = prefix, append(options, etcd.WithPrefix())
			}
			first := must(client.Get(ctx, watched, options...))
			for _, entry := range first.Kvs {
				state[string(entry.Key)] = entry.Value
			}
			changes := client.Watch(ctx, watched, append(options, etcd.WithRev(first.Header.Revision+1))...)
			report(string(state[key]))
			for change := range changes {
				for _, event := range change.Events {
					state[string(event.Kv.Key)] = event.Kv.Value
				}
				report(string(state[key]))
			}
		},
		lock: func(ctx context.Context, name string) func() {
			mutex := concurrency.NewMutex(session(), name)
			must(0, mutex.Lock(ctx))
			return func() { must(0, mutex.Unlock(ctx)) }
		},
	}
}

func ringleaderCoordinator(endpoints string) coordinator {
	client := must(kv.Connect(kv.Options{Addresses: strings.Split(endpoints, ","), Timeout: time.Minute}))
	bucket := must(client.Bucket(context.Background(), "coordination", kv.Ordered))
	return coordinator{
		put: func(key, value string) { must(0, bucket.Put(context.Background(), key, []byte(value))) },
		watch: func(ctx context.Context, prefix, key string, report func(string)) {
			if prefix == "" {
				for entry, err := range bucket.Watch(ctx, key) {
					report(string(must(entry, err).Value))
				}
			}
			for state, err := range bucket.WatchPrefix(ctx, prefix) {
				value, _ := must(state, err).Get(key)
				report(string(value))
			}
		},
		lock: func(ctx context.Context, name string) func() {
			lock := must(client.Lock(ctx, name))
			return func() { must(0, lock.Release()) }
		},
	}
}

// timeWatchers measures from the start of a put until the last of the clients has its value.
func timeWatchers(connect func() coordinator, clients, keys int) (times []time.Duration) {
	writer, prefix, key, padding := connect(), "", "watched", strings.Repeat("x", 98)
	if keys > 1 {
		prefix, key = "prefix/", "prefix/0"
		var writers sync.WaitGroup
		for first := range 50 {
			writers.Go(func() {
				for number := first; number < keys; number += 50 {
					writer.put(fmt.Sprint(prefix, number), padding+"--")
				}
			})
		}
		writers.Wait()
	}
	seen := make(chan string, clients)
	await := func(value string) {
		for range clients {
			if got := <-seen; got != value {
				log.Fatalf("a watch has reported %q instead of %q", got, value)
			}
		}
	}
	writer.put(key, padding+"--")
	for range clients {
		go connect().watch(context.Background(), prefix, key, func(value string) { seen <- value })
	}
	await(padding + "--")
	time.Sleep(time.Second)
	for sample := range samples {
		time.Sleep(rest)
		value, began := fmt.Sprintf("%s%02d", padding, sample), time.Now()
		var put sync.WaitGroup
		put.Go(func() { writer.put(key, value) })
		await(value)
		times = append(times, time.Since(began))
		put.Wait()
	}
	return times
}

// timeLock measures from the start of a release until the next client holds the lock. Each holder then queues again.
func timeLock(connect func() coordinator, waiters int) (times []time.Duration) {
	granted := make(chan func())
	for range waiters + 1 {
		client := connect()
		go func() {
			for {
				release, released := client.lock(context.Background(), "lock"), make(chan bool)
				granted <- func() { released <- true }
				<-released
				release()
			}
		}()
	}
	release := <-granted
	time.Sleep(3 * time.Second)
	for range samples {
		time.Sleep(rest)
		began := time.Now()
		release()
		release = <-granted
		times = append(times, time.Since(began))
	}
	return times
}

func timeCoordination(store, endpoints, what string) {
	open := map[string]func(string) coordinator{"etcd": etcdCoordinator, "ringleader": ringleaderCoordinator}[store]
	connect := func() coordinator { return open(endpoints) }
	times := map[string]func() []time.Duration{
		"watchers": func() []time.Duration { return timeWatchers(connect, 100, 1) },
		"prefix":   func() []time.Duration { return timeWatchers(connect, 1, 5000) },
		"lock":     func() []time.Duration { return timeLock(connect, 100) },
	}[what]()
	slices.Sort(times)
	fmt.Println(string(must(json.Marshal(map[string]any{
		"p50_us": times[samples/2].Microseconds(), "p90_us": times[samples*9/10].Microseconds()}))))
}
