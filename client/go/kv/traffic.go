package kv

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	silenceMax             = 5 * time.Second
	slowMessageMax         = time.Minute
	slowLinkBytesPerSecond = 16_000
)

var errSilent = status.Error(codes.DeadlineExceeded, "the server has not answered in time")

// traffic shows whether bytes arrive on a channel, because gRPC reports only whole messages.
type traffic struct {
	bytes   atomic.Int64
	heardAt atomic.Int64 // since processBegan
}

var processBegan = time.Now()

func sinceStart() time.Duration { return time.Since(processBegan) }

type countedConnection struct {
	net.Conn
	traffic *traffic
}

func (c countedConnection) Read(buffer []byte) (int, error) {
	count, err := c.Conn.Read(buffer)
	c.traffic.bytes.Add(int64(count))
	c.traffic.heardAt.Store(int64(sinceStart()))
	return count, err
}

// dialer tries the addresses of a name from number `turn` on, so that the next channel leaves an unresponsive one.
func dialer(turn int, counted *traffic) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (connection net.Conn, err error) {
		host, port, _ := net.SplitHostPort(address)
		places := []string{host}
		if host != "" {
			places, err = net.DefaultResolver.LookupHost(ctx, host)
		}
		for index := range places {
			place := net.JoinHostPort(places[(turn+index)%len(places)], port)
			if connection, err = new(net.Dialer).DialContext(ctx, "tcp", place); err == nil {
				return countedConnection{connection, counted}, nil
			}
		}
		return nil, err
	}
}

// cancelWhenSilent cancels after `first`, unless `grace` then returns more time. The result stops it.
func cancelWhenSilent(cancel context.CancelCauseFunc, first time.Duration, grace func() time.Duration) func() {
	var isStopped atomic.Bool
	var check func()
	check = func() {
		if isStopped.Load() {
			return
		}
		if more := grace(); more > 0 {
			time.AfterFunc(more, check)
		} else {
			cancel(errSilent)
		}
	}
	timer := time.AfterFunc(first, check)
	return func() {
		isStopped.Store(true)
		timer.Stop()
	}
}

// afterSilence limits the wait for the next message of a stream. A large one may be on its way while the channel is busy.
func (t *traffic) afterSilence(cancel context.CancelCauseFunc) func() {
	began, before := time.Now(), t.bytes.Load()
	return cancelWhenSilent(cancel, silenceMax, func() time.Duration {
		arrived := t.bytes.Load() - before
		if before += arrived; arrived < slowLinkBytesPerSecond || time.Since(began) > slowMessageMax {
			return 0
		}
		return silenceMax
	})
}

// callAlone makes a unary call on a stream of its own.
// After the headers of its response, it lasts while any bytes arrive on the channel.
func (c *channel) callAlone(ctx context.Context, method string, request, response proto.Message, terms terms) error {
	ctx, stop := context.WithTimeout(ctx, terms.limit)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var hasHeaders atomic.Bool
	if terms.silence != 0 {
		defer cancelWhenSilent(cancel, terms.silence+terms.uploadTime(proto.Size(request)), func() time.Duration {
			if !hasHeaders.Load() {
				return 0
			}
			return time.Duration(c.traffic.heardAt.Load()) + terms.silence - sinceStart()
		})()
	}
	opened, err := c.NewStream(ctx, &grpc.StreamDesc{}, method)
	if err == nil {
		err = opened.SendMsg(request)
	}
	if err == nil {
		_, _ = opened.Header() // RecvMsg reports its error.
		hasHeaders.Store(true)
		err = opened.RecvMsg(response)
	}
	if err != nil && context.Cause(ctx) == errSilent {
		return errSilent
	}
	return err
}
