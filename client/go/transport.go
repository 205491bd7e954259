package ringleader

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

const (
	labelHeader = "X-Ringleader-Cluster"
	requestID   = "ringleader-cache"
)

// transport is the signer and the HTTP client of one client of the SDK. All middleware has run when it sees a
// request, so the URL, the credentials and the body are final.
type transport struct {
	cache   *Cache
	plain   dynamodb.HTTPClient
	signer  dynamodb.HTTPSignerV4
	network any // from networkOf
}

// signature carries the credentials of a request from the signer to the HTTP client.
type signature struct {
	io.ReadCloser
	keys keys
}

func (c *Cache) install(options *dynamodb.Options) *transport {
	if present, ok := options.HTTPClient.(*transport); ok && present.cache == c {
		return present
	}
	installed := &transport{cache: c, plain: options.HTTPClient, signer: options.HTTPSignerV4, network: directNetwork}
	if !c.options.TrustRoute {
		installed.network = networkOf(installed.plain)
	}
	options.HTTPClient, options.HTTPSignerV4 = installed, installed
	return installed
}

// SignHTTP notes the credentials, so that the transport never waits for a provider.
func (t *transport) SignHTTP(ctx context.Context, credentials aws.Credentials, request *http.Request,
	hash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	// The headers do not show which secret has signed. The SDK copies this field, and HTTP clients ignore it.
	request.Response = &http.Response{Body: &signature{http.NoBody, keysOf(credentials)}}
	err := t.signer.SignHTTP(ctx, credentials, request, hash, service, region, at, options...)
	// A call's own options may replace the HTTP client. Its reads must be linearizable all the same.
	if !t.cache.isClosed.Load() {
		request.Header.Set(labelHeader, "?")
	}
	return err
}

// takeSigner removes the credentials of its signature from the request. It returns nil if they are unknown.
func takeSigner(request *http.Request) *keys {
	_, credential, _ := strings.Cut(request.Header.Get("Authorization"), "Credential=")
	id, _, _ := strings.Cut(credential, "/")
	if request.Response == nil {
		return nil
	}
	signed, _ := request.Response.Body.(*signature)
	request.Response = nil
	if signed == nil || signed.keys.ID != id || signed.keys.Token != request.Header.Get("X-Amz-Security-Token") {
		return nil
	}
	return &signed.keys
}

// exchange is one HTTP request.
type exchange struct {
	request *http.Request
	signer  *keys
	route   route
	routes  *routes
	bound   *binding
}

// Do answers a read from memory or through the agent if it can, and sends all else to the endpoint.
func (t *transport) Do(request *http.Request) (*http.Response, error) {
	signer := takeSigner(request)
	if t.cache.isClosed.Load() {
		return t.plain.Do(request)
	}
	pending, _ := request.Context().Value(callKey{}).(*call)
	if pending != nil && (pending.requests.Add(1) > 1 || pending.owner != t) {
		pending = nil
	}
	current := &exchange{request: request, signer: signer, routes: t.cache.routes.Load(),
		route: route{network: t.network, url: request.URL.String()}}
	if !t.cache.options.TrustRoute {
		current.route.headers = routingHeaders(request)
	}
	operation := strings.TrimPrefix(request.Header.Get("X-Amz-Target"), "DynamoDB_20120810.")
	if operation != "GetItem" && operation != "BatchGetItem" && operation != "Query" {
		return t.send(current)
	}
	reason := current.bind()
	var body []byte
	if reason == "" {
		sent, err := io.ReadAll(request.Body)
		if err = cmp.Or(err, request.Body.Close()); err != nil {
			return nil, err
		}
		request.Body = io.NopCloser(bytes.NewReader(sent))
		if body = canonical(sent); body == nil {
			reason = "changed_by_hook"
		}
	}
	if reason != "" {
		t.cache.counters.Count(reason, "", false)
		return t.send(current)
	}
	return t.read(current, pending, operation, body)
}

