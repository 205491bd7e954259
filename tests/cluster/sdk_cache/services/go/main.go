// A web service with OpenTelemetry (../../services_test.py). Each client has another usual kind of tracing.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go/tracing"
	"go.opentelemetry.io/contrib/instrumentation/github.com/aws/aws-sdk-go-v2/otelaws"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	ringleader "ringleader.invalid/ringleader.git/client/go"
)

// sdkTracer gives the spans of the SDK's own tracing interface to OpenTelemetry.
type sdkTracer struct{}

func (sdkTracer) Tracer(string, ...tracing.TracerOption) tracing.Tracer { return sdkTracer{} }

func (sdkTracer) StartSpan(ctx context.Context, name string, _ ...tracing.SpanOption) (context.Context, tracing.Span) {
	_, span := otel.Tracer("sdk").Start(ctx, name)
	span.End()
	return tracing.NopTracerProvider{}.Tracer("").StartSpan(ctx, name)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(trace.NewTracerProvider(trace.WithSpanProcessor(recorder)))
	otel.SetTextMapPropagator(propagation.TraceContext{})
	cache, err := ringleader.New(ringleader.Options{})
	check(err)
	settings, err := config.LoadDefaultConfig(context.Background())
	check(err)
	settings.HTTPClient = &http.Client{Transport: otelhttp.NewTransport(nil)}
	clients := []*ringleader.Client{
		cache.NewClient(settings, func(options *dynamodb.Options) { otelaws.AppendMiddlewares(&options.APIOptions) }),
		cache.NewClient(settings, func(options *dynamodb.Options) { options.TracerProvider = sdkTracer{} }),
	}
	var turn atomic.Int64
	http.HandleFunc("GET /items/{key}/{timeout}", func(writer http.ResponseWriter, request *http.Request) {
		timeout, err := time.ParseDuration(request.PathValue("timeout") + "ms")
		check(err)
		ctx, cancel := context.WithTimeout(request.Context(), timeout)
		defer cancel()
		output, err := clients[turn.Add(1)%2].GetItem(ctx, &dynamodb.GetItemInput{
			TableName: aws.String(os.Getenv("TABLE")), ConsistentRead: aws.Bool(true),
			Key: map[string]types.AttributeValue{"id": &types.AttributeValueMemberS{Value: request.PathValue("key")}}})
		if err != nil {
			http.Error(writer, err.Error(), map[bool]int{true: 504, false: 500}[ctx.Err() != nil])
			return
		}
		fmt.Fprint(writer, output.Item["n"].(*types.AttributeValueMemberN).Value)
	})
	http.HandleFunc("GET /statistics", func(writer http.ResponseWriter, _ *http.Request) {
		spans := 0
		for _, span := range recorder.Ended() {
			if span.Name() == "DynamoDB.GetItem" {
				spans++
			}
		}
		check(json.NewEncoder(writer).Encode([]any{cache.Statistics(), spans}))
	})
	check(http.ListenAndServe("127.0.0.1:"+os.Getenv("SERVER_PORT"), otelhttp.NewHandler(http.DefaultServeMux, "shop")))
}
