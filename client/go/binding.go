package ringleader

import (
	"net/url"
	"reflect"

	"github.com/aws/aws-sdk-go-v2/aws"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

type keys = agent.Keys

func keysOf(credentials aws.Credentials) keys {
	return keys{ID: credentials.AccessKeyID, Secret: credentials.SecretAccessKey, Token: credentials.SessionToken}
}

// binding is the cluster that a route leads to.
type binding struct {
	agent.Binding
	firstKeys keys
}

type grant struct {
	agent.Grant
	endpoint url.URL
}

// result is a kept response: either an output of the SDK or a body.
type result struct {
	output    reflect.Value
	counts    counts
	body      []byte
	bodyBytes int
}

// find returns the result that has the buffer's key and may be served to the caller, and its grant. Otherwise it
// returns the reason.
func (c *Cache) find(key *keyBuffer, known *routes, caller grantKey) (*result, *grant, string) {
	granted := known.grants.get(caller)
	if granted == nil && known.grants.isEmpty() {
		return nil, nil, "first_read"
	} else if granted == nil {
		return nil, nil, "credentials_changed"
	}
	kept, reason := c.results.Find(key.bytes, &granted.Grant)
	if kept == nil {
		return nil, nil, reason
	}
	return &kept.Value, granted, ""
}
