// These tests protect the Go package against real servers. go_client_test.py starts those, and sets the environment.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"ringleader.invalid/ringleader.git/client/go/kv"
	"ringleader.invalid/ringleader.git/client/go/ringleadertest"
)

const patience = 2 * time.Minute

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func is(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("got %v, want %v", err, kind)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// first returns the first state that is wanted.
func first[State any](states iter.Seq2[State, error], isWanted func(State) bool) (state State) {
	for state, err := range states {
		if isWanted(must(state, err)) {
			return state
		}
	}
	panic("the watch has ended without an error")
}

// open returns a new bucket, whose name also suits a lock.
func open(t *testing.T, options ...kv.BucketOption) (context.Context, *kv.Client, *kv.Bucket) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	client := must(kv.Connect(kv.Options{Timeout: patience}))
	t.Cleanup(func() { client.Close() })
	return ctx, client, must(client.Bucket(ctx, rand.Text(), options...))
}

func keys(id, secret string) aws.CredentialsProviderFunc {
	return func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
	}
}

func TestCallsOfSingleKeys(t *testing.T) {
	ctx, client, bucket := open(t)
	missing := must(bucket.Get(ctx, "k"))
	equal(t, missing, kv.Entry{})
	is(t, bucket.Put(ctx, "k", []byte{0, 255}, kv.IfVersion(missing.Version)), nil)
	is(t, bucket.Put(ctx, "k", nil, kv.IfAbsent), kv.ErrConditionFailed)
	entry := must(bucket.Get(ctx, "k"))
	equal(t, entry.Value, []byte{0, 255})
	is(t, bucket.Put(ctx, "k", make([]byte, 400_000), kv.IfVersion(entry.Version)), nil)
	is(t, bucket.Delete(ctx, "k", kv.IfVersion(entry.Version)), kv.ErrConditionFailed)
	is(t, bucket.Put(ctx, "k", make([]byte, 400_001)), kv.ErrInvalid)
	is(t, bucket.Delete(ctx, "k"), nil)
	is(t, bucket.Touch(ctx, "k"), kv.ErrConditionFailed)
	equal(t, []int64{must(bucket.Increment(ctx, "n", 0)), must(bucket.Increment(ctx, "n", -5))}, []int64{0, -5})
	is(t, bucket.Touch(ctx, "n", kv.TTL(time.Second)), nil)
	first(bucket.Watch(ctx, "n"), func(entry kv.Entry) bool { return !entry.Found })
	_, err := client.Bucket(ctx, rand.Text(), kv.MustExist)
	is(t, err, kv.ErrNotFound)
	equal(t, must(client.Bucket(ctx, bucket.Name(), kv.Ordered)).IsOrdered(), false)
}

// Concurrent calls share streams, and each must still get its own result.
func TestCallsOfManyGoroutinesKeepTheirResults(t *testing.T) {
	ctx, _, bucket := open(t)
	var callers sync.WaitGroup
	for caller := range 100 {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for round := range 10 {
				key, value := fmt.Sprint(caller, "/", round), []byte(rand.Text())
				if caller == 0 && round == 9 {
					value = make([]byte, 100_000)
				}
				must(bucket.Increment(ctx, "sum", 1))
				must(0, bucket.Put(ctx, key, value, kv.IfAbsent))
				refused := bucket.Put(ctx, key, nil, kv.IfAbsent)
				if !errors.Is(refused, kv.ErrConditionFailed) || !slices.Equal(must(bucket.Get(ctx, key)).Value, value) {
					t.Errorf("%s has another value after %v", key, refused)
				}
			}
		}()
	}
	callers.Wait()
	equal(t, string(must(bucket.Get(ctx, "sum")).Value), "1000")
}

