package agent

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	connectionsMax = 32
	ReplyTimeout   = time.Second
	leaveTimeout   = 300 * time.Millisecond // the shortest lease term
	pauseMin       = 500 * time.Millisecond
	pauseMax       = 16 * time.Second
)

// Link is a pool of connections to one agent, which all caches of the process share. It backs off while the agent
// fails.
type Link struct {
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
	failure      *Reply
	pause        time.Duration
	pausedUntil  time.Time
}

var (
	linksMutex sync.Mutex
	links      = map[string]*Link{}
)

// AcquireLink gives each cluster its own link, because a named agent fails for all clusters but one.
func AcquireLink(settings Settings, label string) *Link {
	starter := newLauncher(settings, label)
	cluster, _, _ := strings.Cut(label, "/")
	key := cluster + "/" + starter.name
	linksMutex.Lock()
	defer linksMutex.Unlock()
	shared := links[key]
	if shared == nil {
		shared = &Link{key: key, launcher: starter, turns: make(chan struct{}, connectionsMax), pause: pauseMin}
		shared.lifetime, shared.end = context.WithCancel(context.Background())
		links[key] = shared
	}
	shared.users++
	return shared
}

// Release ends one use. The last one takes up to 0.3 s.
func (l *Link) Release() {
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
func (l *Link) leave(known *board) {
	ctx, stop := context.WithTimeout(context.Background(), leaveTimeout)
	defer stop()
	if last, err := dial(ctx, l.launcher.name, known, leaveTimeout); err == nil {
		_, _ = last.ask(ctx, []byte("Leave\n\n\n\n\n"))
		last.close()
	}
}

func (l *Link) agentPID() int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.pid
}

// ask returns the agent's reply, unless the patience or the context ends first. The request then stays open, and
// other reads avoid the agent until it has answered or failed. During a backoff, ask returns the same failed reply.
func (l *Link) ask(ctx context.Context, request []byte, patience time.Duration) *Reply {
	if len(request) > RequestBytesMax {
		return declined("too_large")
	}
	if l.overdue.Load() > 0 {
		return declined("agent_slow")
	}
	waiting, stop := context.WithTimeout(ctx, patience)
	defer stop()
	select {
	case l.turns <- struct{}{}:
		replies := make(chan *Reply, 1)
		go func() { replies <- l.exchange(request); <-l.turns }()
		select {
		case answer := <-replies:
			if answer.Kind == KindFailed {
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

func (l *Link) exchange(request []byte) *Reply {
	used, known, answer := l.take()
	if answer != nil {
		return answer
	}
	var err error
	if used == nil {
		used, err = dial(l.lifetime, l.launcher.name, known, ReplyTimeout)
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
	if answer.Kind == KindFailed {
		return l.backOff(string(answer.Body))
	}
	l.pause = pauseMin
	return answer
}

// take returns an idle connection, or the board for a new one, or a reply if the agent cannot be asked.
func (l *Link) take() (*connection, *board, *Reply) {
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

// Prepare starts the agent before the first read needs it.
func (l *Link) Prepare() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.pid == 0 && time.Now().After(l.pausedUntil) {
		l.connect()
	}
}

// The methods below need the mutex.

// connect makes the first connection in the background, so that no read waits for the start.
func (l *Link) connect() {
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

func (l *Link) add(usable *connection) {
	l.idle, l.board, l.pid = append(l.idle, usable), usable.board, usable.pid
	if l.lifetime.Err() != nil {
		l.disconnect()
	}
}

func (l *Link) disconnect() {
	for _, each := range l.idle {
		each.close()
	}
	l.idle, l.pid = nil, 0
}

func (l *Link) backOff(cause string) *Reply {
	if l.lifetime.Err() != nil { // Closing the last cache has caused the error.
		return declined("canceled")
	}
	if now := time.Now(); !now.Before(l.pausedUntil) {
		l.isUnreported.Store(true)
		l.failure = &Reply{Kind: KindFailed, Reason: "agent_failed", Body: []byte(cause)}
		l.pausedUntil, l.pause = now.Add(l.pause), min(2*l.pause, pauseMax)
	}
	return l.failure
}
