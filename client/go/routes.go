package ringleader

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const routesMax = 4096

// route holds everything but the credentials that may select the cluster of a request.
type route struct {
	network      any // from networkOf
	url, headers string
}

// These name the headers of the SDK and of tracers, which differ between requests and select no cluster.
var (
	neutralPrefixes = []string{"x-amz", "amz-", "content-", "accept", "authorization", "user-agent", "x-ringleader-",
		"b3", "x-b3-", "baggage", "x-datadog-", "x-instana-", "newrelic", "sw8"}
	neutralParts = []string{"trace", "span", "request-id", "requestid", "correlation"}
)

// routingHeaders returns the headers by which a proxy might choose a cluster.
func routingHeaders(request *http.Request) string {
	lines := []string{request.Host}
	for name, values := range request.Header {
		name = strings.ToLower(name)
		if !hasAnyPrefix(name, neutralPrefixes...) &&
			!slices.ContainsFunc(neutralParts, func(part string) bool { return strings.Contains(name, part) }) {
			lines = append(lines, name+":"+strings.Join(values, ","))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// boundedMap is a concurrent map that starts again when it is full.
type boundedMap[Key comparable, Value any] struct {
	entries sync.Map
	count   atomic.Int32
}

func (m *boundedMap[Key, Value]) get(key Key) *Value {
	found, _ := m.entries.Load(key)
	value, _ := found.(*Value)
	return value
}

func (m *boundedMap[Key, Value]) put(key Key, value *Value) {
	if m.count.Load() >= routesMax {
		m.count.Store(0)
		m.entries.Clear()
	}
	if _, existed := m.entries.Swap(key, value); !existed {
		m.count.Add(1)
	}
}

func (m *boundedMap[Key, Value]) isEmpty() bool {
	return m.count.Load() == 0
}

type bindingKey struct {
	route route
	keyID string // empty for the route's latest binding
}

type grantKey struct {
	origin any // a route, or the origin of a Client
	keys   keys
}

// routes holds the bindings and grants of all clients of a cache. The cache replaces it when an endpoint may have
// moved, so a late reply cannot restore a grant.
type routes struct {
	bindings boundedMap[bindingKey, binding]
	grants   boundedMap[grantKey, grant]
}

// find returns the binding that holds for the route and the access key id, or else the reason.
func (r *routes) find(taken route, keyID string) (*binding, string) {
	if own := r.bindings.get(bindingKey{taken, keyID}); own != nil {
		return own, ""
	}
	switch latest := r.bindings.get(bindingKey{route: taken}); {
	case latest == nil && r.bindings.isEmpty():
		return nil, "starting"
	case latest == nil:
		return nil, "other_endpoint"
	case strings.HasSuffix(latest.Label, "/secured/"): // The agent refuses the keys of another cluster.
		return latest, ""
	}
	return nil, "credentials_changed"
}

func (r *routes) add(taken route, bound *binding) {
	r.bindings.put(bindingKey{taken, bound.firstKeys.ID}, bound)
	r.bindings.put(bindingKey{route: taken}, bound)
}