func TestCallsOfManyKeys(t *testing.T) {
	ctx, _, bucket := open(t, kv.Ordered)
	var names, listed []string
	puts := map[string][]byte{}
	for i := range 30 {
		names = append(names, fmt.Sprintf("p/%02d", i))
		puts[names[i]] = slices.Repeat([]byte{byte(i)}, 100_000)
	}
	is(t, bucket.BatchWrite(ctx, puts, []string{"q"}), nil)
	for key, err := range bucket.List(ctx, "p/") {
		listed = append(listed, must(key, err))
	}
	equal(t, listed, names)
	equal(t, reflect.DeepEqual(must(bucket.Entries(ctx, "p/")), puts), true)
	equal(t, first(bucket.WatchPrefix(ctx, "p/"), func(kv.PrefixState) bool { return true }).Changed, names)
	found := must(bucket.BatchGet(ctx, "q", "p/07"))
	equal(t, []bool{found[0].Found, found[1].Value[0] == 7, bucket.IsOrdered()}, []bool{false, true, true})
	change := bucket.Transaction().IfAbsent("q").IfPresent("p/01").IfVersion("p/07", found[1].Version).Put("q", nil).Delete("p/01")
	is(t, change.Commit(ctx), nil)
	is(t, change.Commit(ctx), kv.ErrConditionFailed)
	equal(t, must(bucket.DeletePrefix(ctx, "p/")), 29)
}

func TestCallsOfAKeptKeyReachAWatch(t *testing.T) {
	ctx, _, bucket := open(t, kv.Ordered)
	next, stop := iter.Pull2(bucket.WatchPrefix(ctx, "workers/"))
	defer stop()
	expect := func(count int, changed ...string) {
		state, err, _ := next()
		equal(t, []any{state.Len(), state.Changed, err}, []any{count, changed, nil})
	}
	expect(0)
	kept := must(bucket.Keep(ctx, "workers/1", []byte("here"), 6*time.Second))
	expect(1, "workers/1")
	time.Sleep(9 * time.Second)
	equal(t, string(must(bucket.Get(ctx, "workers/1")).Value), "here")
	is(t, kept.Release(), nil)
	expect(0, "workers/1")
	kept = must(bucket.Keep(ctx, "workers/1", nil, 3*time.Second))
	is(t, bucket.Put(ctx, "workers/1", []byte("other")), nil)
	<-kept.Context().Done()
	is(t, kept.Release(), kv.ErrLost)
	equal(t, string(must(bucket.Get(ctx, "workers/1")).Value), "other")
}

func TestCallsOfALockExcludeEachOther(t *testing.T) {
	ctx, client, bucket := open(t)
	var workers sync.WaitGroup
	for range 20 {
		workers.Go(func() {
			lock := must(client.Lock(ctx, bucket.Name()))
			defer lock.Release()
			found := must(bucket.BatchGet(ctx, "count", "token"))
			puts := map[string][]byte{"count": text(number(found[0].Value) + 1), "token": text(lock.Token())}
			if err := bucket.BatchWrite(ctx, puts, nil); err != nil || number(found[1].Value) >= lock.Token() {
				t.Errorf("the token %d follows %s: %v", lock.Token(), found[1].Value, err)
			}
		})
	}
	workers.Wait()
	equal(t, string(must(bucket.Get(ctx, "count")).Value), "20")
}

func TestCallsOfAnElection(t *testing.T) {
	ctx, client, bucket := open(t)
	locks, name := client.Locks("elections"), bucket.Name()
	lock := must(locks.Lock(ctx, name, kv.Value("ada"), kv.Term(time.Hour), kv.RemoveOnRelease))
	equal(t, first(locks.WatchLock(ctx, name), func(holder kv.Holder) bool { return holder.Token != 0 }),
		kv.Holder{Token: lock.Token(), Value: []byte("ada")})
	_, err := locks.Lock(ctx, name, kv.WaitMax(0))
	is(t, err, kv.ErrConditionFailed)
	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err = locks.Lock(brief, name, kv.Term(time.Hour))
	is(t, err, context.DeadlineExceeded)
	client.Close()
	locks = must(kv.Connect(kv.Options{Timeout: patience})).Locks("elections")
	first(locks.WatchLock(ctx, name), func(holder kv.Holder) bool { return holder.Token == 0 })
	is(t, must(locks.Lock(ctx, name)).Release(), nil)
}

