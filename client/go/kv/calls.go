package kv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

const (
	attemptMax      = 3 * time.Second
	requestBytesMax = 5 << 20
)

func newCall() *kvpb.Call {
	return &kvpb.Call{Id: rand.Text()}
}

// ended returns the error of a context that has ended, with its cause.
func ended(ctx context.Context) error {
	if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
		return fmt.Errorf("%w: %w", ctx.Err(), cause)
	}
	return ctx.Err()
}

// sleep returns false if the context has ended.
func sleep(ctx context.Context, span time.Duration) bool {
	if span > 0 {
		select {
		case <-time.After(span):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// attempt runs `send` at one server. `limit` is 0 for a stream.
func (c *Client) attempt(ctx context.Context, request proto.Message, limit time.Duration,
	send func(*channel, headers) error) error {
	if size := proto.Size(request); size > requestBytesMax {
		return failure(ErrInvalid, "a request has up to 5 MiB, and this one has %d bytes", size)
	}
	sent, err := c.servers.security.authenticate(ctx, limit)
	if err != nil {
		return err
	}
	channel, err := c.servers.take()
	if err != nil {
		return err
	}
	defer c.servers.giveBack(channel)
	if err = send(channel, sent); err == nil {
		return nil
	}
	code, err := status.Code(err), errorOf(channel.address, err)
	// A program whose deadlines are shorter than an attempt must also leave a paused server.
	if errors.Is(err, ErrUnavailable) && ctx.Err() != context.Canceled {
		c.servers.avoid(channel, code == codes.ResourceExhausted || code == codes.Aborted)
	}
	return err
}

// send makes one attempt of a call.
func (c *Client) send(ctx context.Context, method string, request, response proto.Message, silence, limit time.Duration) error {
	_, err := c.sendOn(ctx, method, request, response, terms{silence: silence, limit: limit})
	return err
}

func (c *Client) sendOn(ctx context.Context, method string, request, response proto.Message, terms terms) (outcome report, err error) {
	terms.limit = max(terms.limit, 1)
	err = c.attempt(ctx, request, terms.limit, func(channel *channel, sent headers) error {
		return c.cache.marked(sent, func(sent headers) (err error) {
			outcome, err = channel.call(ctx, method, request, response, sent, terms)
			return err
		})
	})
	return outcome, err
}

// call repeats a request until it has a definite answer. A request with a Call is a write.
func (c *Client) call(ctx context.Context, method string, request, response proto.Message) error {
	if c.life.Err() != nil {
		return ErrClosed
	}
	return c.callWithin(ctx, method, request, response, c.timeout, attemptMax)
}

func (c *Client) callWithin(ctx context.Context, method string, request, response proto.Message,
	timeout, attemptTimeout time.Duration) error {
	if ctx.Err() != nil {
		return ended(ctx)
	}
	var write *kvpb.Call
	if numbered, ok := request.(interface{ GetCall() *kvpb.Call }); ok {
		write = numbered.GetCall()
	}
	deadline, left := time.Now().Add(timeout), timeout
	sent := 0 // attempts
	waitMax := time.Duration(math.MaxInt64)
	for number := 1; ; number++ {
		if write != nil {
			write.Attempt = uint32(number)
		}
		outcome, err := c.sendOn(ctx, method, request, response, terms{attemptTimeout, left, waitMax})
		if err == nil || errors.Is(err, ErrConditionFailed) || errors.Is(err, ErrInvalid) && !errors.Is(err, errProxyLimit) {
			return err
		}
		wasSent := sent > 0
		if !outcome.isUnsent {
			sent++
		}
		deadline, waitMax = deadline.Add(outcome.excused), waitMax-outcome.excused
		if write != nil && !wasSent && sent > 0 {
			// No later attempt may be sent after the cluster has forgotten the id.
			waitMax = timeoutMax - timeout
		}
		if errors.Is(err, ErrUnavailable) {
			sleep(ctx, min(c.servers.pause(number), time.Until(deadline)))
			if left = time.Until(deadline); left > 0 && ctx.Err() == nil {
				continue
			}
			err = timedOut(err)
		}
		// A refusal says nothing about the earlier attempts, and an unexpected status nothing about this one.
		if write != nil && (wasSent || sent > 0 && (errors.Is(err, ErrUnavailable) || errors.Is(err, errUnexpected))) {
			err = unknownOutcome(err)
		}
		return withEnd(ctx, err)
	}
}

// withEnd adds the error of the context, if that has ended.
func withEnd(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	return fmt.Errorf("%w: %w", ended(ctx), err)
}

// stream yields the messages of one attempt, and then its error. That is ErrUnavailable after a silence.
func stream[Response any](ctx context.Context, c *Client, method string, request proto.Message) iter.Seq2[*Response, error] {
	return func(yield func(*Response, error) bool) {
		err := c.attempt(ctx, request, 0, func(channel *channel, sent headers) error {
			ctx, cancel := context.WithCancelCause(ctx)
			defer cancel(nil)
			stopTimer := channel.traffic.afterSilence(cancel)
			defer func() { stopTimer() }()
			receive, err := channel.open(ctx, method, request, sent)
			for err == nil {
				message := new(Response)
				if err = receive(message); err == nil {
					stopTimer()
					if !yield(message, nil) {
						return nil
					}
					stopTimer = channel.traffic.afterSilence(cancel)
				}
			}
			if context.Cause(ctx) == errSilent {
				return errSilent
			}
			return errorOfStream(err)
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

// errorOfStream returns the error of a caller that has expected a further message.
func errorOfStream(err error) error {
	if err == io.EOF {
		return errStreamEnded
	}
	return err
}
