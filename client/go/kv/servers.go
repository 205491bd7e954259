package kv

import (
	"math/rand/v2"
	"sync"
	"time"
)

// A younger channel may still be in its handshake, which a slow server would never finish if each failure ended it.
const replaceAfter = 2 * time.Second

// servers chooses the server of each attempt. All attempts go to one of them until one fails there.
type servers struct {
	addresses []string
	security  *security

	mutex    sync.Mutex // also guards channel.attempts
	channels []*channel // by address; a channel that is not here is retired
	turns    []int      // by address: how often its channel was replaced
	current  int
	isClosed bool
}

func newServers(addresses []string, security *security) *servers {
	return &servers{addresses: addresses, security: security, channels: make([]*channel, len(addresses)),
		turns: make([]int, len(addresses)), current: rand.IntN(len(addresses))}
}

// take returns the channel for an attempt, which must give it back.
func (s *servers) take() (*channel, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.isClosed {
		return nil, ErrClosed
	}
	if s.channels[s.current] == nil {
		opened, err := newChannel(s.current, s.addresses[s.current], s.turns[s.current], s.security)
		if err != nil {
			return nil, failure(ErrInvalid, "%s: %v", s.addresses[s.current], err)
		}
		s.channels[s.current] = opened
	}
	taken := s.channels[s.current]
	taken.attempts++
	return taken, nil
}

func (s *servers) giveBack(used *channel) {
	s.mutex.Lock()
	used.attempts--
	isOver := used.attempts == 0 && s.channels[used.index] != used
	s.mutex.Unlock()
	if isOver {
		_ = used.Close()
	}
}

// avoid directs the next attempt elsewhere. Attempts that fail together count once.
func (s *servers) avoid(failed *channel, isBusy bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.channels[s.current] != failed {
		return
	}
	// Behind a load balancer or a name with several addresses, only a new connection reaches another server.
	if !isBusy && time.Since(failed.openedAt) > replaceAfter {
		s.channels[s.current] = nil
		s.turns[s.current]++
	}
	s.current = (s.current + 1) % len(s.addresses)
}

// pause returns the backoff after that many failures in a row. The first round over the servers has none.
func (s *servers) pause(failures int) time.Duration {
	rounds := failures / len(s.addresses)
	if rounds == 0 {
		return 0
	}
	longest := min(10*time.Millisecond<<min(rounds, 6), 500*time.Millisecond)
	return longest/2 + rand.N(longest/2)
}

// close refuses new attempts, and lets those in flight finish.
func (s *servers) close() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.isClosed = true
	for _, open := range s.channels {
		if open != nil && open.attempts == 0 {
			_ = open.Close()
		}
	}
	clear(s.channels)
}
