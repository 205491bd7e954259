package kv

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"
)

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
