package kv

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// CacheStatistics are the counts of a client's reads: Hits, Misses, Bypassed, Reasons, Failures, LastFailure, Entries,
// Bytes and AgentPID. Its methods Samples and PrometheusText export them.
type CacheStatistics = agent.Statistics

// CacheStatistics returns the current counts, which are all 0 without the option Cache.
func (c *Client) CacheStatistics() CacheStatistics {
	if c.cache == nil {
		return CacheStatistics{}
	}
	return c.cache.counters.Statistics(&c.cache.results, c.cache.cluster.Load().bound)
}

// cachedRead is a method that the agent serves.
type cachedRead struct {
	operation string
	response  proto.Message
}

var (
	cachedGet      = &cachedRead{"kv.Get", &kvpb.Value{}}
	cachedBatchGet = &cachedRead{"kv.BatchGet", &kvpb.BatchGetResponse{}}
	cachedList     = &cachedRead{"kv.List", &kvpb.ListResponse{}}
	refusal        = regexp.MustCompile(`^this server belongs to another cluster, (\d+)`)
)

// cluster is the one that the client's calls name. A server of another one refuses them without effect, and names its own.
type cluster struct {
	mark  string
	bound *agent.Binding // nil before the first refusal, and after Close
}

type grant struct {
	agent.Grant
	keys agent.Keys
}

// cache answers the reads of buckets from memory, with the agent and the tickets of the SDK cache. A nil one answers
// nothing.
type cache struct {
	settings agent.Settings
	caller   *Client // for confirmations; the program's own client must stay collectable
	patience time.Duration
	results  agent.Results[proto.Message]
	counters agent.Counters
	cluster  atomic.Pointer[cluster]
	grant    atomic.Pointer[grant]
	bucket   atomic.Pointer[string] // of the latest miss

	mutex    sync.Mutex // orders the changes of cluster
	isClosed bool
}

func newCache(servers *servers, options Options) (*cache, error) {
	c := &cache{patience: cmp.Or(options.Timeout, defaultTimeout) / 3, settings: agent.Settings{
		Coordinators: servers.addresses, BytesMax: options.CacheBytes, Agent: options.Agent, Program: options.Program,
		ClientName: options.Name}}
	if err := c.settings.Check("CacheBytes"); err != nil {
		return nil, failure(ErrInvalid, "%v", err)
	}
	if servers.security != nil {
		c.settings.Certificates = servers.security.folder
	}
	c.caller = &Client{servers: servers, cache: c}
	c.results.BytesMax, c.counters.Logger = c.settings.BytesMax/2, options.Logger
	c.counters.Service = agent.ClientName(options.Name)
	c.cluster.Store(&cluster{mark: "?"})
	c.grant.Store(&grant{})
	return c, nil
}

func (c *cache) readsOf(bucket string) *agent.BucketReads {
	if c == nil {
		return nil
	}
	return c.counters.ReadsOf(bucket)
}

func (c *cache) close() {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isClosed = true
	c.results.Close()
	if former := c.cluster.Swap(&cluster{}); former.bound != nil {
		former.bound.Link.Release()
	}
}

// marked runs a call with the name of the cluster, and once more if that was wrong.
func (c *cache) marked(sent headers, call func(headers) error) error {
	if c == nil {
		return call(sent)
	}
	for range 2 {
		named, began, beganNs := c.cluster.Load(), time.Now(), agent.BootNs()
		sent.cluster = named.mark
		err := call(sent)
		if err == nil && named.bound != nil {
			named.bound.Confirm(beganNs, c.confirm)
			named.bound.NoteResponse(time.Since(began))
		}
		if status.Code(err) != codes.FailedPrecondition {
			return err
		}
		found := refusal.FindStringSubmatch(status.Convert(err).Message())
		if found == nil {
			return err
		}
		c.adopt(found[1])
	}
	return status.Error(codes.Unavailable, "the addresses lead to several clusters")
}

func (c *cache) adopt(mark string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.isClosed || c.cluster.Load().mark == mark {
		return
	}
	id, _ := strconv.ParseUint(mark, 10, 64)
	label := fmt.Sprintf("%016x/open/", id)
	if c.settings.Certificates != "" {
		label = fmt.Sprintf("%016x/secured/", id)
	}
	bound := &agent.Binding{Label: label, Link: agent.AcquireLink(c.settings, label), Counters: &c.counters}
	if former := c.cluster.Swap(&cluster{mark, bound}); former.bound != nil {
		go former.bound.Link.Release()
	}
}

