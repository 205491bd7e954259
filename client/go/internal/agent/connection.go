// Package agent is the application's side of the agent that holds its leases (docs/internals/sdk-cache-protocol.md).
// The SDK cache and the cache of buckets share it.
package agent

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"time"
)

// The kinds of replies.
const (
	KindAnswer = iota
	KindNeedsVerdict
	KindDeclined
	KindFailed
)

const (
	RequestBytesMax = 1 << 20
	replyBytesMax   = 64 << 20
)

var errNoAgent = errors.New("the agent has ended")

// Reply is the agent's answer to one request, or the reason why there is none.
type Reply struct {
	Kind           uint32
	Reason, Advice string // why there is no ticket
	Ticket, Body   []byte
	board          *board
	Scope          uint64
	ScopeMs        uint32
}

func declined(reason string) *Reply {
	return &Reply{Kind: KindDeclined, Reason: reason}
}

// connection is one socket to the agent. One request uses it at a time, and none may use it after an error.
type connection struct {
	socket *net.UnixConn
	board  *board
	pid    int
	lastID uint32
}

func (c *connection) close() {
	_ = c.socket.Close()
}

// within runs socket calls, and interrupts them after the timeout or at the end of the context.
func (c *connection) within(ctx context.Context, timeout time.Duration, calls func() error) error {
	_ = c.socket.SetDeadline(time.Now().Add(timeout))
	stop := context.AfterFunc(ctx, c.close)
	err := calls()
	var failed *net.OpError
	switch {
	case !stop():
		return ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errors.New("the agent does not answer; check whether it is stopped")
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &failed):
		return errNoAgent
	}
	return err
}

func (c *connection) ask(ctx context.Context, request []byte) (*Reply, error) {
	order, answer := binary.LittleEndian, &Reply{board: c.board}
	c.lastID++
	frame := order.AppendUint32(order.AppendUint32(make([]byte, 0, 8+len(request)), c.lastID), uint32(len(request)))
	return answer, c.within(ctx, ReplyTimeout, func() error {
		if _, err := c.socket.Write(append(frame, request...)); err != nil {
			return err
		}
		var head [32]byte
		if _, err := io.ReadFull(c.socket, head[:]); err != nil {
			return err
		}
		note := int64(order.Uint32(head[8:]))
		body := note + int64(order.Uint32(head[16:]))
		end := body + int64(order.Uint32(head[12:]))
		if order.Uint32(head[:]) != c.lastID || end > replyBytesMax {
			return errors.New("the agent's reply belongs to another request")
		}
		rest := make([]byte, end)
		_, err := io.ReadFull(c.socket, rest)
		answer.Kind, answer.ScopeMs = order.Uint32(head[4:]), order.Uint32(head[20:])
		answer.Scope, answer.Ticket, answer.Body = order.Uint64(head[24:]), rest[:note], rest[body:]
		answer.Reason, answer.Advice, _ = strings.Cut(string(rest[note:body]), "\n")
		return err
	})
}
