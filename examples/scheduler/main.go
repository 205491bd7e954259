// scheduler NAME is a worker that registers itself and competes for the role of the scheduler. The scheduler spreads
// the jobs over the live workers. follow.py prints all of that.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv"
)

const term = 6 * time.Second

var jobs = []string{"backup", "billing", "mail", "reports"}

// schedule assigns the jobs again after each change of the workers, until the lock is lost.
func schedule(registry *kv.Bucket, lock *kv.Lock) error {
	for workers, err := range registry.WatchPrefix(lock.Context(), "workers/") {
		if err != nil {
			return err
		}
		var names []string
		for key := range workers.All() {
			names = append(names, strings.TrimPrefix(key, "workers/"))
		}
		if len(names) == 0 {
			continue
		}
		// IfHeld refuses the plan of a scheduler that was paused and has been replaced.
		plan := registry.Transaction().IfHeld(lock)
		for i, job := range jobs {
			plan.Put("jobs/"+job, []byte(names[i%len(names)]))
		}
		if err := plan.Commit(lock.Context()); err != nil {
			return err
		}
	}
	return nil
}

// work returns when the context or the registration ends.
func work(ctx context.Context, client *kv.Client, name string) error {
	registry, err := client.Bucket(ctx, "scheduler", kv.Ordered)
	if err != nil {
		return err
	}
	registration, err := registry.Keep(ctx, "workers/"+name, []byte(fmt.Sprint(os.Getpid())), term)
	if err != nil {
		return err
	}
	for {
		lock, err := client.Lock(registration.Context(), "scheduler", kv.Value(name), kv.Term(term))
		if err != nil {
			return err
		}
		log.Println(name, "is the scheduler")
		log.Println(name, "is no longer the scheduler:", schedule(registry, lock))
		_ = lock.Release()           // If this fails, the lock ends with its term.
		time.Sleep(time.Second / 10) // A permanent error must not make this loop spin.
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: scheduler NAME")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := kv.Connect(kv.Options{})
	if err != nil {
		log.Fatal(err)
	}
	err = work(ctx, client, os.Args[1])
	client.Close() // This deletes the registration at once.
	if ctx.Err() == nil {
		log.Fatal(err)
	}
}