// confirm makes a call, whose success confirms the cluster.
func (c *cache) confirm() string {
	if bucket := c.bucket.Load(); bucket != nil {
		request := &kvpb.OpenBucketRequest{Bucket: *bucket, MustExist: true}
		_ = c.caller.callWithin(context.Background(), kvpb.KeyValue_OpenBucket_FullMethodName, request,
			&kvpb.OpenBucketResponse{}, agent.ConfirmationTimeout, 2*time.Second)
	}
	return ""
}

type keyBuffer struct {
	bytes  []byte
	stripe uint32 // of the hit counter; a pooled buffer mostly stays on one processor
}

var (
	bufferCount atomic.Uint32
	keyBuffers  = sync.Pool{New: func() any { return &keyBuffer{make([]byte, agent.ScopeBytes, 256), bufferCount.Add(1)} }}
)

// read returns a response that the caller must not change, or nil if a server must answer. The subjects are the keys or
// the prefix.
func (c *cache) read(ctx context.Context, method *cachedRead, bucket *Bucket, subjects ...string) proto.Message {
	if c == nil || ctx.Err() != nil {
		return nil
	}
	var keys agent.Keys
	if security := c.caller.servers.security; security != nil {
		found, err := security.keys.Retrieve(ctx)
		if keys = (agent.Keys{ID: found.AccessKeyID, Secret: found.SecretAccessKey, Token: found.SessionToken}); err != nil {
			c.counters.Count("credentials_refused", "", false)
			bucket.reads.Misses.Add(1)
			return nil
		}
	}
	key := keyBuffers.Get().(*keyBuffer)
	defer keyBuffers.Put(key)
	key.bytes = appendCounted(append(key.bytes[:agent.ScopeBytes], method.operation...), bucket.name)
	for _, subject := range subjects {
		key.bytes = appendCounted(key.bytes, subject)
	}
	bound, granted, reason := c.cluster.Load().bound, c.grant.Load(), "first_read"
	if bound != nil && granted.Bound == bound && granted.keys == keys {
		var kept *agent.Result[proto.Message]
		if kept, reason = c.results.Find(key.bytes, &granted.Grant); kept != nil {
			bucket.reads.Hits.Count(key.stripe)
			return kept.Value
		}
	}
	bucket.reads.Misses.Add(1)
	// The agent reads all three requests in this form.
	request := &kvpb.BatchGetRequest{Bucket: bucket.name, Keys: slices.Clone(subjects)}
	return c.fetch(ctx, method, request, key.bytes, bound, keys, reason)
}

func appendCounted(key []byte, text string) []byte {
	return append(binary.LittleEndian.AppendUint32(key, uint32(len(text))), text...)
}

func (c *cache) fetch(ctx context.Context, method *cachedRead, request *kvpb.BatchGetRequest, key []byte,
	bound *agent.Binding, keys agent.Keys, reason string) proto.Message {
	c.bucket.Store(&request.Bucket)
	askedNs := agent.BootNs()
	body, err := proto.Marshal(request)
	if err != nil || bound == nil || !bound.Holds(askedNs) {
		c.counters.Count("starting", "", false)
		return nil
	}
	answer := bound.Ask(ctx, keys, method.operation, body, min(bound.Patience(ctx), c.patience))
	response := method.response.ProtoReflect().New().Interface()
	if answer.Kind != agent.KindAnswer || proto.Unmarshal(answer.Body, response) != nil {
		c.counters.Count(cmp.Or(answer.Reason, "error"), answer.Advice, false)
		return nil
	}
	c.grant.Store(&grant{agent.GrantOf(answer, askedNs, bound), keys})
	if len(answer.Ticket) > 0 && !c.results.Keep(key, answer, response, sizeOf(response, len(answer.Body))) {
		reason = "too_large"
	}
	c.counters.Count(cmp.Or(answer.Reason, reason), answer.Advice, true)
	return response
}

// sizeOf returns the memory of a parsed response.
func sizeOf(response proto.Message, bodyBytes int) int64 {
	const valueBytes = 100
	batch, _ := response.(*kvpb.BatchGetResponse)
	page, _ := response.(*kvpb.ListResponse)
	return int64(bodyBytes + valueBytes*(1+len(batch.GetValues())+len(page.GetEntries())))
}
