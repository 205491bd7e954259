package ringleader

import (
	"bytes"
	"container/list"
	"encoding/binary"
	"reflect"
	"sync"
	"sync/atomic"
	"unsafe"
)

const entryBytes = 400

// result is a kept response: either an output of the SDK or a body.
type result struct {
	output    reflect.Value
	counts    counts
	body      []byte
	size      int64
	bodyBytes int

	key    string
	board  *board
	ticket []byte
	isUsed atomic.Bool
	place  *list.Element
}

// obstacle returns why the result may not be served. Otherwise it has counted a hit on the board.
func (r *result) obstacle(granted *grant) string {
	now, holds := r.board.check(r.ticket)
	if !holds {
		return "invalidated"
	}
	if now >= granted.untilNs {
		return "credentials_changed"
	}
	if !granted.bound.holds(now) {
		return "starting"
	}
	if !r.isUsed.Load() {
		r.isUsed.Store(true)
	}
	return ""
}

// results evicts in the order of insertion, and gives a used result a second chance. A lookup takes no lock.
type results struct {
	byKey    sync.Map
	bytesMax int64

	mutex    sync.Mutex
	order    list.List
	size     int64
	board    *board
	isClosed bool
}

// find returns the result that has the buffer's key and may be served to the caller, and its grant. Otherwise it
// returns the reason.
func (r *results) find(key *keyBuffer, known *routes, caller grantKey) (*result, *grant, string) {
	granted := known.grants.get(caller)
	if granted == nil && known.grants.isEmpty() {
		return nil, nil, "first_read"
	} else if granted == nil {
		return nil, nil, "credentials_changed"
	}
	binary.LittleEndian.PutUint64(key.bytes, granted.scope)
	found, exists := r.byKey.Load(unsafe.String(&key.bytes[0], len(key.bytes)))
	if !exists {
		return nil, nil, "first_read"
	}
	kept := found.(*result)
	return kept, granted, kept.obstacle(granted)
}

// keep stores a result that was made of the reply. It returns false if the result is too large.
func (r *results) keep(key *keyBuffer, answer *reply, fresh *result) bool {
	if fresh.size += int64(entryBytes + len(key.bytes) + len(answer.ticket)); fresh.size > r.bytesMax/4 {
		return false
	}
	binary.LittleEndian.PutUint64(key.bytes, answer.scope)
	fresh.key, fresh.board, fresh.ticket = string(key.bytes), answer.board, bytes.Clone(answer.ticket)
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
		r.remove(replaced.(*result))
	}
	for chances := r.order.Len(); r.size+fresh.size > r.bytesMax; chances-- {
		if oldest := r.order.Front().Value.(*result); oldest.isUsed.Swap(false) && chances > 0 {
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

func (r *results) remove(old *result) {
	r.byKey.Delete(old.key)
	r.order.Remove(old.place)
	r.size -= old.size
}

func (r *results) reset(current *board) {
	r.byKey.Clear()
	r.order.Init()
	r.size, r.board = 0, current
}

func (r *results) close() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.reset(nil)
	r.isClosed = true
}

func (r *results) measure() (entries, size int64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return int64(r.order.Len()), r.size
}
