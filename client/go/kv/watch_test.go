package kv

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

func keyState(version uint64) *kvpb.WatchResponse {
	return &kvpb.WatchResponse{State: &kvpb.Value{Found: version > 0, Version: version}}
}

func TestAWatchReportsItsStatusAndEndsWithItsContextOrItsClient(t *testing.T) {
	t.Parallel()
	statuses := make(chan error, 9)
	server, bucket := connect(t, patience, scripts{"Watch": {{keyState(1), codes.Unavailable}, {keyState(1), silence}}})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first, second := pull(t, bucket.Watch(ctx, "k", func(err error) { statuses <- err })), pull(t, bucket.Watch(t.Context(), "k"))
	must(first())
	hasKinds(t, <-statuses, ErrUnavailable)
	hasKinds(t, <-statuses)
	must(second())
	cancel()
	_, err := first()
	hasKinds(t, err, context.Canceled)
	bucket.client.Close()
	_, err = second()
	hasKinds(t, err, context.Canceled, ErrClosed)
	equal(t, []bool{requests[kvpb.WatchRequest](server, "Watch")[0].Heartbeats}, true)
}

func TestASlowLoopGetsTheNewestState(t *testing.T) {
	t.Parallel()
	fed := make(chan any)
	server, bucket := connect(t, patience, scripts{"Watch": {{keyState(1), fed}, {silence}}})
	next := pull(t, bucket.Watch(t.Context(), "k"))
	must(next())
	for version := range uint64(99) {
		fed <- keyState(version + 2)
	}
	fed <- codes.Unavailable
	until(t, func() bool { return len(server.received()) > 1 })
	equal(t, []uint64{must(next()).Version}, 100)
}

// Random messages, with resets in the middle of a state, must give the states of a map, which never change afterwards.
func TestPrefixStatesEqualThoseOfAMap(t *testing.T) {
	t.Parallel()
	random, folder := rand.New(rand.NewPCG(1, 2)), newPrefixFolder()
	partial, models, states := map[string]string{}, []map[string]string{{}}, []PrefixState{{}}
	var complete map[string]string
	for round := range 5000 {
		message := &kvpb.WatchPrefixResponse{Reset_: round == 0 || random.IntN(300) == 0, More: random.IntN(3) == 0}
		if message.Reset_ {
			clear(partial)
		}
		for _, number := range random.Perm(200)[:random.IntN(4)] {
			if key, value := strconv.Itoa(number), []string{"", "a", "-"}[random.IntN(3)]; value == "-" {
				message.Deleted = append(message.Deleted, key)
				delete(partial, key)
			} else {
				message.Entries = append(message.Entries, &kvpb.Entry{Key: key, Value: append([]byte(nil), value...)})
				partial[key] = value
			}
		}
		if folder.apply(message) {
			complete = maps.Clone(partial)
		}
		if complete == nil || random.IntN(2) == 0 {
			continue
		}
		last := models[len(models)-1]
		state, isNew := folder.take()
		equal(t, []bool{isNew}, len(states) == 1 || !maps.Equal(last, complete))
		if isNew {
			states, models = append(states, state), append(models, complete)
		}
	}
	for i := 1; i < len(states); i++ {
		var keys, changed []string
		for key, value := range states[i].All() {
			keys = append(keys, key)
			equal(t, []string{string(value)}, models[i][key])
		}
		for number := range 200 {
			old, existed := models[i-1][strconv.Itoa(number)]
			if value, exists := models[i][strconv.Itoa(number)]; value != old || exists != existed {
				changed = append(changed, strconv.Itoa(number))
			}
		}
		equal(t, keys, slices.Sorted(maps.Keys(models[i]))...)
		equal(t, states[i].Changed, slices.Sorted(slices.Values(changed))...)
		equal(t, []int{states[i].Len()}, len(keys))
	}
}
