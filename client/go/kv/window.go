package kv

import "time"

const (
	windowMin        = 32 << 10
	callCostOverhead = 256
	quickStartMax    = 500 * time.Millisecond
)

// window bounds the calls that a server has not started yet (client/streams.md).
type window struct {
	size, limit int
	pending     int // the cost of those calls
}

// pendingCall is a call that has been sent, until the server reports its start.
type pendingCall struct {
	cost     int
	sentAt   time.Duration
	isReport bool // its message has asked for a report, so the delay says something about the link
}

func newWindow() window { return window{size: windowMin, limit: windowMin} }

func (w *window) hasRoom() bool     { return w.pending < w.size }
func (w *window) wantsReport() bool { return w.pending >= w.size/2 }

func (w *window) noteStarted(call pendingCall, now time.Duration) {
	w.pending -= call.cost
	if call.isReport && now-call.sentAt < quickStartMax {
		w.size += call.cost
	} else if call.isReport {
		w.size -= call.cost / 2
	}
	w.size = max(windowMin, min(w.size, w.limit))
}
