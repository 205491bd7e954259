// Package kv is the client of Ringleader's buckets, watches and locks. See docs/key-value.md.
//
//	client, err := kv.Connect(kv.Options{Addresses: []string{"127.0.0.1:7000"}})
//	settings, err := client.Bucket(ctx, "settings")
//	err = settings.Put(ctx, "theme", []byte("dark"))
//
// All values are safe for concurrent use, apart from a Transaction. A program that imports only the parent package, the
// cache, does not link gRPC.
package kv

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

const defaultTimeout = 10 * time.Second

// The cluster remembers a write's id for 5 minutes, so all attempts must arrive before that.
const timeoutMax = 4 * time.Minute

// Options are the settings of a Client. Each zero value selects the default.
type Options struct {
	// Addresses are the gRPC addresses of coordinators, gateways or a load balancer. The default is
	// RING_COORDINATORS, and then 127.0.0.1:7000.
	Addresses []string
	// Timeout limits the retries of a call, as its context also does. The default is 10 seconds, and the maximum 4
	// minutes.
	Timeout time.Duration
	// Certificates is the client folder of a secured cluster. The default is RING_CERTIFICATES.
	Certificates string
	// Credentials supplies the access key before each attempt, so it should cache. Those of an aws.Config do. The
	// default is AWS_ACCESS_KEY_ID, and then the keys of the AWS profile.
	Credentials aws.CredentialsProvider
	// Name is the name of this client in `ringctl` and in its metrics. The default is RINGLEADER_CLIENT_NAME, and then the
	// program's name and its host.
	Name string
	// Cache makes repeated calls of Get, BatchGet and Entries come from memory. Their results are never stale.
	Cache bool
	// CacheBytes is the memory of the cache, of which the agent gets half. The default is 64 MiB.
	CacheBytes int64
	// Agent is the name of an agent that you run yourself, for example in a sidecar.
	Agent string
	// Program is the path of the program ringleader, which is the agent. The default is in RINGLEADER_BIN or on the PATH.
	Program string
	// Logger receives the cache's warnings. The default is slog.Default().
	Logger *slog.Logger
}

// Client calls one of its servers, and moves to the next when an attempt fails there.
type Client struct {
	servers *servers
	timeout time.Duration
	name    string
	cache   *cache // nil without the option

	life  context.Context // ends when Close begins
	end   context.CancelCauseFunc
	mutex sync.Mutex // orders the additions to claims before the end of life
	// claims counts the locks and kept keys that may still have to be given up.
	claims sync.WaitGroup
}

// Connect checks the options. The first call opens a connection.
func Connect(options Options) (*Client, error) {
	if options.Timeout < 0 || options.Timeout > timeoutMax {
		return nil, failure(ErrInvalid, "Timeout must be from 0 to %v, not %v", timeoutMax, options.Timeout)
	}
	addresses := options.Addresses
	if len(addresses) == 0 {
		addresses = strings.Split(cmp.Or(os.Getenv("RING_COORDINATORS"), "127.0.0.1:7000"), ",")
	}
	security, err := newSecurity(cmp.Or(options.Certificates, os.Getenv("RING_CERTIFICATES")), options.Credentials)
	if err != nil {
		return nil, err
	}
	var trimmed []string
	for _, address := range addresses {
		address = strings.TrimSpace(address)
		if _, port, err := net.SplitHostPort(address); err != nil || port == "" || strings.ContainsAny(address, "/, ") {
			return nil, failure(ErrInvalid, "each address must have the form host:port, and %q does not", address)
		}
		trimmed = append(trimmed, address)
	}
	c := &Client{servers: newServers(trimmed, security), timeout: cmp.Or(options.Timeout, defaultTimeout),
		name: agent.ClientName(options.Name)}
	c.life, c.end = context.WithCancelCause(context.Background())
	if options.Cache {
		if c.cache, err = newCache(c.servers, options); err != nil {
			return nil, err
		}
		runtime.AddCleanup(c, func(unused *cache) { go unused.close() }, c.cache)
	}
	runtime.AddCleanup(c, (*servers).close, c.servers)
	return c, nil
}

// Close releases the client's locks and kept keys, and ends its watches. Without it, they end with their terms.
func (c *Client) Close() error {
	c.mutex.Lock()
	c.end(ErrClosed)
	c.mutex.Unlock()
	c.cache.close()
	done := make(chan struct{})
	go func() {
		c.claims.Wait()
		c.servers.close()
		close(done)
	}()
	return c.await(done)
}

// await waits for a clean-up, which goes on in the background after the client's timeout.
func (c *Client) await(done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-time.After(c.timeout):
		return failure(ErrUnknownOutcome, "no server has confirmed a release in time, so it may last until its term ends")
	}
}

// cleanUpTimeout is at least that of a default client, so that a short one leaves no lock and no key behind.
func (c *Client) cleanUpTimeout() time.Duration {
	return max(c.timeout, defaultTimeout)
}

// untilClose returns a context that also ends with the client.
func (c *Client) untilClose(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	forget := context.AfterFunc(c.life, func() { cancel(ErrClosed) })
	return ctx, func(cause error) {
		forget()
		cancel(cause)
	}
}
