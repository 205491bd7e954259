package kv

import (
	"context"
	"errors"
	"time"
)

// claim is the life of a lock or a kept key. One goroutine renews it and gives it up, so its calls never overlap.
type claim struct {
	client  *Client
	subject string
	term    time.Duration

	held    context.Context // ends at the loss, at the release, or with the client
	end     context.CancelCauseFunc
	work    context.Context // also ends with the caller's context
	endWork context.CancelCauseFunc
	done    chan struct{} // closed after the last call
	outcome error         // of giving it up; set before that
}

// begin must be followed by finish, for which Close waits.
func (c *claim) begin(ctx context.Context, client *Client, subject string, term time.Duration) error {
	if term < 3*time.Second || term > time.Hour {
		return failure(ErrInvalid, "the term must be from 3 seconds to an hour, not %v", term)
	}
	client.mutex.Lock()
	defer client.mutex.Unlock()
	if client.life.Err() != nil {
		return ErrClosed
	}
	client.claims.Add(1)
	c.client, c.subject, c.term, c.done = client, subject, term, make(chan struct{})
	c.held, c.end = context.WithCancelCause(client.life)
	c.work, c.endWork = client.untilClose(ctx)
	return nil
}

// stop ends the program's context first, so that has ended before another client can take over.
func (c *claim) stop(cause error) {
	c.endWork(cause)
	c.end(cause)
}

func (c *claim) lose(cause error) {
	c.stop(failure(ErrLost, "%s: %v", c.subject, cause))
}

func (c *claim) finish(giveUp func() error) {
	c.stop(context.Cause(c.held))
	c.outcome = giveUp()
	close(c.done)
	c.client.claims.Done()
}

// attemptTimeout lets a renewal try at least three servers in the two thirds of the term that remain for it.
func (c *claim) attemptTimeout() time.Duration {
	return min(attemptMax, c.term/5)
}

// Context returns a context that ends at the loss, at the release, or with the context of the call that has returned
// this value. After a loss, its context.Cause is ErrLost. The renewals continue until the loss or the release.
func (c *claim) Context() context.Context {
	return c.work
}

func (c *claim) release() error {
	c.stop(nil)
	if cause := context.Cause(c.held); errors.Is(cause, ErrLost) {
		return cause
	}
	if err := c.client.await(c.done); err != nil {
		return err
	}
	if errors.Is(c.outcome, ErrConditionFailed) {
		return failure(ErrLost, "%s: %v", c.subject, c.outcome)
	}
	return c.outcome
}
