package main

import (
	"iter"
	"sync"
	"time"
)

// watch takes one turn of a loop for each `next`.
type watch struct {
	pull    func() (any, error)
	mutex   sync.Mutex
	pending chan turn // of a `next` that has timed out
}

type turn struct {
	state any
	err   error
}

func pulled[State any](states iter.Seq2[State, error], plain func(State) any) *watch {
	next, _ := iter.Pull2(states)
	var last error
	return &watch{pull: func() (any, error) {
		state, err, isRunning := next()
		if isRunning {
			last = err
		}
		if last != nil {
			return nil, last
		}
		return plain(state), nil
	}}
}

// next waits without a limit if the timeout is 0.
func (w *watch) next(timeout time.Duration) (any, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.pending == nil {
		w.pending = make(chan turn, 1)
		go func(pending chan<- turn) {
			state, err := w.pull()
			pending <- turn{state, err}
		}(w.pending)
	}
	var expiry <-chan time.Time
	if timeout != 0 {
		expiry = time.After(timeout)
	}
	select {
	case taken := <-w.pending:
		w.pending = nil
		return taken.state, taken.err
	case <-expiry:
		return nil, errTimeout
	}
}
