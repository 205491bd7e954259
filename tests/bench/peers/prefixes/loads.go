package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	valueBytes  = 100
	pageEntries = 100
	writers     = 64
	rounds      = 3
	samplesMin  = 9
)

func keyOf(prefix string, number int) string { return fmt.Sprintf("%s%08d", prefix, number) }

// newValue never repeats a value, because a write that changes nothing wakes no watch.
func newValue(bytes int) []byte {
	value := make([]byte, bytes)
	for i := range value {
		value[i] = 'a' + byte(rand.IntN(26))
	}
	return value
}

func newValues(prefix string, first, end, bytes int) map[string][]byte {
	values := map[string][]byte{}
	for number := first; number < end; number++ {
		values[keyOf(prefix, number)] = newValue(bytes)
	}
	return values
}

// inParallel makes calls with rising numbers from each caller, until its call returns false.
func inParallel(callers int, call func(number int) bool) {
	var next atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for call(int(next.Add(1)) - 1) {
			}
		})
	}
	running.Wait()
}

// fill puts the keys in batches of 100.
func fill(s store, prefix string, count, bytes int) {
	inParallel(8, func(batch int) bool {
		if batch*100 < count {
			s.putAll(newValues(prefix, batch*100, min(count, batch*100+100), bytes))
		}
		return batch*100 < count
	})
}

// rate returns the calls a second of a closed loop.
func rate(callers int, call func()) float64 {
	var calls atomic.Int64
	began := time.Now()
	inParallel(callers, func(int) bool {
		call()
		calls.Add(1)
		return time.Since(began) < *span
	})
	return float64(calls.Load()) / time.Since(began).Seconds()
}

// inBackground runs work until the returned function has ended its context.
func inBackground(work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(always)
	var running sync.WaitGroup
	running.Go(func() { work(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// besideWrites runs work beside 1,000 writes a second, and returns the rate that they have reached.
func besideWrites(write, work func()) float64 {
	var writes atomic.Int64
	began := time.Now()
	defer inBackground(func(ctx context.Context) {
		inParallel(4*writers, func(number int) bool {
			if time.Sleep(time.Until(began.Add(time.Duration(number) * time.Millisecond))); ctx.Err() != nil {
				return false
			}
			write()
			writes.Add(1)
			return true
		})
	})()
	work()
	return float64(writes.Load()) / time.Since(began).Seconds()
}

func median(figures []float64) float64 {
	return slices.Sorted(slices.Values(figures))[len(figures)/2]
}

// alternate runs the measurements in turn, so that they share the machine's noise, and returns their medians. It goes
// on until it has both that many rounds and the time of a run.
func alternate(roundsMin int, measurements ...func() float64) []float64 {
	figures := make([][]float64, len(measurements))
	for round, began := 0, time.Now(); round < roundsMin || time.Since(began) < *span; round++ {
		for turn := range measurements {
			index := (round + turn) % len(measurements)
			figures[index] = append(figures[index], measurements[index]())
		}
	}
	medians := make([]float64, len(figures))
	for index := range figures {
		medians[index] = median(figures[index])
	}
	return medians
}

func millisecondsOf(call func()) float64 {
	began := time.Now()
	call()
	return time.Since(began).Seconds() * 1000
}

// expect ends the program if a read has returned another number of keys, whose time would mean nothing.
func expect(got, want int) {
	if got != want {
		log.Fatalf("a read has returned %d keys instead of %d", got, want)
	}
}
