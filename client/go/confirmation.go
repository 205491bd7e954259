package ringleader

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

// labelQuestion has the parts of the route's latest request that may select a cluster.
type labelQuestion struct {
	client dynamodb.HTTPClient
	url    url.URL
	host   string
	header http.Header
}

func questionLike(client dynamodb.HTTPClient, request *http.Request) *labelQuestion {
	return &labelQuestion{client, *request.URL, request.Host, request.Header.Clone()}
}

// ask returns the label that the route has now, or nothing.
func (q *labelQuestion) ask() string {
	ctx, cancel := context.WithTimeout(context.Background(), agent.ConfirmationTimeout)
	defer cancel()
	address, header := q.url, http.Header{}
	for name, values := range q.header {
		if !hasAnyPrefix(strings.ToLower(name), "content-", "x-amz-target") {
			header[name] = values
		}
	}
	request := &http.Request{Method: http.MethodGet, URL: &address, Host: q.host, Header: header}
	response, err := q.client.Do(request.WithContext(ctx))
	if err != nil {
		return ""
	}
	_ = response.Body.Close()
	return response.Header.Get(labelHeader)
}
