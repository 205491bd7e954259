package agent

import (
	"bytes"
	"container/list"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"unsafe"
)

const entryBytes = 400

// ScopeBytes is the room for the scope at the start of each key.
const ScopeBytes = 8

// Result is a kept response.
type Result[Value any] struct {
	Value Value

	size   int64
	key    string
	board  *board
	ticket []byte
	isUsed atomic.Bool
	place  *list.Element
}

// Grant lets a caller use the results of a scope until a time of the boot clock, while its binding holds.
type Grant struct {
	Scope   uint64
	UntilNs int64
	Bound   *Binding
}

// GrantOf returns the grant of a reply to a request of that time.
func GrantOf(answer *Reply, askedNs int64, bound *Binding) Grant {
	return Grant{answer.Scope, askedNs + int64(answer.ScopeMs)*1e6, bound}
}

// Results evicts in the order of insertion, and gives a used result a second chance. A lookup takes no lock.
type Results[Value any] struct {
	BytesMax int64
	byKey    sync.Map

	mutex    sync.Mutex
	order    list.List
	size     int64
	board    *board
	isClosed bool
}

// Find returns the result that may be served under the grant, and counts its hit on the board. Otherwise it returns
// the reason.
func (r *Results[Value]) Find(key []byte, granted *Grant) (*Result[Value], string) {
	binary.LittleEndian.PutUint64(key, granted.Scope)
	found, exists := r.byKey.Load(unsafe.String(&key[0], len(key)))
	if !exists {
		return nil, "first_read"
	}
	kept := found.(*Result[Value])
	switch now, holds := kept.board.check(kept.ticket); {
	case !holds:
		return nil, "invalidated"
	case now >= granted.UntilNs:
		return nil, "credentials_changed"
	case !granted.Bound.Holds(now):
		return nil, "starting"
	}
	if !kept.isUsed.Load() {
		kept.isUsed.Store(true)
	}
	return kept, ""
}

// Keep stores a value that was made of the reply. It returns false if the value is too large.
func (r *Results[Value]) Keep(key []byte, answer *Reply, value Value, size int64) bool {
	if size += int64(entryBytes + len(key) + len(answer.Ticket)); size > r.BytesMax/4 {
		return false
	}
	binary.LittleEndian.PutUint64(key, answer.Scope)
	fresh := &Result[Value]{Value: value, size: size, key: string(key), board: answer.board,
		ticket: bytes.Clone(answer.Ticket)}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.isClosed {
		return true
	}
	// The results of a former agent are invalid, and would keep its shared memory mapped.
	if r.board != fresh.board {
		r.reset(fresh.board)
	}
	if replaced, exists := r.byKey.Load(fresh.key); exists {
		r.remove(replaced.(*Result[Value]))
	}
	for chances := r.order.Len(); r.size+fresh.size > r.BytesMax; chances-- {
		if oldest := r.order.Front().Value.(*Result[Value]); oldest.isUsed.Swap(false) && chances > 0 {
			r.order.MoveToBack(oldest.place)
		} else {
			r.remove(oldest)
		}
	}
	fresh.place = r.order.PushBack(fresh)
	r.size += fresh.size
	r.byKey.Store(fresh.key, fresh)
	return true
}

func (r *Results[Value]) remove(old *Result[Value]) {
	r.byKey.Delete(old.key)
	r.order.Remove(old.place)
	r.size -= old.size
}

func (r *Results[Value]) reset(current *board) {
	r.byKey.Clear()
	r.order.Init()
	r.size, r.board = 0, current
}

// Close drops all results, and keeps no new ones.
func (r *Results[Value]) Close() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.reset(nil)
	r.isClosed = true
}

// Measure returns the number of results and their memory.
func (r *Results[Value]) Measure() (entries, size int64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return int64(r.order.Len()), r.size
}
