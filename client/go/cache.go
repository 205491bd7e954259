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
	"time"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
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
	// TrustRoute promises that the URL alone selects the cluster, whatever your HTTP client and your headers do.
	TrustRoute bool
	// Logger receives the warnings. The default is slog.Default().
	Logger *slog.Logger
}

// Cache holds the results of any number of clients. It is safe for concurrent use.
type Cache struct {
	options  Options
	settings agent.Settings
	results  agent.Results[result]
	counters agent.Counters
	routes   atomic.Pointer[routes]
	latest   atomic.Pointer[binding] // of any client
	isClosed atomic.Bool

	mutex sync.Mutex
	links map[string]*agent.Link // by the cluster's id; nil for endpoints that name no cluster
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
	if folder := cmp.Or(options.Certificates, os.Getenv("RING_CERTIFICATES")); folder != "" {
		var err error
		if options.Certificates, err = filepath.Abs(folder); err != nil {
			return nil, fmt.Errorf("ringleader: Certificates: %w", err)
		}
	}
	cache := &Cache{options: options, links: map[string]*agent.Link{}}
	cache.settings = agent.Settings{Coordinators: options.Coordinators, BytesMax: options.BytesMax,
		Certificates: options.Certificates, Agent: options.Agent, Program: options.Program}
	if err := cache.settings.Check("BytesMax"); err != nil {
		return nil, fmt.Errorf("ringleader: %w", err)
	}
	cache.routes.Store(&routes{})
	cache.results.BytesMax = cache.settings.BytesMax / 2
	cache.counters.Logger = options.Logger
	return cache, nil
}

// Option adds the cache to a client of the SDK. Pass it to dynamodb.NewFromConfig after all other options.
// Its hits pass through the whole SDK, so those of NewClient are much faster.
func (c *Cache) Option(options *dynamodb.Options) {
	c.install(options)
}

// Close makes the cache's clients plain ones, and releases the agent. Call it before the program ends, or
// writers may have to wait for its leases. It takes at most 0.3 s for each cluster, and always returns nil.
func (c *Cache) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isClosed.Store(true)
	c.latest.Store(nil)
	c.results.Close()
	for _, each := range c.links {
		if each != nil {
			each.Release()
		}
	}
	clear(c.links)
	return nil
}

// Statistics are the counts of a cache: Hits, SlowHits, Misses, Bypassed, Reasons, Failures, LastFailure, Entries,
// Bytes and AgentPID. Each attempt of the SDK counts as a read. Its methods Samples and PrometheusText export them.
type Statistics = agent.Statistics

// Sample is one series of a metric, with the fields Name, Help, IsCounter, Labels and Value.
type Sample = agent.Sample

// Statistics returns the current counts.
func (c *Cache) Statistics() Statistics {
	if bound := c.latest.Load(); bound != nil {
		return c.counters.Statistics(&c.results, &bound.Binding)
	}
	return c.counters.Statistics(&c.results, nil)
}

// AgentPrometheusText returns the agent's metrics, or nothing while no agent answers.
func (c *Cache) AgentPrometheusText(ctx context.Context) string {
	if bound := c.latest.Load(); bound != nil {
		if answer := bound.Ask(ctx, bound.firstKeys, "Metrics", nil, 2*agent.ReplyTimeout); answer.Kind == agent.KindAnswer {
			return string(answer.Body)
		}
	}
	return ""
}

// learn notes that a request on the route has got status 200 and the label. It returns the route's binding, or nil.
func (c *Cache) learn(taken route, signer keys, label string, took time.Duration) *binding {
	if bound, _ := c.routes.Load().find(taken, signer.ID); bound != nil && bound.Label == label {
		bound.NoteResponse(took)
	} else if isNew := c.bind(taken, signer, label, bound != nil); isNew && label == "" {
		c.counters.Fail(taken.url + " is not a Ringleader gateway, or is of a release without the SDK cache")
	}
	if bound, _ := c.routes.Load().find(taken, signer.ID); bound != nil && bound.Label == label {
		return bound
	}
	return nil
}

// bind returns whether the cluster is new to the cache.
func (c *Cache) bind(taken route, signer keys, label string, hasMoved bool) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.isClosed.Load() {
		return false
	}
	cluster, _, _ := strings.Cut(label, "/")
	link, isKnown := c.links[cluster]
	if !isKnown && label != "" {
		link = agent.AcquireLink(c.settings, label)
	}
	c.links[cluster] = link
	// The other routes may have moved too.
	if hasMoved || !isKnown {
		c.routes.Store(&routes{})
	}
	bound := &binding{agent.Binding{Label: label, Link: link, Counters: &c.counters}, signer}
	c.routes.Load().add(taken, bound)
	if link != nil {
		c.latest.Store(bound)
		link.Prepare()
	}
	return !isKnown
}
