package ringleader

import (
	"net/http"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
)

const (
	directNetwork = "direct"
	sdkModule     = "github.com/aws/aws-sdk-go-v2/"
	wrappersMax   = 16
)

// The HTTP clients and round trippers of these packages pass each request to the one that they wrap.
var forwardingPackages = []string{"net/http", sdkModule, "go.opentelemetry.io/", "github.com/DataDog/dd-trace-go/",
	"gopkg.in/DataDog/", "github.com/aws/aws-xray-sdk-go/", "go.elastic.co/apm/"}

var lastUniqueID atomic.Uint64

// networkOf returns a value that two HTTP clients share only if they reach the same server for each URL. It returns
// nil if the application's code may choose a server for each request.
func networkOf(client any) any {
	for range wrappersMax {
		switch known := client.(type) {
		case *transport:
			client = known.plain
		case *awshttp.BuildableClient:
			// The SDK copies it for each client, so its address does not identify it.
			inner := known.GetTransport()
			if choosesServers(inner) {
				return nil
			} else if hasOwnDialer(inner) || hasOwnProxy(inner) || known.GetDialer().Resolver != nil {
				return lastUniqueID.Add(1)
			}
			return directNetwork
		case *http.Transport:
			if choosesServers(known) {
				return nil
			}
			return known
		default:
			client = wrappedBy(client)
		}
	}
	return nil
}

// wrappedBy returns the HTTP client or round tripper inside a known wrapper, and nil for any other value.
func wrappedBy(wrapper any) any {
	value := reflect.Indirect(reflect.ValueOf(wrapper))
	// A struct without a name has only the methods of its embedded field.
	if value.Kind() != reflect.Struct || !hasAnyPrefix(value.Type().PkgPath(), forwardingPackages...) &&
		(value.Type().Name() != "" || value.NumField() != 1) {
		return nil
	}
	if !value.CanAddr() {
		copied := reflect.New(value.Type()).Elem()
		copied.Set(value)
		value = copied
	}
	for index := range value.NumField() {
		field := value.Field(index)
		isRoundTripper := field.Type() == reflect.TypeFor[http.RoundTripper]()
		if isRoundTripper && field.IsNil() {
			return http.DefaultTransport
		} else if isRoundTripper || field.Type().Implements(reflect.TypeFor[aws.HTTPClient]()) {
			return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface()
		}
	}
	return nil
}

// choosesServers returns whether the application's code runs for each request. A dialer cannot choose while requests
// share connections.
func choosesServers(inner *http.Transport) bool {
	return hasOwnProxy(inner) && !isOfPackageHTTP(inner.Proxy) ||
		hasOwnDialer(inner) && (inner.DisableKeepAlives || inner.MaxIdleConnsPerHost < 0)
}

func hasOwnProxy(inner *http.Transport) bool {
	return inner.Proxy != nil && nameOf(inner.Proxy) != "net/http.ProxyFromEnvironment"
}

func hasOwnDialer(inner *http.Transport) bool {
	//lint:ignore SA1019 Applications still use the older dialers.
	return inner.Dial != nil || inner.DialTLS != nil || inner.DialTLSContext != nil ||
		inner.DialContext != nil && !hasAnyPrefix(nameOf(inner.DialContext), "net.", sdkModule)
}

func nameOf(function any) string {
	return runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
}

// isOfPackageHTTP looks at the source file, because an inlined closure, such as ProxyURL's, has its caller's name.
func isOfPackageHTTP(function any) bool {
	address := reflect.ValueOf(function).Pointer()
	file, _ := runtime.FuncForPC(address).FileLine(address)
	return strings.HasSuffix(file, "net/http/transport.go")
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
