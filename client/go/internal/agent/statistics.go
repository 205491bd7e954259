package agent

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Statistics are the counts of a Cache. Each attempt of the SDK counts as a read.
type Statistics struct {
	Hits        int64            `json:"hits"`     // reads that this process's memory answered
	Misses      int64            `json:"misses"`   // reads that the agent answered
	Bypassed    int64            `json:"bypassed"` // reads that the endpoint answered
	Reasons     map[string]int64 `json:"reasons"`  // of the misses and the bypassed reads
	Failures    int64            `json:"failures"` // times that the agent could not be used
	LastFailure string           `json:"last_failure"`
	Entries     int64            `json:"entries"`
	Bytes       int64            `json:"bytes"`
	AgentPID    int              `json:"agent_pid"` // 0 without a connected agent
	SlowHits    int64            `json:"slow_hits"` // the hits that passed through the SDK

	buckets []Sample
}

// Sample is one series of a metric, in a form that fits any metrics library.
type Sample struct {
	Name, Help string
	IsCounter  bool
	Labels     map[string]string
	Value      float64
}

// Statistics returns the current counts, with those of the results and of the latest binding, which may be nil.
func (c *Counters) Statistics(results interface{ Measure() (int64, int64) }, latest *Binding) Statistics {
	c.mutex.Lock()
	current := c.totals
	current.Reasons = map[string]int64{}
	maps.Copy(current.Reasons, c.totals.Reasons)
	buckets := maps.Clone(c.buckets)
	c.mutex.Unlock()
	current.SlowHits = c.SlowHits.Load()
	current.Hits = current.SlowHits + c.Hits.sum()
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		hits, misses := buckets[name].Hits.sum(), buckets[name].Misses.Load()
		if current.Hits += hits; hits+misses > 0 {
			current.buckets = append(current.buckets, c.sampleOf(name, "hit", hits), c.sampleOf(name, "miss", misses))
		}
	}
	current.Entries, current.Bytes = results.Measure()
	if latest != nil {
		current.AgentPID = latest.Link.agentPID()
	}
	return current
}

func (c *Counters) sampleOf(bucket, result string, reads int64) Sample {
	return Sample{"ringleader_client_bucket_reads_total",
		"Reads of each bucket, by whether this process's memory answered them.", true,
		map[string]string{"service": c.Service, "bucket": bucket, "result": result}, float64(reads)}
}

// Samples returns the counts as metrics. The series of one metric are adjacent.
func (s Statistics) Samples() []Sample {
	var samples []Sample
	add := func(name, help string, labels map[string]string, value int64) {
		samples = append(samples,
			Sample{"ringleader_sdk_cache_" + name, help, strings.HasSuffix(name, "_total"), labels, float64(value)})
	}
	const reads = "Reads, by who answered them."
	add("reads_total", reads, map[string]string{"result": "hit"}, s.Hits)
	add("reads_total", reads, map[string]string{"result": "miss"}, s.Misses)
	add("reads_total", reads, map[string]string{"result": "bypassed"}, s.Bypassed)
	for _, reason := range slices.Sorted(maps.Keys(s.Reasons)) {
		labels := map[string]string{"reason": reason}
		add("reasons_total", "Reads that were not hits, by reason.", labels, s.Reasons[reason])
	}
	add("slow_hits_total", "Hits that passed through the SDK or its hooks.", nil, s.SlowHits)
	add("failures_total", "Times that the agent could not be used.", nil, s.Failures)
	add("entries", "Results in this process.", nil, s.Entries)
	add("bytes", "The memory that they use.", nil, s.Bytes)
	return append(samples, s.buckets...)
}

var (
	labelOrder   = []string{"service", "bucket", "result", "reason"}
	labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
)

