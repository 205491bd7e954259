package kv

import (
	"context"
	"errors"
	"iter"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

const patience = 2 * time.Minute

// answer is the reaction to one call. Each step is a code, a response, a channel of further steps, or silence.
type answer []any

var (
	silence = make(chan any)
	done    = &kvpb.Done{}
)

// scripts has the answers to each method's calls. The last one repeats, and the default is an empty message.
type scripts map[string][]answer

type received struct {
	method, peer string
	request      []byte
}

type scripted struct {
	address string
	mutex   sync.Mutex
	scripts scripts
	calls   []received

	lacksExchange, startsNothing atomic.Bool
	exchanges, canceled          atomic.Int64
}

func (s *scripted) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	if method = path.Base(method); method == "Exchange" {
		return s.exchange(stream)
	}
	service := kvpb.File_ringleader_kv_v1_kv_proto.Services().Get(0)
	request := dynamicpb.NewMessage(service.Methods().ByName(protoreflect.Name(method)).Input())
	if err := stream.RecvMsg(request); err != nil {
		return err
	}
	return s.play(stream.Context(), method, must(proto.Marshal(request)), stream.SendMsg)
}

// exchange plays the script of each call in the stream.
func (s *scripted) exchange(stream grpc.ServerStream) error {
	if s.lacksExchange.Load() {
		return status.Error(codes.Unimplemented, "scripted")
	}
	s.exchanges.Add(1)
	var mutex sync.Mutex
	var cancels []context.CancelFunc
	send := func(results ...*kvpb.CallResult) error {
		mutex.Lock()
		defer mutex.Unlock()
		response := &kvpb.CallsResponse{Results: results}
		if !s.startsNothing.Load() {
			response.Started = uint32(len(cancels))
		}
		return stream.SendMsg(response)
	}
	for {
		var message kvpb.CallsRequest
		if stream.RecvMsg(&message) != nil {
			return nil
		}
		for _, call := range message.Calls {
			ctx, cancel := context.WithCancel(stream.Context())
			mutex.Lock()
			index := uint32(len(cancels))
			cancels = append(cancels, cancel)
			mutex.Unlock()
			go func() {
				last := &kvpb.CallResult{Index: index}
				err := s.play(ctx, call.Method, call.Request, func(response any) error {
					if last.Response = must(proto.Marshal(response.(proto.Message))); !strings.HasPrefix(call.Method, "Watch") {
						return nil
					}
					return send(&kvpb.CallResult{Index: index, Response: last.Response, More: true})
				})
				last.Code, last.Message = uint32(status.Code(err)), status.Convert(err).Message()
				_ = send(last)
			}()
		}
		for _, index := range message.Cancel {
			cancels[index]()
			s.canceled.Add(1)
		}
		if message.WantsReport {
			_ = send()
		}
	}
}

func (s *scripted) play(ctx context.Context, method string, serialized []byte, send func(any) error) error {
	caller, _ := peer.FromContext(ctx)
	s.mutex.Lock()
	s.calls = append(s.calls, received{method, caller.Addr.String(), serialized})
	script := s.scripts[method]
	if len(script) > 1 {
		s.scripts[method] = script[1:]
	}
	s.mutex.Unlock()
	if len(script) == 0 {
		return send(done)
	}
	for steps := script[0]; len(steps) > 0; {
		switch step := steps[0].(type) {
		case codes.Code:
			return status.Error(step, "scripted")
		case proto.Message:
			_ = send(step)
			steps = steps[1:]
		case chan any:
			select {
			case next := <-step:
				steps = slices.Insert(slices.Clone(steps), 0, next)
			case <-ctx.Done():
				return nil
			}
		}
	}
	return nil
}

func (s *scripted) received() []received {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.calls)
}

func (s *scripted) methods() (methods []string) {
	for _, call := range s.received() {
		methods = append(methods, call.method)
	}
	return methods
}

func requests[Request any](s *scripted, method string) (found []*Request) {
	for _, call := range s.received() {
		if call.method == method {
			found = append(found, new(Request))
			_ = proto.Unmarshal(call.request, any(found[len(found)-1]).(proto.Message))
		}
	}
	return found
}

// connect returns a server that follows the scripts, and a bucket of its client.
func connect(t *testing.T, timeout time.Duration, scripts scripts) (*scripted, *Bucket) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	s := &scripted{address: listener.Addr().String(), scripts: scripts}
	server := grpc.NewServer(grpc.UnknownServiceHandler(s.handle))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	client := must(Connect(Options{Addresses: []string{s.address}, Timeout: timeout}))
	t.Cleanup(func() { client.Close() })
	return s, &Bucket{client: client, name: "b"}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T comparable](t *testing.T, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// hasKinds checks that the error is of exactly these kinds.
func hasKinds(t *testing.T, err error, kinds ...error) {
	t.Helper()
	for _, kind := range []error{ErrInvalid, ErrConditionFailed, ErrNotFound, ErrAccessDenied, ErrUnavailable,
		ErrUnknownOutcome, ErrLost, ErrClosed, ErrFenceLost, ErrPositionLost, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, kind) != slices.Contains(kinds, kind) || (len(kinds) == 0 && err != nil) {
			t.Fatalf("got %v, want %v", err, kinds)
		}
	}
}

func mentions(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Fatalf("got %v, want an error with %s", err, words)
	}
}

func until(t *testing.T, isSo func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !isSo(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the condition does not hold")
		}
	}
}

// pull returns a function that waits for the next state.
func pull[State any](t *testing.T, states iter.Seq2[State, error]) func() (State, error) {
	next, stop := iter.Pull2(states)
	t.Cleanup(stop)
	return func() (State, error) {
		state, err, _ := next()
		return state, err
	}
}
