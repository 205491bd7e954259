package ringleader

import (
	"context"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

func newTestClient(t *testing.T, options ...func(*dynamodb.Options)) *Client {
	cache, err := New(Options{Agent: "unused"})
	if err != nil {
		t.Fatal(err)
	}
	return cache.NewClient(aws.Config{}, options...)
}

// Protects the rule that a request never gets the secret of a concurrent one with the same access key id.
func TestARequestHasOnlyItsOwnSecret(t *testing.T) {
	signer := newTestClient(t).transport
	sign := func(secret string) *http.Request {
		request, _ := http.NewRequest(http.MethodPost, "http://127.0.0.1/", nil)
		credentials := aws.Credentials{AccessKeyID: "id", SecretAccessKey: secret}
		if err := signer.SignHTTP(t.Context(), credentials, request, "", "dynamodb", "local", time.Now()); err != nil {
			t.Fatal(err)
		}
		return request.Clone(t.Context())
	}
	wrong, first, second := sign("wrong"), sign("right"), sign("right")
	if found := takeSigner(wrong); found == nil || found.Secret != "wrong" {
		t.Errorf("the request with the wrong secret has %v", found)
	}
	for _, request := range []*http.Request{first, second} {
		if found := takeSigner(request); found == nil || found.Secret != "right" {
			t.Errorf("a request with the right secret has %v", found)
		}
	}
}

// Protects the rule that hits do not skip an endpoint resolver of the SDK's older interface.
func TestTheOlderEndpointResolverIsMiddleware(t *testing.T) {
	if hasMiddleware(newTestClient(t).Options()) {
		t.Error("a default client has middleware")
	}
	//lint:ignore SA1019 Applications still use it.
	option := dynamodb.WithEndpointResolver(dynamodb.EndpointResolverFromURL("http://127.0.0.1"))
	if !hasMiddleware(newTestClient(t, option).Options()) {
		t.Error("hits skip the resolver")
	}
}

// Protects the rule that a caller who changes its input cannot put a result under another request's key.
func TestAMissSendsAPrivateCopyOfTheInput(t *testing.T) {
	newInput := func() *dynamodb.QueryInput {
		values := []types.AttributeValue{&types.AttributeValueMemberS{Value: "a"}}
		return &dynamodb.QueryInput{TableName: aws.String("table"), Limit: aws.Int32(1), ConsistentRead: aws.Bool(false),
			KeyConditions:     map[string]types.Condition{"id": {ComparisonOperator: "EQ", AttributeValueList: values}},
			ExclusiveStartKey: item{"id": values[0]}}
	}
	client, input := newTestClient(t), newInput()
	client.provider = aws.AnonymousCredentials{}
	var sent *dynamodb.QueryInput
	_, _ = read(t.Context(), client, 'Q', input, nil, func(_ *dynamodb.Client, _ context.Context,
		given *dynamodb.QueryInput, _ ...func(*dynamodb.Options)) (*dynamodb.QueryOutput, error) {
		sent = given
		return nil, context.Canceled
	}, nil)
	input.KeyConditions["id"].AttributeValueList[0].(*types.AttributeValueMemberS).Value = "b"
	if !reflect.DeepEqual(sent, newInput()) {
		t.Errorf("the SDK got %+v", sent)
	}
}