// bind finds the request's binding. It returns the reason if the agent may not answer.
func (e *exchange) bind() (reason string) {
	switch {
	case e.request.Context().Err() != nil:
		return "canceled"
	case e.route.network == nil:
		return "unknown_route"
	case e.signer == nil:
		return "other_credentials"
	case e.request.Body == nil:
		return "changed_by_hook"
	case e.request.ContentLength > agent.RequestBytesMax:
		return "too_large"
	}
	if e.bound, reason = e.routes.find(e.route, e.signer.ID); e.bound != nil && e.bound.Link == nil {
		return "not_ringleader"
	}
	if e.bound != nil && !e.bound.Holds(agent.BootNs()) {
		return "starting"
	}
	return reason
}

func (t *transport) read(current *exchange, pending *call, operation string, body []byte) (*http.Response, error) {
	cache, request, bound, key := t.cache, current.request, current.bound, newKeyBuffer()
	defer key.free()
	caller, reason := grantKey{current.route, *current.signer}, ""
	if pending != nil {
		caller.origin, reason = pending.origin, pending.reason
	} else {
		key.bytes = append(append(append(key.bytes, 0), operation...), body...)
		var kept *result
		if kept, _, reason = cache.find(key, current.routes, caller); reason == "" {
			cache.counters.SlowHits.Add(1)
			return respond(request, kept.body), nil
		}
	}
	askedNs := agent.BootNs()
	answer := bound.Ask(request.Context(), caller.keys, operation, body, bound.Patience(request.Context()))
	if answer.ScopeMs > 0 {
		current.routes.grants.put(caller, &grant{agent.GrantOf(answer, askedNs, &bound.Binding), *request.URL})
	}
	var response *http.Response
	var err error
	isUsable := answer.Kind == agent.KindAnswer
	if isUsable {
		response = respond(request, answer.Body)
	} else {
		response, err = t.send(current)
		isUsable = answer.Kind == agent.KindNeedsVerdict && err == nil && response.StatusCode == http.StatusOK &&
			response.Header.Get(labelHeader) == bound.Label
	}
	if isUsable && len(answer.Ticket) > 0 {
		if answer.Kind == agent.KindNeedsVerdict {
			// The ticket covers the agent's body, and not the endpoint's.
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			response = respond(request, answer.Body)
		}
		if pending != nil {
			pending.answer = answer
			return response, nil
		}
		if !cache.results.Keep(key.bytes, answer, result{body: answer.Body}, int64(cap(answer.Body))) {
			reason = "too_large"
		}
	}
	cache.counters.Count(cmp.Or(answer.Reason, reason), answer.Advice, answer.Kind == agent.KindAnswer)
	return response, err
}

// send makes the plain call, and learns the endpoint's cluster from its response.
func (t *transport) send(current *exchange) (*http.Response, error) {
	current.request.Header.Set(labelHeader, "?")
	if current.signer == nil || t.network == nil {
		return t.plain.Do(current.request)
	}
	question, began, beganNs := questionLike(t.plain, current.request), time.Now(), agent.BootNs()
	response, err := t.plain.Do(current.request)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	label := response.Header.Get(labelHeader)
	if bound := t.cache.learn(current.route, *current.signer, label, time.Since(began)); bound != nil {
		bound.Confirm(beganNs, question.ask)
	}
	return response, nil
}

// canonical sorts the members of a JSON text, because the SDK writes maps in a random order. It returns nil for
// another text.
func canonical(text []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value map[string]any
	if decoder.Decode(&value) != nil || decoder.More() {
		return nil
	}
	sorted, _ := json.Marshal(value)
	return sorted
}

func respond(request *http.Request, body []byte) *http.Response {
	// Some versions of the SDK log a warning for each response without its checksum.
	header := http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amzn-Requestid": {requestID},
		"X-Amz-Crc32": {strconv.FormatUint(uint64(crc32.ChecksumIEEE(body)), 10)}}
	// The struct hides the reader's WriteTo, which would hand the kept bytes to a middleware.
	return &http.Response{Status: "200 OK", StatusCode: http.StatusOK, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header:        header,
		Body:          io.NopCloser(struct{ io.Reader }{bytes.NewReader(body)}),
		ContentLength: int64(len(body)), Request: request}
}