// PrometheusText returns the samples in Prometheus's text format.
func (s Statistics) PrometheusText() string {
	var text strings.Builder
	previous := ""
	for _, sample := range s.Samples() {
		if sample.Name != previous {
			kind := map[bool]string{true: "counter", false: "gauge"}[sample.IsCounter]
			fmt.Fprintf(&text, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", sample.Name, sample.Help, kind)
		}
		previous = sample.Name
		text.WriteString(sample.Name)
		var labels []string
		for _, name := range labelOrder {
			if value, exists := sample.Labels[name]; exists {
				labels = append(labels, name+`="`+labelEscapes.Replace(value)+`"`)
			}
		}
		if labels != nil {
			text.WriteString("{" + strings.Join(labels, ",") + "}")
		}
		fmt.Fprintf(&text, " %.0f\n", sample.Value)
	}
	return text.String()
}

// A reason with advice counts as lasting after this many reads.
const lastingReads = 20

var ownAdvice = map[string]string{
	"changed_by_hook":   "a middleware makes the body something other than JSON; change the input instead",
	"other_credentials": "the requests lack the client's own signature; give each identity a client, and pass the cache's option last",
	"other_endpoint": "the requests have changing URLs, headers or HTTP clients; " +
		"set TrustRoute if the URL alone selects the cluster",
	"too_large": "the results are too large to keep; read fewer items in a call, or raise BytesMax",
	"unknown_route": "the HTTP client has code of yours, which may send a request to another cluster; " +
		"set TrustRoute if it never does",
	"unknown_type": "the results have types that the cache cannot copy; use Option instead of NewClient",
}

// HitCounter has stripes with their own cache lines, so that hits scale over processors.
type HitCounter [32]struct {
	_ [120]byte
	atomic.Int64
}

// Count records a hit. Callers on different processors should pass different stripes.
func (h *HitCounter) Count(stripe uint32) {
	h[stripe%uint32(len(h))].Add(1)
}

func (h *HitCounter) sum() (hits int64) {
	for index := range h {
		hits += h[index].Load()
	}
	return hits
}

// BucketReads counts the reads of one bucket. Its hits are counted only here, so the label costs a hit nothing.
type BucketReads struct {
	Hits   HitCounter
	Misses atomic.Int64 // all other reads
}

// Counters counts the reads of one cache, and gives each warning once.
type Counters struct {
	Hits     HitCounter // of the SDK's reads
	Service  string     // labels the reads of buckets
	SlowHits atomic.Int64
	failure  atomic.Pointer[Reply] // the latest that was counted
	Logger   *slog.Logger
	warned   sync.Map

	mutex   sync.Mutex
	totals  Statistics
	buckets map[string]*BucketReads
}

// ReadsOf returns the counts of a bucket, which all its handles share.
func (c *Counters) ReadsOf(bucket string) *BucketReads {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.buckets == nil {
		c.buckets = map[string]*BucketReads{}
	}
	if c.buckets[bucket] == nil {
		c.buckets[bucket] = &BucketReads{}
	}
	return c.buckets[bucket]
}

// Count records a read that was not a hit.
func (c *Counters) Count(reason, advice string, isMiss bool) {
	c.mutex.Lock()
	if isMiss {
		c.totals.Misses++
	} else {
		c.totals.Bypassed++
	}
	if c.totals.Reasons == nil {
		c.totals.Reasons = map[string]int64{}
	}
	c.totals.Reasons[reason]++
	isLasting := c.totals.Reasons[reason] >= lastingReads
	c.mutex.Unlock()
	if advice = cmp.Or(advice, ownAdvice[reason]); isLasting && advice != "" {
		c.warnOnce(reason, "Ringleader's cache cannot keep some reads ("+reason+"): "+advice)
	}
}

// Fail records that the agent could not be used.
func (c *Counters) Fail(cause string) {
	c.mutex.Lock()
	c.totals.Failures++
	c.totals.LastFailure = cause
	c.mutex.Unlock()
	c.warnOnce("", "Ringleader's cache is bypassed: "+cause)
}

func (c *Counters) warnOnce(topic, message string) {
	if _, isRepeated := c.warned.LoadOrStore(topic, true); !isRepeated {
		cmp.Or(c.Logger, slog.Default()).Warn(message)
	}
}
