package agent

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
	"weak"
)

// These equal the constants of client/board/format.h.
const (
	deadlinesOffset   = 32
	deadlineCount     = 16382
	generationsOffset = 256 << 10
	slotsMin          = 8192
	slotsMax          = 1 << 26
	hitsMax           = 16
	hitCounters       = 16
	counterBytes      = 64
	hitSamples        = 28
	slotSamples       = 16
	sleepMinNs        = 50e6
	sleepUncountedNs  = 1e9
	wallJumpMinNs     = 50e6
	clockOffsetsBytes = 128
)

const (
	clockMonotonicRaw = 4
	clockBoottime     = 7
)

// board is the agent's shared memory. The garbage collector unmaps it, so that no check can outlive the mapping.
type board struct {
	memory, hits []byte
	id           uint64
}

var (
	boardMutex  sync.Mutex
	latestBoard weak.Pointer[board] // Concurrent connections to a new agent must get the same board.
)

func mapBoard(descriptor int) (*board, error) {
	var file syscall.Stat_t
	if err := syscall.Fstat(descriptor, &file); err != nil || file.Size < generationsOffset {
		return nil, errors.New("the agent's board is incomplete")
	}
	memory, err := syscall.Mmap(descriptor, 0, int(file.Size), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("cannot map the agent's board: %w", err)
	}
	mapped := &board{memory: memory, id: binary.LittleEndian.Uint64(memory[8:])}
	runtime.AddCleanup(mapped, func(unused []byte) { _ = syscall.Munmap(unused) }, memory)
	slots := binary.LittleEndian.Uint64(memory[24:])
	if string(memory[:8]) != "RLBOARD1" || slots < slotsMin || slots > slotsMax ||
		uint64(len(memory)) != generationsOffset+9*slots || !hasOwnClocks(memory, slots) {
		return nil, errors.New("the agent's board has another format, or its time namespace has other offsets")
	}
	mapped.hits = memory[generationsOffset+8*slots:]
	if err := syscall.Mprotect(mapped.hits, syscall.PROT_READ|syscall.PROT_WRITE); err != nil {
		return nil, fmt.Errorf("cannot map the agent's board: %w", err)
	}
	boardMutex.Lock()
	defer boardMutex.Unlock()
	if latest := latestBoard.Value(); latest != nil && latest.id == mapped.id {
		return latest, nil
	}
	latestBoard = weak.Make(mapped)
	return mapped, nil
}

// hasOwnClocks returns whether the agent's clocks show the same times as those of this process.
func hasOwnClocks(memory []byte, slots uint64) bool {
	var own, ofChildren syscall.Stat_t // Without these files, the inodes are 0.
	_ = syscall.Stat("/proc/self/ns/time", &own)
	_ = syscall.Stat("/proc/self/ns/time_for_children", &ofChildren)
	offsets, _ := os.ReadFile("/proc/self/timens_offsets") // It describes the namespace of the children.
	published := memory[generationsOffset+8*(slots-hitCounters*counterBytes):]
	return binary.LittleEndian.Uint64(memory[16:]) == own.Ino ||
		own.Ino == ofChildren.Ino && len(offsets) > 0 && bytes.HasPrefix(published, append(offsets, 0))
}

func (b *board) load(offset uint32) int64 {
	return atomic.LoadInt64((*int64)(unsafe.Pointer(&b.memory[offset])))
}

// wallOffsetAt returns the place of Board::wall_offset_ns, which Board::samples_slots follows.
func (b *board) wallOffsetAt() uint32 {
	return uint32(generationsOffset + 8*(len(b.hits)-hitCounters*counterBytes) + clockOffsetsBytes)
}

