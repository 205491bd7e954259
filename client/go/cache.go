// Package ringleader makes the AWS SDK for Go v2 answer repeated GetItem, BatchGetItem and Query calls from memory.
// These reads are never stale. See docs/cache.md and docs/internals/sdk-cache-protocol.md.
package ringleader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
)

// Options are the settings of a Cache. Each zero value selects the default.
type Options struct {
	// Coordinators are gRPC addresses of coordinators or gateways. The default is RING_COORDINATORS.
	Coordinators []string
	// BytesMax is the memory of the cache, of which the agent gets half. The default is 64 MiB.
	BytesMax int64
	// Certificates is the client folder of a secured cluster. The default is RING_CERTIFICATES.
	Certificates string
	// Agent is the name of an agent that you run yourself, for example in a sidecar.
	Agent string
	// Program is the path of the program ringleader. The default is in RINGLEADER_BIN or on the PATH.
	Program string
	// SkipMiddleware makes the hits of a Client skip your own middleware.
	SkipMiddleware bool
	// Logger receives the warnings. The default is slog.Default().
	Logger *slog.Logger
}

// Cache holds the results of any number of clients. It is safe for concurrent use.
type Cache struct {
	options  Options
	results  results
	counters counters
	latest   atomic.Pointer[binding] // of any client
	isClosed atomic.Bool

	mutex sync.Mutex
	links map[string]*link // by the agent's name
}

var addressPattern = regexp.MustCompile(`^[^\s,/]+:\d{1,5}$`)

// New checks the options and returns an empty cache. The first successful call of a client starts the agent.
func New(options Options) (*Cache, error) {
	if given := cmp.Or(strings.Join(options.Coordinators, ","), os.Getenv("RING_COORDINATORS")); given != "" {
		options.Coordinators = strings.Split(given, ",")
	} else if options.Agent == "" {
		return nil, errors.New("ringleader: set Coordinators, such as 127.0.0.1:7000, or RING_COORDINATORS")
	}
	for _, address := range options.Coordinators {
		if !addressPattern.MatchString(address) {
			return nil, fmt.Errorf("ringleader: Coordinators must have the form host:port, not %q", address)
		}
	}
	if options.BytesMax = cmp.Or(options.BytesMax, 64<<20); options.BytesMax < 1<<20 || options.BytesMax > 1<<40 {
		return nil, fmt.Errorf("ringleader: BytesMax must be from 1 MiB to 1 TiB, not %d", options.BytesMax)
	}
	if len(options.Agent) > 64 {
		return nil, fmt.Errorf("ringleader: Agent must be a name of at most 64 bytes, not %q", options.Agent)
	}
	if folder := cmp.Or(options.Certificates, os.Getenv("RING_CERTIFICATES")); folder != "" {
		var err error
		if options.Certificates, err = filepath.Abs(folder); err != nil {
			return nil, fmt.Errorf("ringleader: Certificates: %w", err)
		}
	}
	cache := &Cache{options: options, links: map[string]*link{}}
	cache.results.bytesMax = options.BytesMax / 2
	cache.counters.logger = options.Logger
	return cache, nil
}

// Option adds the cache to a client of the SDK. Pass it to dynamodb.NewFromConfig after all other options.
// Its hits pass through the whole SDK, so those of NewClient are much faster.
func (c *Cache) Option(options *dynamodb.Options) {
	c.install(options)
}

// Close makes the cache's clients plain ones, and releases the agent. It always returns nil.
func (c *Cache) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isClosed.Store(true)
	c.latest.Store(nil)
	c.results.close()
	for _, each := range c.links {
		each.release()
	}
	clear(c.links)
	return nil
}

// AgentPrometheusText returns the agent's metrics, or nothing while no agent answers.
func (c *Cache) AgentPrometheusText(ctx context.Context) string {
	if bound := c.latest.Load(); bound != nil {
		if answer := bound.ask(ctx, bound.firstKeys, "Metrics", nil); answer.kind == kindAnswer {
			return string(answer.body)
		}
	}
	return ""
}

// linkFor returns the link to the agent of a cluster, or nil after Close.
func (c *Cache) linkFor(label string) *link {
	starter := newLauncher(c.options, label)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.links[starter.name] == nil && !c.isClosed.Load() {
		c.links[starter.name] = acquireLink(starter)
	}
	return c.links[starter.name]
}
