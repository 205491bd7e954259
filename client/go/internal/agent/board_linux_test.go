package agent

import (
	"encoding/binary"
	"testing"
	"time"
)

// Protects the rule that each clock ends a hit, and that a sleep of the machine ends it a second earlier.
func TestATicketHoldsOnlyWhileAllItsDeadlinesDo(t *testing.T) {
	const long, short, past = time.Hour, 900 * time.Millisecond, -time.Millisecond
	for name, each := range map[string]struct {
		raw, boot, expiry, jump time.Duration
		generation              uint64
		holds                   bool
	}{
		"valid":                {long, long, long, 0, 0, true},
		"valid after a sleep":  {2 * long, long, long, 0, 0, true},
		"time of day":          {long, long, long, 4 * time.Second, 0, false},
		"invalidated":          {long, long, long, 0, 1, false},
		"raw clock":            {past, long, long, 0, 0, false},
		"boot clock":           {long, past, long, 0, 0, false},
		"ticket":               {long, long, past, 0, 0, false},
		"second after a sleep": {long, short, long, 0, 0, false},
	} {
		order := binary.LittleEndian
		shared := &board{memory: make([]byte, generationsOffset+8*slotsMin), hits: make([]byte, slotsMin)}
		ticket := order.AppendUint64(make([]byte, 8), uint64(BootNs()+int64(each.expiry)))
		// The first claim is valid, so that it cannot hide the second.
		for place, left := range [][2]time.Duration{{long, long}, {each.raw, each.boot}} {
			order.PutUint64(shared.memory[deadlinesOffset+16*place:], uint64(clockNs(clockMonotonicRaw)+int64(left[0])))
			order.PutUint64(shared.memory[deadlinesOffset+16*place+8:], uint64(BootNs()+int64(left[1])))
			ticket = order.AppendUint64(order.AppendUint32(order.AppendUint32(ticket, uint32(place)), uint32(place)), 0)
		}
		order.PutUint64(shared.memory[generationsOffset+8:], each.generation)
		order.PutUint64(shared.memory[generationsOffset+8*(slotsMin-hitCounters*counterBytes)+clockOffsetsBytes:],
			uint64(time.Now().Add(-each.jump).UnixNano()-BootNs()))
		if _, holds := shared.check(ticket); holds != each.holds || (shared.hits[1] == 1) != holds {
			t.Errorf("%s: holds is %v with %d hits", name, holds, shared.hits[1])
		}
		var total uint64
		for counter := range hitCounters {
			total += order.Uint64(shared.hits[slotsMin-counterBytes*(counter+1):])
		}
		if (total == 2) != each.holds {
			t.Errorf("%s: the counters have %d hits", name, total)
		}
	}
}

// Protects the slots of an earlier agent, whose hit counts lie where a later one takes the samples of slots.
func TestAHitSamplesItsSlotOnlyIfTheAgentAsks(t *testing.T) {
	const slot, reserved = 77, hitCounters * counterBytes
	order := binary.LittleEndian
	for asks := range uint64(2) {
		shared := &board{memory: make([]byte, generationsOffset+8*slotsMin), hits: make([]byte, slotsMin)}
		order.PutUint64(shared.memory[generationsOffset+8*(slotsMin-reserved)+clockOffsetsBytes+8:], asks)
		shared.countHits(append(order.AppendUint32(nil, slot), make([]byte, 12)...))
		for counter := slotsMin - reserved; counter < slotsMin; counter += counterBytes {
			got, want := order.Uint32(shared.hits[counter-reserved:]), order.Uint64(shared.hits[counter:])*asks*(slot+1)
			if uint64(got) != want {
				t.Errorf("the sample is %d, and not %d", got, want)
			}
		}
	}
}