// check returns the boot time and whether the ticket holds. It reads the clocks once, after all claims, and compares
// them with the strictest deadlines.
func (b *board) check(ticket []byte) (nowNs int64, holds bool) {
	defer runtime.KeepAlive(b)
	order := binary.LittleEndian
	if len(ticket) <= 16 || len(ticket)%16 != 0 || order.Uint64(ticket) != b.id {
		return 0, false
	}
	// The agent ends all tickets before it publishes another offset, so the offset is loaded first.
	wallOffset := b.load(b.wallOffsetAt())
	var rawEnd, bootEnd, lead int64 = math.MaxInt64, math.MaxInt64, math.MinInt64
	for claim := ticket[16:]; len(claim) > 0; claim = claim[16:] {
		slot, deadline := order.Uint32(claim), order.Uint32(claim[4:])
		if slot >= uint32(len(b.hits)) || deadline >= deadlineCount {
			return 0, false
		}
		boot := b.load(deadlinesOffset + 16*deadline + 8)
		raw := b.load(deadlinesOffset + 16*deadline)
		if uint64(b.load(generationsOffset+8*slot)) != order.Uint64(claim[8:]) {
			return 0, false
		}
		rawEnd, bootEnd, lead = min(rawEnd, raw), min(bootEnd, boot), max(lead, raw-boot)
	}
	rawNow, nowNs, wallNow := holderClocks()
	if lead-(rawNow-nowNs) > sleepMinNs {
		bootEnd -= sleepUncountedNs
	}
	if rawNow >= rawEnd || nowNs >= bootEnd || nowNs >= int64(order.Uint64(ticket[8:])) {
		return 0, false
	}
	if jump := wallNow - nowNs - wallOffset; wallOffset != 0 && max(jump, -jump) > wallJumpMinNs {
		return 0, false
	}
	b.countHits(ticket[16:])
	return nowNs, true
}

func (b *board) countHits(claims []byte) {
	entrySlots, entries := len(b.hits)-hitCounters*counterBytes, uint64(0)
	for rest := claims; len(rest) > 0; rest = rest[16:] {
		slot := int(binary.LittleEndian.Uint32(rest))
		if slot >= entrySlots {
			continue
		}
		entries++
		if b.hits[slot] < hitsMax {
			b.hits[slot]++
		}
	}
	counterAt := entrySlots + counterBytes*rand.IntN(hitCounters)
	counter := b.hits[counterAt:]
	seen := atomic.AddUint64((*uint64)(unsafe.Pointer(&counter[0])), entries) - entries
	// The agent derives the hits of each table and key from a uniform sample of the claims.
	for ; len(claims) > 0; claims = claims[16:] {
		if int(binary.LittleEndian.Uint32(claims)) >= entrySlots {
			continue
		}
		place := seen
		if seen++; place >= hitSamples {
			place = rand.Uint64N(seen)
		}
		if place < hitSamples {
			binary.LittleEndian.PutUint16(counter[8+2*place:], uint16(binary.LittleEndian.Uint32(claims[4:])+1))
		}
		if place < slotSamples && b.load(b.wallOffsetAt()+8) != 0 {
			samples := b.hits[counterAt-hitCounters*counterBytes:]
			binary.LittleEndian.PutUint32(samples[4*place:], binary.LittleEndian.Uint32(claims)+1)
		}
	}
}

// clockReading is a reading of the two clocks that need a system call, just after one of the runtime's clocks.
type clockReading struct {
	at            time.Time
	rawNs, bootNs int64
}

var latestReading atomic.Pointer[clockReading]

// holderClocks returns the raw time, the boot time and the time of day. The first two may be slightly ahead, which only
// ends a lease early. Within a millisecond of a reading, it derives them from the runtime's clocks, which are much
// cheaper. The time of day then shows a sleep of the machine.
func holderClocks() (rawNs, bootNs, wallNs int64) {
	now, last := time.Now(), latestReading.Load()
	wallNs = now.UnixNano()
	if last != nil {
		steady, wall := int64(now.Sub(last.at)), wallNs-last.at.UnixNano()
		if most := max(steady, wall); min(steady, wall) >= 0 && most < int64(time.Millisecond) {
			return last.rawNs + 2*most, last.bootNs + 2*most, wallNs // A slewed clock may be slow.
		}
	}
	last = &clockReading{now, clockNs(clockMonotonicRaw), BootNs()}
	latestReading.Store(last)
	return last.rawNs, last.bootNs, wallNs
}

// BootNs returns the time of a clock that also runs while the machine sleeps.
func BootNs() int64 {
	return clockNs(clockBoottime)
}

// clockNs makes a system call, because the runtime's own clock stops while the machine sleeps.
func clockNs(clock uintptr) int64 {
	var now syscall.Timespec
	if _, _, err := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clock, uintptr(unsafe.Pointer(&now)), 0); err != 0 {
		return math.MaxInt64 / 2
	}
	return now.Nano()
}
