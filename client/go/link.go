package ringleader

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	connectionsMax = 32
	replyTimeout   = time.Second
	leaveTimeout   = 300 * time.Millisecond // the shortest lease term
	pauseMin       = 500 * time.Millisecond
	pauseMax       = 16 * time.Second
)

// link is a pool of connections to one agent, which all caches of the process share. It backs off while the agent
// fails.
type link struct {
	key          string
	launcher     *launcher
	users        int // guarded by linksMutex
	lifetime     context.Context
	end          context.CancelFunc
	turns        chan struct{}
	overdue      atomic.Int32 // open requests whose reads have stopped waiting
	isUnreported atomic.Bool  // No read has got the failure yet.

	mutex        sync.Mutex
	idle         []*connection
	board        *board
	pid          int // of an agent that has greeted and not failed since
	isConnecting bool
	failure      *reply
	pause        time.Duration
	pausedUntil  time.Time
}

var (
	linksMutex sync.Mutex
	links      = map[string]*link{}
)

// acquireLink gives each cluster its own link, because a named agent fails for all clusters but one.
func acquireLink(starter *launcher, cluster string) *link {
	key := cluster + "/" + starter.name
	linksMutex.Lock()
	defer linksMutex.Unlock()
	shared := links[key]
	if shared == nil {
		shared = &link{key: key, launcher: starter, turns: make(chan struct{}, connectionsMax), pause: pauseMin}
		shared.lifetime, shared.end = context.WithCancel(context.Background())
		links[key] = shared
	}
	shared.users++
	return shared
}

func (l *link) release() {
	linksMutex.Lock()
	l.users--
	isLast := l.users == 0
	if isLast {
		delete(links, l.key)
	}
	linksMutex.Unlock()
	if !isLast {
		return
	}
	l.end()
	l.mutex.Lock()
	known := l.board
	l.disconnect()
	l.mutex.Unlock()
	if known != nil {
		l.leave(known)
	}
}

// leave lets the agent release its leases, because the end of this process may kill it.
func (l *link) leave(known *board) {
	ctx, stop := context.WithTimeout(context.Background(), leaveTimeout)
	defer stop()
	if last, err := dial(ctx, l.launcher.name, known, leaveTimeout); err == nil {
		_, _ = last.ask(ctx, []byte("Leave\n\n\n\n\n"))
		last.close()
	}
}

func (l *link) agentPID() int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.pid
}

// ask returns the agent's reply, unless the patience or the context ends first. The request then stays open, and
// other reads avoid the agent until it has answered or failed. During a backoff, ask returns the same failed reply.
func (l *link) ask(ctx context.Context, request []byte, patience time.Duration) *reply {
	if len(request) > requestBytesMax {
		return declined("too_large")
	}
	if l.overdue.Load() > 0 {
		return declined("agent_slow")
	}
	waiting, stop := context.WithTimeout(ctx, patience)
	defer stop()
	select {
	case l.turns <- struct{}{}:
		replies := make(chan *reply, 1)
		go func() { replies <- l.exchange(request); <-l.turns }()
		select {
		case answer := <-replies:
			if answer.kind == kindFailed {
				l.isUnreported.Store(false)
			}
			return answer
		case <-waiting.Done():
			l.overdue.Add(1)
			go func() { <-replies; l.overdue.Add(-1) }()
		}
	case <-waiting.Done():
	}
	if ctx.Err() != nil {
		return declined("canceled")
	}
	return declined("agent_slow")
}

func (l *link) exchange(request []byte) *reply {
	used, known, answer := l.take()
	if answer != nil {
		return answer
	}
	var err error
	if used == nil {
		used, err = dial(l.lifetime, l.launcher.name, known, replyTimeout)
	}
	if err == nil {
		// After an error, the connection is closed, so no other request receives its reply.
		if answer, err = used.ask(l.lifetime, request); err != nil {
			used.close()
		}
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err != nil {
		l.disconnect()
		return l.backOff(err.Error())
	}
	l.add(used)
	if answer.kind == kindFailed {
		return l.backOff(string(answer.body))
	}
	l.pause = pauseMin
	return answer
}

// take returns an idle connection, or the board for a new one, or a reply if the agent cannot be asked.
func (l *link) take() (*connection, *board, *reply) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.isUnreported.Load() || time.Now().Before(l.pausedUntil) {
		return nil, nil, l.failure
	}
	if last := len(l.idle) - 1; last >= 0 {
		taken := l.idle[last]
		l.idle = l.idle[:last]
		return taken, nil, nil
	}
	if l.pid != 0 {
		return nil, l.board, nil
	}
	l.connect()
	return nil, nil, declined("starting")
}

// prepare starts the agent before the first read needs it.
func (l *link) prepare() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.pid == 0 && time.Now().After(l.pausedUntil) {
		l.connect()
	}
}

// The methods below need the mutex.

// connect makes the first connection in the background, so that no read waits for the start.
func (l *link) connect() {
	if l.isConnecting || l.lifetime.Err() != nil {
		return
	}
	l.isConnecting = true
	go func(known *board) {
		first, err := l.launcher.connect(l.lifetime, known)
		l.mutex.Lock()
		defer l.mutex.Unlock()
		if l.isConnecting = false; err == nil {
			l.add(first)
		} else {
			l.backOff(err.Error())
		}
	}(l.board)
}

func (l *link) add(usable *connection) {
	l.idle, l.board, l.pid = append(l.idle, usable), usable.board, usable.pid
	if l.lifetime.Err() != nil {
		l.disconnect()
	}
}

func (l *link) disconnect() {
	for _, each := range l.idle {
		each.close()
	}
	l.idle, l.pid = nil, 0
}

func (l *link) backOff(cause string) *reply {
	if l.lifetime.Err() != nil { // Closing the last cache has caused the error.
		return declined("canceled")
	}
	if now := time.Now(); !now.Before(l.pausedUntil) {
		l.isUnreported.Store(true)
		l.failure = &reply{kind: kindFailed, reason: "agent_failed", body: []byte(cause)}
		l.pausedUntil, l.pause = now.Add(l.pause), min(2*l.pause, pauseMax)
	}
	return l.failure
}
