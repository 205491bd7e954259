package ringleader

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
)

// Protects the rule that only HTTP clients whose requests reach one server for each URL are cached.
func TestOnlyHTTPClientsWithoutAChoiceHaveANetwork(t *testing.T) {
	type own struct{ *http.Client }
	dial := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	choose := func(*http.Request) (*url.URL, error) { return nil, nil }
	with := awshttp.NewBuildableClient().WithTransportOptions
	for index, client := range []any{own{}, with(func(inner *http.Transport) { inner.Proxy = choose }),
		&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}} {
		if networkOf(client) != nil {
			t.Errorf("client %d has a network", index)
		}
	}
	seen := map[any]bool{nil: true}
	for index, client := range []any{awshttp.NewBuildableClient(), awshttp.NewBuildableClient().Freeze(), &http.Client{},
		with(func(inner *http.Transport) { inner.DialContext = dial }),
		with(func(inner *http.Transport) { inner.Proxy = http.ProxyURL(&url.URL{}) })} {
		network := networkOf(client)
		if seen[network] {
			t.Errorf("client %d has the network %v", index, network)
		}
		seen[network] = true
	}
	if networkOf(dynamodb.NewFromConfig(aws.Config{}).Options().HTTPClient) != directNetwork {
		t.Error("default clients do not share their network")
	}
}
