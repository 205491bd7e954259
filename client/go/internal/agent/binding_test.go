package agent

import (
	"context"
	"testing"
	"time"
)

// Protects the rule that a read waits longer for the agent of a distant cluster, but leaves time for the endpoint.
func TestPatienceFollowsTheDistanceAndTheDeadline(t *testing.T) {
	var bound Binding
	for range timedResponsesMin {
		if got := bound.Patience(t.Context()); got != patienceMin {
			t.Errorf("after few responses, the patience is %v", got)
		}
		bound.NoteResponse(100 * time.Millisecond)
	}
	bound.NoteResponse(time.Minute)
	if got := bound.Patience(t.Context()); got != 300*time.Millisecond {
		t.Errorf("the patience is %v", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if got := bound.Patience(ctx); got > 10*time.Millisecond {
		t.Errorf("before a deadline, the patience is %v", got)
	}
}

// Protects the rule that a read reports no failure because its cache was closed during the agent's start.
func TestAReleasedLinkReportsNoFailure(t *testing.T) {
	agent := AcquireLink(Settings{Agent: "unused"}, "cluster")
	agent.mutex.Lock()
	agent.connect()
	agent.end()
	for agent.isConnecting {
		agent.mutex.Unlock()
		time.Sleep(time.Millisecond)
		agent.mutex.Lock()
	}
	agent.mutex.Unlock()
	agent.Release()
	if answer := agent.ask(t.Context(), nil, time.Minute); answer.Kind == KindFailed {
		t.Errorf("the read has failed: %s", answer.Body)
	}
}
