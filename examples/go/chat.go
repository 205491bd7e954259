// A chat service that reads its rooms from a cache that is never stale. See ../README.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	ringleader "ringleader.invalid/ringleader.git/client/go"
)

const (
	shownMessages = 20
	textBytesMax  = 1000
)

type item = map[string]types.AttributeValue

var (
	db       *ringleader.Client
	table    = aws.String("messages")
	roomPath = regexp.MustCompile(`^/rooms/([\w-]{1,64})$`)
)

func createTable() error {
	_, err := db.CreateTable(context.Background(), &dynamodb.CreateTableInput{
		TableName: table, BillingMode: types.BillingModePayPerRequest,
		KeySchema: []types.KeySchemaElement{
			{AttributeName: aws.String("room"), KeyType: "HASH"}, {AttributeName: aws.String("at"), KeyType: "RANGE"}},
		AttributeDefinitions: []types.AttributeDefinition{
			{AttributeName: aws.String("room"), AttributeType: "S"}, {AttributeName: aws.String("at"), AttributeType: "N"}},
	})
	if errors.As(err, new(*types.ResourceInUseException)) {
		return nil
	}
	return err
}

// post needs no code for the cache: the cluster invalidates every copy before it commits.
func post(ctx context.Context, room, text string) error {
	for at := time.Now().UnixMilli(); ; at++ { // Another message may have taken this millisecond.
		_, err := db.PutItem(ctx, &dynamodb.PutItemInput{
			TableName: table, ConditionExpression: aws.String("attribute_not_exists(room)"),
			Item: item{"room": &types.AttributeValueMemberS{Value: room}, "text": &types.AttributeValueMemberS{Value: text},
				"at": &types.AttributeValueMemberN{Value: strconv.FormatInt(at, 10)}},
		})
		if !errors.As(err, new(*types.ConditionalCheckFailedException)) {
			return err
		}
	}
}

// show answers from the memory of this process until the room changes.
func show(ctx context.Context, room string, to io.Writer) error {
	page, err := db.Query(ctx, &dynamodb.QueryInput{
		TableName: table, KeyConditionExpression: aws.String("room = :r"), ConsistentRead: aws.Bool(true),
		ExpressionAttributeValues: item{":r": &types.AttributeValueMemberS{Value: room}},
		ScanIndexForward:          aws.Bool(false), Limit: aws.Int32(shownMessages),
	})
	if err != nil {
		return err
	}
	for _, message := range slices.Backward(page.Items) {
		fmt.Fprintln(to, message["text"].(*types.AttributeValueMemberS).Value)
	}
	return nil
}

func serveRoom(response http.ResponseWriter, request *http.Request) {
	response.Header().Set("Content-Type", "text/plain; charset=utf-8")
	room := roomPath.FindStringSubmatch(request.URL.Path)
	body, err := io.ReadAll(io.LimitReader(request.Body, textBytesMax+1))
	switch {
	case room == nil:
		http.Error(response, "the path must be /rooms/NAME", http.StatusNotFound)
		return
	case request.Method != http.MethodPost:
		err = show(request.Context(), room[1], response)
	case err != nil || len(body) == 0 || len(body) > textBytesMax || slices.Contains(body, '\n') || !utf8.Valid(body):
		http.Error(response, "a message is one line of 1 to 1000 bytes of UTF-8", http.StatusBadRequest)
		return
	default:
		err = post(request.Context(), room[1], string(body))
	}
	if err != nil {
		http.Error(response, err.Error(), http.StatusServiceUnavailable)
	}
}

func main() {
	coordinators := strings.Split(cmp.Or(os.Getenv("RING_COORDINATORS"), "127.0.0.1:7000"), ",")
	cache, err := ringleader.New(ringleader.Options{Coordinators: coordinators})
	if err != nil {
		log.Fatal(err)
	}
	// An open cluster accepts any key. The root.env of a secured one sets all of these variables.
	endpoint := cmp.Or(os.Getenv("CHAT_DYNAMODB"), os.Getenv("AWS_ENDPOINT_URL"), "http://127.0.0.1:8000")
	keys := credentials.NewStaticCredentialsProvider(cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), "local"),
		cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), "local"), "")
	// This line turns the cache on. The rest is ordinary code for the SDK.
	db = cache.NewClient(aws.Config{Region: "us-east-1", BaseEndpoint: &endpoint, Credentials: keys})
	if err := createTable(); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("/metrics", func(response http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(response, cache.Statistics().PrometheusText())
	})
	go func() { log.Fatal(http.ListenAndServe(cmp.Or(os.Getenv("CHAT_METRICS"), "127.0.0.1:9464"), nil)) }()
	log.Fatal(http.ListenAndServe(cmp.Or(os.Getenv("CHAT_LISTEN"), "127.0.0.1:8080"), http.HandlerFunc(serveRoom)))
}
