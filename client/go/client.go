package ringleader

import (
	"context"
	"encoding/binary"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/smithy-go/metrics"
	"github.com/aws/smithy-go/middleware"
	"github.com/aws/smithy-go/tracing"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

// Client is a client of the SDK whose hits skip the SDK. It fits every interface that *dynamodb.Client fits.
// A call with options of its own, and each call of a client with middleware, has the slower hits of Cache.Option.
type Client struct {
	*dynamodb.Client
	transport *transport
	provider  aws.CredentialsProvider // nil if hits must pass through the SDK
	id        uint64                  // 0 if the client shares its results with others
	origin    any
}

// origin stands for the route of a Client before the SDK has built a request. Equal origins have equal routes.
type origin struct {
	network  any
	endpoint string
	id       uint64
}

// NewClient is dynamodb.NewFromConfig with the cache.
func (c *Cache) NewClient(config aws.Config, options ...func(*dynamodb.Options)) *Client {
	client := &Client{}
	client.Client = dynamodb.NewFromConfig(config, append(slices.Clip(options), func(final *dynamodb.Options) {
		client.transport = c.install(final)
	})...)
	final := client.Options()
	hasHooks := hasMiddleware(final) || !isOfSDK(client.transport.signer)
	if client.transport.network != nil && (c.options.SkipMiddleware || !hasHooks) {
		client.provider = final.Credentials
	}
	if hasHooks || final.BaseEndpoint == nil {
		client.id = lastUniqueID.Add(1)
	}
	client.origin = origin{client.transport.network, aws.ToString(final.BaseEndpoint), client.id}
	return client
}

// isOwnOption returns false for the option with which the SDK's paginators add their name to the user agent.
func isOwnOption(option func(*dynamodb.Options)) bool {
	return nameOf(option) != sdkModule+"service/dynamodb.addIsPaginatorUserAgent"
}

func isOwnScheme(scheme smithyhttp.AuthScheme) bool {
	return !isOfSDK(scheme)
}

func isOfSDK(part any) bool {
	value := reflect.Indirect(reflect.ValueOf(part))
	return value.IsValid() && hasAnyPrefix(value.Type().PkgPath(), sdkModule)
}

// isOfType returns whether the value is a Wanted or a pointer to one.
func isOfType[Wanted any](value any) bool {
	_, isValue := value.(Wanted)
	_, isPointer := value.(*Wanted)
	return isValue || isPointer
}

// hasMiddleware returns whether the application's code observes calls, or may make equal calls differ.
func hasMiddleware(options dynamodb.Options) bool {
	//lint:ignore SA1019 Applications still use the older resolver.
	if len(options.APIOptions) > 0 || options.EndpointResolver != nil || options.ClientLogMode.IsRequest() ||
		options.ClientLogMode.IsRequestWithBody() || !isOfType[tracing.NopTracerProvider](options.TracerProvider) ||
		!isOfType[metrics.NopMeterProvider](options.MeterProvider) ||
		!isOfSDK(options.EndpointResolverV2) || slices.ContainsFunc(options.AuthSchemes, isOwnScheme) {
		return true
	}
	lists := reflect.ValueOf(options.Interceptors)
	for index := range lists.NumField() {
		if list := lists.Field(index); list.Kind() != reflect.Slice || list.Len() > 0 {
			return true
		}
	}
	return false
}

// GetItem is the SDK's GetItem with the cache.
func (c *Client) GetItem(ctx context.Context, input *dynamodb.GetItemInput,
	options ...func(*dynamodb.Options)) (*dynamodb.GetItemOutput, error) {
	return read(ctx, c, 'G', input, options, (*dynamodb.Client).GetItem,
		func(output *dynamodb.GetItemOutput) *middleware.Metadata { return &output.ResultMetadata })
}

// BatchGetItem is the SDK's BatchGetItem with the cache.
func (c *Client) BatchGetItem(ctx context.Context, input *dynamodb.BatchGetItemInput,
	options ...func(*dynamodb.Options)) (*dynamodb.BatchGetItemOutput, error) {
	return read(ctx, c, 'B', input, options, (*dynamodb.Client).BatchGetItem,
		func(output *dynamodb.BatchGetItemOutput) *middleware.Metadata { return &output.ResultMetadata })
}

// Query is the SDK's Query with the cache.
func (c *Client) Query(ctx context.Context, input *dynamodb.QueryInput,
	options ...func(*dynamodb.Options)) (*dynamodb.QueryOutput, error) {
	return read(ctx, c, 'Q', input, options, (*dynamodb.Client).Query,
		func(output *dynamodb.QueryOutput) *middleware.Metadata { return &output.ResultMetadata })
}

// call is a read of a Client on its way through the SDK. The Client keeps its result, so the transport does not.
type call struct {
	owner    *transport
	origin   any
	requests atomic.Int32 // A retry, or a middleware's own call with the same context, makes a second one.
	reason   string
	answer   *agent.Reply // to the first request
}

type callKey struct{}

func read[In, Out any](ctx context.Context, c *Client, operation byte, input *In, options []func(*dynamodb.Options),
	send func(*dynamodb.Client, context.Context, *In, ...func(*dynamodb.Options)) (*Out, error),
	metadataOf func(*Out) *middleware.Metadata) (*Out, error) {
	cache := c.transport.cache
	if c.provider == nil || input == nil || ctx.Err() != nil || cache.isClosed.Load() ||
		slices.ContainsFunc(options, isOwnOption) {
		return send(c.Client, ctx, input, options...)
	}
	buffer := newKeyBuffer()
	defer buffer.free()
	buffer.bytes = binary.LittleEndian.AppendUint64(append(buffer.bytes, operation), c.id)
	inputOffset := len(buffer.bytes)
	if !buffer.addValue(reflect.ValueOf(input)) {
		return send(c.Client, ctx, input, options...)
	}
	reason := "first_read"
	if known := cache.routes.Load(); !known.grants.isEmpty() {
		// If the provider fails, the SDK asks it again and reports the error.
		credentials, _ := c.provider.Retrieve(ctx)
		kept, granted, obstacle := cache.find(buffer, known, grantKey{c.origin, keysOf(credentials)})
		if reason = obstacle; reason == "" {
			cache.counters.Hits.Count(buffer.stripe)
			output := new(Out)
			(&copier{room: kept.counts}).copyValue(reflect.ValueOf(output).Elem(), kept.output)
			*metadataOf(output) = hitMetadata(ctx, granted.endpoint, kept.bodyBytes)
			return output, nil
		}
	}
	// The caller may change its input during the call, so the request and the key both come from a private copy.
	sent, cloner := new(In), copier{}
	cloner.copyValue(reflect.ValueOf(sent).Elem(), reflect.ValueOf(input).Elem())
	if buffer.bytes = buffer.bytes[:inputOffset]; cloner.hasFailed || !buffer.addValue(reflect.ValueOf(sent)) {
		return send(c.Client, ctx, input, options...)
	}
	pending := &call{owner: c.transport, origin: c.origin, reason: reason}
	output, err := send(c.Client, context.WithValue(ctx, callKey{}, pending), sent, options...)
	if err == nil && pending.answer != nil && pending.requests.Load() == 1 {
		var measured copier
		private := reflect.New(reflect.TypeFor[Out]()).Elem()
		measured.copyValue(private, reflect.ValueOf(output).Elem())
		fresh := result{output: private, counts: measured.counts, bodyBytes: len(pending.answer.Body)}
		if measured.hasFailed {
			pending.reason = "unknown_type"
		} else if !cache.results.Keep(buffer.bytes, pending.answer, fresh, measured.size) {
			pending.reason = "too_large"
		}
	}
	if pending.answer != nil {
		cache.counters.Count(pending.reason, "", pending.answer.Kind == agent.KindAnswer)
	}
	return output, err
}
