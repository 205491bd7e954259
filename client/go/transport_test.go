package ringleader

import (
	"hash/crc32"
	"net/http"
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go/logging"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

func getThrough(t *testing.T, client *dynamodb.Client, options ...func(*dynamodb.Options)) {
	input := &dynamodb.GetItemInput{TableName: aws.String("table"),
		Key: item{"id": &types.AttributeValueMemberS{Value: "a"}}}
	if _, err := client.GetItem(t.Context(), input, options...); err != nil {
		t.Fatal(err)
	}
}

// Protects the application's log, in which some versions of the SDK report each response without a checksum.
func TestAnAnswerOfTheAgentHasItsChecksum(t *testing.T) {
	body := []byte(`{"Item":{"id":{"S":"a"}}}`)
	getThrough(t, dynamodb.New(dynamodb.Options{Region: "local", BaseEndpoint: aws.String("http://127.0.0.1"),
		Logger: logging.LoggerFunc(func(_ logging.Classification, text string, values ...any) { t.Error(text, values) }),
		HTTPClient: smithyhttp.ClientDoFunc(func(request *http.Request) (*http.Response, error) {
			return respond(request, body), nil
		})}))
	if found := respond(nil, body).Header.Get("X-Amz-Crc32"); found != strconv.Itoa(int(crc32.ChecksumIEEE(body))) {
		t.Errorf("the checksum is %q", found)
	}
}

// Protects the rule that a gateway recognizes every read of a caching client, and so makes it linearizable.
func TestARequestThroughTheApplicationsOwnHTTPClientHasTheLabelHeader(t *testing.T) {
	own := func(options *dynamodb.Options) {
		options.Region, options.BaseEndpoint = "local", aws.String("http://127.0.0.1")
		options.HTTPClient = smithyhttp.ClientDoFunc(func(request *http.Request) (*http.Response, error) {
			if request.Header.Get(labelHeader) == "" {
				t.Error("the header is missing")
			}
			return respond(request, []byte("{}")), nil
		})
	}
	getThrough(t, newTestClient(t, own).Client)
}
