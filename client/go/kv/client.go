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
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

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
	// Name is the name of this client in `ringctl locks`. The default is the program's name and its host.
	Name string
}

// Client calls one of its servers, and moves to the next when an attempt fails there.
type Client struct {
	servers *servers
	timeout time.Duration
	name    string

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
	host, _ := os.Hostname()
	c := &Client{servers: newServers(trimmed, security), timeout: cmp.Or(options.Timeout, 10*time.Second),
		name: cmp.Or(options.Name, filepath.Base(os.Args[0])+"@"+host)}
	c.life, c.end = context.WithCancelCause(context.Background())
	return c, nil
}

// Close releases the client's locks and kept keys, and ends its watches. Without it, they end with their terms.
func (c *Client) Close() error {
	c.mutex.Lock()
	c.end(ErrClosed)
	c.mutex.Unlock()
	c.claims.Wait()
	c.servers.close()
	return nil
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
