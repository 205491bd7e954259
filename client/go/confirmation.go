package ringleader

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
)

const (
	confirmAfter = 3 * time.Second
	labelLife    = 8 * time.Second
)

// confirmation keeps a label valid while the endpoint of its route repeats it.
type confirmation struct {
	// By the boot clock, the label is due for a confirmation at the first time, and ends at the second.
	dueNs, endsNs atomic.Int64
	question      atomic.Pointer[labelQuestion]
}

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
	ctx, cancel := context.WithTimeout(context.Background(), labelLife-confirmAfter)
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

// confirm notes that a request of that time has got the label.
func (c *confirmation) confirm(sentNs int64) {
	if endsNs := sentNs + int64(labelLife); endsNs > c.endsNs.Load() {
		c.endsNs.Store(endsNs)
		c.dueNs.Store(sentNs + int64(confirmAfter))
	}
}

// holds returns whether the label still counts, and confirms it in the background when that is due.
func (c *confirmation) holds(label string, nowNs int64) bool {
	dueNs := c.dueNs.Load()
	if nowNs < dueNs {
		return true
	}
	endsNs := c.endsNs.Load()
	if nowNs >= endsNs {
		return false
	}
	if c.dueNs.CompareAndSwap(dueNs, min(nowNs+int64(confirmAfter), endsNs)) {
		go c.askEndpoint(label, nowNs)
	}
	return true
}

func (c *confirmation) askEndpoint(label string, sentNs int64) {
	if current := c.question.Load().ask(); current == label {
		c.confirm(sentNs)
	} else if current != "" {
		c.endsNs.Store(0)
		c.dueNs.Store(0)
	}
}
