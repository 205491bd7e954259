package kv

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

func TestAllAttemptsOfAWriteShareOneFreshID(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Put": {{codes.Unavailable}, {codes.Unknown}, {codes.DeadlineExceeded},
		{codes.ResourceExhausted}, {codes.Aborted}, {codes.Canceled}, {done}}})
	for range 2 {
		hasKinds(t, bucket.Put(t.Context(), "k", nil))
	}
	var attempts []uint32
	puts := requests[kvpb.PutRequest](server, "Put")
	for i, put := range puts {
		attempts = append(attempts, put.Call.Attempt)
		equal(t, []bool{put.Call.Id == puts[0].Call.Id}, i < 7)
	}
	equal(t, attempts, 1, 2, 3, 4, 5, 6, 7, 1)
}

func TestAWriteWithoutADefiniteAnswerHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		script []answer
		kind   error
	}{
		{[]answer{{codes.Unavailable}}, ErrUnknownOutcome},
		{[]answer{{codes.Internal}}, ErrUnknownOutcome},
		{[]answer{{codes.Unknown}, {codes.PermissionDenied}}, ErrUnknownOutcome},
		{[]answer{{codes.Unknown}, {codes.FailedPrecondition}}, ErrConditionFailed},
		{[]answer{{codes.PermissionDenied}}, ErrAccessDenied},
	} {
		_, bucket := connect(t, 5*time.Second, scripts{"Put": each.script})
		hasKinds(t, bucket.Put(t.Context(), "k", nil), each.kind)
	}
}

func TestTheEndOfAContextIsReportedWithTheOutcome(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Put": {{silence}}, "Get": {{silence}}})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for len(server.received()) == 0 {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	hasKinds(t, bucket.Put(ctx, "k", nil), ErrUnknownOutcome, context.Canceled)
	hasKinds(t, bucket.Put(ctx, "k", nil), context.Canceled)
	ctx, cancel = context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := bucket.Get(ctx, "k")
	hasKinds(t, err, ErrUnavailable, context.DeadlineExceeded)
}

func TestASilentServerIsLeftForANewConnection(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"Get": {{silence}, {&kvpb.Value{Found: true}}}})
	entry, calls := must(bucket.Get(t.Context(), "k")), server.received()
	equal(t, []bool{entry.Found, calls[0].peer == calls[1].peer}, true, false)
}

func TestDeadAddressesArePassedOver(t *testing.T) {
	server, _ := connect(t, patience, nil)
	closed := must(net.Listen("tcp", "127.0.0.1:0"))
	closed.Close()
	t.Setenv("RING_COORDINATORS", strings.Repeat(closed.Addr().String()+", ", 3)+server.address)
	for range 8 {
		client := must(Connect(Options{Timeout: patience}))
		must(client.Bucket(t.Context(), "b"))
		client.Close()
		_, err := client.Bucket(t.Context(), "b")
		hasKinds(t, err, ErrClosed)
	}
	equal(t, []int{len(server.received())}, 8)
}

func TestDeletePrefixIsSentOnce(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"DeletePrefix": {{codes.Unavailable}}})
	_, err := bucket.DeletePrefix(t.Context(), "p")
	hasKinds(t, err, ErrUnknownOutcome)
	equal(t, server.methods(), "OpenBucket", "DeletePrefix")
}

func TestInvalidInputIsNeverSent(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, nil)
	hasKinds(t, bucket.Put(t.Context(), "k", make([]byte, 6<<20)), ErrInvalid)
	hasKinds(t, bucket.Put(t.Context(), "\xff", nil), ErrInvalid)
	hasKinds(t, bucket.Put(t.Context(), "k", nil, TTL(0)), ErrInvalid)
	hasKinds(t, bucket.Transaction().Put("k", nil, TTL(-1)).Put("l", nil).Commit(t.Context()), ErrInvalid)
	_, err := pull(t, bucket.Watch(t.Context(), "\xff"))()
	hasKinds(t, err, ErrInvalid)
	_, err = bucket.Keep(t.Context(), "k", nil, time.Second)
	hasKinds(t, err, ErrInvalid)
	equal(t, server.methods())
	for _, options := range []Options{{Addresses: []string{"http://127.0.0.1:7000"}}, {Addresses: []string{"127.0.0.1"}},
		{Timeout: time.Hour}, {Certificates: t.TempDir()}, {Credentials: &profile{}}} {
		_, err = Connect(options)
		hasKinds(t, err, ErrInvalid)
	}
}

func TestAProfileSuppliesTheKeysAndIsReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	write := func(settings string) {
		text := "\ufeff[other]\r\naws_session_token = wrong\r\n[ work ]\r\n#role_arn = no\r\naws_access_key_id=ID\r\n"
		hasKinds(t, os.WriteFile(file, []byte(text+settings), 0o600))
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_CONFIG_FILE", file+"-missing")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_PROFILE", "work")
	write("aws_secret_access_key = a=\nrole_arn = arn")
	_, err := findKeys()
	hasKinds(t, err, ErrInvalid)
	write("aws_secret_access_key = a=")
	provider := must(findKeys())
	keys := must(provider.Retrieve(t.Context()))
	equal(t, []string{keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken}, "ID", "a=", "")
	write("aws_secret_access_key = b")
	until(t, func() bool { return must(provider.Retrieve(t.Context())).SecretAccessKey == "b" })
}
