package ringleader

import (
	"context"
	"net/http"
	"net/url"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// The keys of the metadata are private to the SDK, so this file lets the SDK's own middleware set them.

// oneAttempt returns the metadata that all hits have in common.
var oneAttempt = sync.OnceValue(func() middleware.Metadata {
	succeed := func(context.Context, middleware.FinalizeInput) (
		_ middleware.FinalizeOutput, metadata middleware.Metadata, _ error) {
		awsmiddleware.SetRequestIDMetadata(&metadata, requestID)
		return
	}
	_, metadata, _ := retry.NewAttemptMiddleware(aws.NopRetryer{}, smithyhttp.RequestCloner).HandleFinalize(
		context.Background(), middleware.FinalizeInput{Request: smithyhttp.NewStackRequest()},
		middleware.FinalizeHandlerFunc(succeed))
	return metadata
})

// hitMetadata returns the metadata of a fast hit. As after a plain call, the response's body has been read.
func hitMetadata(ctx context.Context, endpoint url.URL, bodyBytes int) middleware.Metadata {
	response := respond(&http.Request{Method: http.MethodPost, URL: &endpoint}, nil)
	response.ContentLength = int64(bodyBytes)
	receive := func(context.Context, middleware.DeserializeInput) (
		middleware.DeserializeOutput, middleware.Metadata, error) {
		raw := &smithyhttp.Response{Response: response}
		return middleware.DeserializeOutput{RawResponse: raw}, oneAttempt().Clone(), nil
	}
	record := func(ctx context.Context, in middleware.DeserializeInput) (
		middleware.DeserializeOutput, middleware.Metadata, error) {
		return awsmiddleware.AddRawResponse{}.HandleDeserialize(ctx, in, middleware.DeserializeHandlerFunc(receive))
	}
	_, metadata, _ := awsmiddleware.RecordResponseTiming{}.HandleDeserialize(ctx, middleware.DeserializeInput{},
		middleware.DeserializeHandlerFunc(record))
	return metadata
}
