package kv

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// PrefixState is one state of a prefix. It never changes, so any goroutine may keep it. It shares its values with later
// states, so do not change their bytes.
type PrefixState struct {
	// Changed has the sorted keys that were added, changed or removed since the last state that was yielded.
	Changed []string

	// Recent changes lie over a shared base. They are merged into a new base when they exceed the square root of its
	// size, so a change copies about that many keys on average.
	base   map[string][]byte
	recent changes
	count  int
}

// changes has nil for a deleted key, and an empty slice for an empty value.
type changes map[string][]byte

// Len returns the number of keys.
func (s PrefixState) Len() int { return s.count }

// Get returns the value of a whole key, and whether the key exists.
func (s PrefixState) Get(key string) ([]byte, bool) {
	value, isRecent := s.recent[key]
	if !isRecent {
		value = s.base[key]
	}
	return value, value != nil
}

// All yields the keys in order, with their values.
func (s PrefixState) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		keys := slices.AppendSeq(slices.Collect(maps.Keys(s.base)), maps.Keys(s.recent))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			if value, exists := s.Get(key); exists && !yield(key, value) {
				return
			}
		}
	}
}

// after returns the next state, whose Changed leaves out the changes without an effect.
func (s PrefixState) after(later changes) PrefixState {
	next := PrefixState{base: s.base, recent: changes{}, count: s.count}
	maps.Copy(next.recent, s.recent)
	for key, value := range later {
		old, existed := s.Get(key)
		if existed == (value != nil) && bytes.Equal(old, value) {
			continue
		}
		next.Changed, next.recent[key] = append(next.Changed, key), value
		if !existed {
			next.count++
		} else if value == nil {
			next.count--
		}
	}
	slices.Sort(next.Changed)
	if len(next.recent) > len(s.base)/max(len(next.recent), 1) {
		next.base = make(map[string][]byte, next.count)
		maps.Copy(next.base, s.base)
		for key, value := range next.recent {
			if next.base[key] = value; value == nil {
				delete(next.base, key)
			}
		}
		next.recent = nil
	}
	return next
}

type prefixFolder struct {
	delivered    PrefixState
	hasDelivered bool
	complete     changes // from `delivered` to the newest complete state
	partial      changes // from there to the last message
}

func newPrefixFolder() folder[kvpb.WatchPrefixResponse, PrefixState] {
	return &prefixFolder{complete: changes{}, partial: changes{}}
}

func (f *prefixFolder) apply(message *kvpb.WatchPrefixResponse) bool {
	if message.Reset_ {
		f.partial = changes{}
		for _, known := range []map[string][]byte{f.delivered.base, f.delivered.recent, f.complete} {
			for key := range known {
				f.partial[key] = nil
			}
		}
	}
	for _, entry := range message.Entries {
		if f.partial[entry.Key] = entry.Value; entry.Value == nil {
			f.partial[entry.Key] = []byte{}
		}
	}
	for _, key := range message.Deleted {
		f.partial[key] = nil
	}
	if message.More {
		return false
	}
	for key, value := range f.partial {
		// Keys that come and go must not pile up behind a loop that has stalled.
		if _, existed := f.delivered.Get(key); value == nil && !existed {
			delete(f.complete, key)
		} else {
			f.complete[key] = value
		}
	}
	f.partial = changes{}
	return true
}

func (f *prefixFolder) take() (PrefixState, bool) {
	if f.hasDelivered && len(f.complete) == 0 {
		return PrefixState{}, false
	}
	f.delivered, f.complete = f.delivered.after(f.complete), changes{}
	isNew := len(f.delivered.Changed) > 0 || !f.hasDelivered
	f.hasDelivered = true
	return f.delivered, isNew
}