func TestStartGivesAServerToACachingClient(t *testing.T) {
	t.Parallel()
	server := ringleadertest.Start(t)
	client := must(kv.Connect(kv.Options{Addresses: []string{server.GRPCAddress}, Timeout: patience, Cache: true}))
	defer client.Close()
	bucket := must(client.Bucket(t.Context(), "own"))
	is(t, bucket.Put(t.Context(), "k", []byte("v")), nil)
	for deadline := time.Now().Add(patience); client.CacheStatistics().Hits < 2; {
		equal(t, time.Now().Before(deadline), true)
		entry := must(bucket.Get(t.Context(), "k"))
		equal(t, string(entry.Value), "v")
		entry.Value[0] = 'x' // This must not reach the cache.
	}
}

func TestFencingOfTheSDKAndOfACommit(t *testing.T) {
	ctx, client, bucket := open(t)
	db := dynamodb.New(dynamodb.Options{BaseEndpoint: aws.String(os.Getenv("AWS_ENDPOINT_URL")), Region: "us-east-1",
		Credentials: keys("local", "local")})
	lock := must(client.Lock(ctx, bucket.Name(), kv.Term(9*time.Second)))
	write := func(value string) error {
		_, err := db.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{TransactItems: []types.TransactWriteItem{
			lock.Check(), {Put: &types.Put{TableName: aws.String(bucket.Name()), Item: map[string]types.AttributeValue{
				"key": &types.AttributeValueMemberS{Value: "k"}, "value": &types.AttributeValueMemberS{Value: value}}}}}})
		return err
	}
	is(t, bucket.Transaction().IfHeld(lock).Put("k", nil).Commit(ctx), nil)
	is(t, write("held"), nil)
	must(exec.Command("ringctl", "locks", "break", bucket.Name()).Output())
	equal(t, errors.As(write("lost"), new(*types.TransactionCanceledException)), true)
	fenced := bucket.Transaction().IfHeld(lock).IfAbsent("k").Put("k", nil).Commit(ctx)
	is(t, fenced, kv.ErrFenceLost)
	is(t, fenced, kv.ErrConditionFailed)
	<-lock.Context().Done()
	is(t, context.Cause(lock.Context()), kv.ErrLost)
	equal(t, string(must(bucket.Get(ctx, "k")).Value), "held")
}

func TestSecuredClusterRefusesAWrongSecret(t *testing.T) {
	client := must(kv.Connect(kv.Options{Timeout: patience, Credentials: keys(os.Getenv("AWS_ACCESS_KEY_ID"), "wrong")}))
	defer client.Close()
	_, err := client.Bucket(t.Context(), "config")
	is(t, err, kv.ErrAccessDenied)
}

func TestSecuredClientCallsOnlyAGatewayOrCoordinatorOfItsCluster(t *testing.T) {
	own, foreign := filepath.Dir(os.Getenv("RING_CERTIFICATES")), filepath.Join(t.TempDir(), "secrets")
	must(exec.Command("ringctl", "security", "init", foreign).Output())
	for folder, isTrusted := range map[string]bool{own + "/gateway": true, own + "/node": false, foreign + "/gateway": false} {
		identity := must(tls.LoadX509KeyPair(folder+"/identity.pem", folder+"/identity.pem"))
		var wasCalled atomic.Bool
		server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&identity)),
			grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { wasCalled.Store(true); return nil }))
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		go server.Serve(listener)
		client := must(kv.Connect(kv.Options{Addresses: []string{listener.Addr().String()}, Timeout: 5 * time.Second}))
		_, err := client.Bucket(t.Context(), "config")
		client.Close()
		server.Stop()
		if wasCalled.Load() != isTrusted {
			t.Errorf("%s: %v", folder, err)
		}
	}
}
