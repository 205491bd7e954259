package main

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"

	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// rerouting is an application's round tripper, which sends requests to another endpoint while it has one.
type rerouting struct{ endpoint string }

var router *rerouting

func (r *rerouting) RoundTrip(request *http.Request) (*http.Response, error) {
	if r.endpoint != "" {
		request = request.Clone(request.Context())
		request.URL.Host = strings.TrimPrefix(r.endpoint, "http://")
	}
	return http.DefaultTransport.RoundTrip(request)
}

func reroute(endpoint string) {
	if router == nil {
		router = &rerouting{}
		settings.HTTPClient = &http.Client{Transport: router}
		client = newClient(cache)
	}
	router.endpoint = endpoint
}

func countItems(request json.RawMessage) (count int) {
	var input dynamodb.QueryInput
	fill(reflect.ValueOf(&input).Elem(), request)
	for pages := dynamodb.NewQueryPaginator(client.(dynamodb.QueryAPIClient), &input); pages.HasMorePages(); {
		page, err := pages.NextPage(background)
		check(err)
		count += len(page.Items)
	}
	return count
}

// checkMetadata panics unless the metadata has what applications read after a plain call.
func checkMetadata(metadata middleware.Metadata) {
	response := awsmiddleware.GetRawResponse(metadata).(*smithyhttp.Response)
	id, _ := awsmiddleware.GetRequestIDMetadata(metadata)
	attempts, _ := retry.GetAttemptResults(metadata)
	if _, hasTime := awsmiddleware.GetResponseAt(metadata); !hasTime || len(attempts.Results) == 0 || id == "" ||
		response.StatusCode != http.StatusOK || response.Header.Get("X-Amzn-Requestid") != id ||
		response.Request.URL.Host == "" {
		panic("the metadata is incomplete")
	}
	clear(response.Header)
}
