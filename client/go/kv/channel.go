package kv

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// HAProxy allows a connection 100 streams, and the unary calls need some of them.
const lastingStreamsMax = 64

// headers are the metadata of an attempt.
type headers struct{ keyID, secret, sessionToken, cluster string }

func (h headers) addTo(ctx context.Context) context.Context {
	var pairs []string
	for _, pair := range [][2]string{{"ringleader-access-key-id", h.keyID}, {"ringleader-secret-access-key", h.secret},
		{"ringleader-session-token", h.sessionToken}, {"ringleader-cluster", h.cluster}} {
		if pair[1] != "" {
			pairs = append(pairs, pair[:]...)
		}
	}
	return metadata.AppendToOutgoingContext(ctx, pairs...)
}

// terms limit an attempt. It ends when its server is unresponsive for `silence`, unless that is 0, and after `limit`.
type terms struct {
	silence, limit time.Duration
	// The limit does not run while the call waits in a queue that moves, up to this long.
	waitMax time.Duration
}

// uploadTime is the further time of a large request. It leaves half of the limit for a retry.
func (t terms) uploadTime(bytes int) time.Duration {
	return min(time.Duration(bytes)*time.Second/slowLinkBytesPerSecond, max(0, t.limit/2-t.silence))
}

// report is what a caller must know of an attempt, besides its result.
type report struct {
	isUnsent bool
	excused  time.Duration // see terms.waitMax
}

// receiver parses the next message of a stream into its argument.
type receiver func(message any) error

// channel is the way to one server. A retired channel gets no new attempts, and is closed after its last one.
type channel struct {
	*grpc.ClientConn
	index    int
	address  string
	openedAt time.Time
	attempts int // the mutex of servers guards it
	traffic  traffic
	dial     func() (*grpc.ClientConn, error)

	calls, watches *exchange
	aloneUntil     atomic.Int64 // since processBegan: the server has no stream of calls

	mutex       sync.Mutex
	connections []*connection // the first one is ClientConn
}

// connection carries lasting streams, such as feeds.
type connection struct {
	*grpc.ClientConn
	streams int
}

// newChannel connects to the address number `turn` of a host's name.
func newChannel(index int, address string, turn int, security *security) (c *channel, err error) {
	c = &channel{index: index, address: address, openedAt: time.Now()}
	c.calls, c.watches = newExchange(c), newExchange(c)
	c.dial = func() (*grpc.ClientConn, error) {
		return grpc.NewClient("passthrough:///"+address,
			grpc.WithTransportCredentials(security.transport()),
			// HTTPS_PROXY names the way out of a network, and not the way to a cluster inside it.
			grpc.WithNoProxy(),
			grpc.WithContextDialer(dialer(turn, &c.traffic)),
			grpc.WithDisableRetry(),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)),
			// With adaptive windows, gRPC sends a ping after nearly every response.
			grpc.WithStaticStreamWindowSize(4<<20), grpc.WithStaticConnWindowSize(16<<20),
			grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 20 * time.Second, Backoff: backoff.Config{
				BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 800 * time.Millisecond}}))
	}
	c.ClientConn, err = c.dial()
	c.connections = []*connection{{ClientConn: c.ClientConn}}
	return c, err
}

func (c *channel) mayShare(method string) bool {
	until := c.aloneUntil.Load()
	return sharedMethods[method] && (until == 0 || sinceStart() > time.Duration(until))
}

// call makes a unary call.
func (c *channel) call(ctx context.Context, method string, request, response proto.Message, sent headers, terms terms) (report, error) {
	if c.mayShare(method) {
		if outcome, err := c.calls.call(ctx, method, request, response, sent, terms); err != errGoAlone {
			return outcome, err
		}
	}
	return report{}, c.callAlone(sent.addTo(ctx), method, request, response, terms)
}

// open starts a call that streams its response, and lasts until the context ends.
func (c *channel) open(ctx context.Context, method string, request proto.Message, sent headers) (receiver, error) {
	if !c.mayShare(method) {
		return c.openAlone(sent.addTo(ctx), method, request)
	}
	receive, err := c.watches.watch(ctx, method, request, sent)
	return func(message any) error {
		err := receive(message)
		if err != errGoAlone {
			return err
		}
		if receive, err = c.openAlone(sent.addTo(ctx), method, request); err != nil {
			return err
		}
		return receive(message)
	}, err
}

func (c *channel) openAlone(ctx context.Context, method string, request proto.Message) (receiver, error) {
	taken, err := c.takeConnection()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.giveBack(taken) })
	opened, err := taken.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err != nil {
		return nil, err
	}
	// After io.EOF, RecvMsg returns the status.
	if err = opened.SendMsg(request); err == nil || err == io.EOF {
		err = opened.CloseSend()
	}
	return opened.RecvMsg, err
}

// takeConnection opens another one if all are full, because gRPC would wait for a proxy's limit in silence.
func (c *channel) takeConnection() (*connection, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	place := slices.IndexFunc(c.connections, func(each *connection) bool { return each.streams < lastingStreamsMax })
	if place < 0 {
		opened, err := c.dial()
		if err != nil {
			return nil, err
		}
		place, c.connections = len(c.connections), append(c.connections, &connection{ClientConn: opened})
	}
	c.connections[place].streams++
	return c.connections[place], nil
}

func (c *channel) giveBack(used *connection) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if used.streams--; used.streams == 0 && used != c.connections[0] {
		c.connections = slices.DeleteFunc(c.connections, func(each *connection) bool { return each == used })
		_ = used.Close()
	}
}
