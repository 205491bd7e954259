// The driver for the Go SDK (../README.md). Its first argument is "client" for NewClient, or "option" for Option.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	ringleader "ringleader.invalid/ringleader.git/client/go"
)

type words = []json.RawMessage

var (
	background = context.Background()
	lines      = bufio.NewScanner(os.Stdin)
	setup      struct {
		Endpoint string
		Options  struct {
			Coordinators, Agent string
			BytesMax            int64
			TrustRoute          bool
		}
	}
	settings aws.Config
	cache    *ringleader.Cache
	client   any
	observed atomic.Int64
	target   *string
	tenant   string
	rotated  *aws.CredentialsCache
	keys     = aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newCache lets hits skip the signer of followSecrets, so that the scenarios on rights cover fast hits.
func newCache() *ringleader.Cache {
	made, err := ringleader.New(ringleader.Options{Coordinators: []string{setup.Options.Coordinators},
		BytesMax: setup.Options.BytesMax, Agent: setup.Options.Agent, TrustRoute: setup.Options.TrustRoute,
		SkipMiddleware: strings.HasPrefix(setup.Endpoint, "https:")})
	check(err)
	return made
}

// newSigner makes a signer for each request. The SDK's own keeps using the first secret of an access key id.
type newSigner struct{}

func (newSigner) SignHTTP(ctx context.Context, signer aws.Credentials, request *http.Request,
	hash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	return v4.NewSigner().SignHTTP(ctx, signer, request, hash, service, region, at, options...)
}

func followSecrets(options *dynamodb.Options) {
	if strings.HasPrefix(setup.Endpoint, "https:") {
		options.HTTPSignerV4 = newSigner{}
	}
}

func newClient(of *ringleader.Cache) any {
	if os.Args[1] == "option" {
		return dynamodb.NewFromConfig(settings, followSecrets, of.Option)
	}
	return of.NewClient(settings, followSecrets)
}

func call(ctx context.Context, sender any, given words) any {
	method := reflect.ValueOf(sender).MethodByName(parse[string](given[0]))
	input := reflect.New(method.Type().In(1).Elem())
	fill(input.Elem(), given[1])
	returned := method.Call([]reflect.Value{reflect.ValueOf(ctx), input})
	var failure smithy.APIError
	switch err, _ := returned[1].Interface().(error); {
	case err == nil:
		checkMetadata(returned[0].Elem().FieldByName("ResultMetadata").Interface().(middleware.Metadata))
		return consume(returned[0])
	case errors.As(err, &failure):
		return failure.ErrorCode()
	case errors.Is(err, context.DeadlineExceeded):
		return "canceled"
	default:
		return err.Error()
	}
}

func monotonicNs() int64 {
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, 1, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano()
}

func addHooks(stack *middleware.Stack) error {
	return errors.Join(smithyhttp.SetHeaderValue("X-Trace", fmt.Sprint(observed.Add(1)))(stack),
		smithyhttp.SetHeaderValue("X-Tenant", tenant)(stack),
		stack.Initialize.Add(middleware.InitializeMiddlewareFunc("redirect", func(ctx context.Context,
			in middleware.InitializeInput, next middleware.InitializeHandler,
		) (middleware.InitializeOutput, middleware.Metadata, error) {
			if input, isGet := in.Parameters.(*dynamodb.GetItemInput); isGet && target != nil {
				input.Key["id"] = &types.AttributeValueMemberS{Value: *target}
			}
			return next.HandleInitialize(ctx, in)
		}), middleware.After))
}

// useHooks makes a new client, because a client's middleware is fixed.
func useHooks() {
	if settings.APIOptions == nil {
		settings.APIOptions = append(settings.APIOptions, addHooks)
		client = newClient(cache)
	}
}

func record(calls []words) (events []any) {
	var hasEnded atomic.Bool
	go func() { lines.Scan(); hasEnded.Store(true) }()
	fmt.Println()
	for number := 0; !hasEnded.Load(); number = (number + 1) % len(calls) {
		events = append(events, []any{number, monotonicNs(), call(background, client, calls[number]), monotonicNs()})
		time.Sleep(2 * time.Millisecond)
	}
	return events
}

func run(command string, given words) any {
	var group sync.WaitGroup
	defer group.Wait()
	switch command {
	case "call":
		return call(background, client, given)
	case "parallel":
		calls := parse[[]words](given[0])
		results := make([]any, len(calls))
		for index, each := range calls {
			group.Go(func() { results[index] = call(background, client, each) })
		}
		return results
	case "cancel":
		ctx, cancel := context.WithTimeout(background, parse[time.Duration](given[1])*time.Millisecond)
		defer cancel()
		return call(ctx, client, parse[words](given[0]))
	case "poll":
		read := parse[words](given[0])
		before := call(background, client, read)
		group.Go(func() { time.Sleep(100 * time.Millisecond); call(background, client, parse[words](given[1])) })
		for reflect.DeepEqual(before, call(background, client, read)) {
		}
	case "record":
		return record(parse[[]words](given[0]))
	case "churn":
		for range parse[int](given[1]) {
			other := newCache()
			for sender := newClient(other); other.Statistics().Hits == 0; {
				call(background, sender, parse[words](given[0]))
			}
			check(other.Close())
		}
	case "rotate":
		keys = aws.Credentials{AccessKeyID: parse[string](given[0]), SecretAccessKey: parse[string](given[1]),
			SessionToken: parse[string](given[2])}
		rotated.Invalidate()
	case "observe":
		useHooks()
		return observed.Load()
	case "redirect":
		useHooks()
		target = parse[*string](given[0])
	case "tenant":
		useHooks()
		tenant = parse[string](given[0])
	case "reroute":
		reroute(parse[string](given[0]))
	case "pages":
		return countItems(given[0])
	case "once":
		before := cache.Statistics().Hits
		return []any{call(background, newClient(cache), parse[words](given[0])), cache.Statistics().Hits - before}
	case "metrics":
		return cache.Statistics().PrometheusText() + cache.AgentPrometheusText(background)
	case "close":
		check(cache.Close())
	case "measure":
		return measure(given)
	default:
		panic(command)
	}
	return nil
}

func main() {
	check(json.Unmarshal([]byte(os.Args[2]), &setup))
	var err error
	// All clients share one pool of HTTP connections, because the SDK has no way to close a client's own.
	settings, err = config.LoadDefaultConfig(background, config.WithRegion("us-east-1"))
	check(err)
	settings.BaseEndpoint = &setup.Endpoint
	settings.HTTPClient = struct{ aws.HTTPClient }{dynamodb.NewFromConfig(settings).Options().HTTPClient}
	if os.Getenv("AWS_PROFILE")+os.Getenv("AWS_ROLE_ARN") == "" {
		rotated = aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return keys, nil
		}))
		settings.Credentials = rotated
	}
	cache = newCache()
	defer cache.Close()
	client = newClient(cache)
	for lines.Buffer(nil, 64<<20); lines.Scan(); {
		if len(lines.Bytes()) > 0 {
			given := parse[words](lines.Bytes())
			result := run(parse[string](given[0]), given[1:])
			check(json.NewEncoder(os.Stdout).Encode([]any{result, cache.Statistics()}))
		}
	}
}
