package kv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// KeptKey is a key that lives while this client renews it, also through an outage. It is lost if another client puts
// it.
type KeptKey struct {
	claim
	request *kvpb.KeepRequest
}

// Keep stores a key, and renews it until Release or Client.Close. The key goes within the term, which is from 3 seconds
// to an hour, and two seconds after this process has died. After an error, the client deletes a key that may have been
// stored.
func (b *Bucket) Keep(ctx context.Context, key string, value []byte, term time.Duration) (*KeptKey, error) {
	k := &KeptKey{request: &kvpb.KeepRequest{Bucket: b.name, Key: key, Value: bytes.Clone(value),
		Owner: 1 + rand.Uint64N(math.MaxUint64), TermMs: milliseconds(term), Call: newCall()}}
	if err := k.begin(ctx, b.client, fmt.Sprintf("the kept key %q of %q", key, b.name), term); err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		k.finish(func() error { return nil })
		return nil, ended(ctx)
	}
	stored := make(chan error, 1)
	go k.run(stored)
	var err error
	select {
	case err = <-stored:
		if err != nil {
			return nil, err
		}
		return k, nil
	case <-ctx.Done():
		err = ended(ctx)
	case <-time.After(b.client.timeout):
		err = errors.New("no server has answered in time")
	}
	k.stop(err)
	return nil, withEnd(ctx, unknownOutcome(err))
}

// run lets the first call outlast its caller, because the deletion must not overtake it.
func (k *KeptKey) run(stored chan<- error) {
	sentAt := time.Now()
	err := k.client.callWithin(context.Background(), kvpb.KeyValue_Keep_FullMethodName, k.request, &kvpb.Done{},
		k.client.cleanUpTimeout(), attemptMax)
	stored <- err
	if err != nil && !errors.Is(err, ErrUnknownOutcome) {
		k.finish(func() error { return nil })
		return
	}
	if k.request.IsRenewal = true; err == nil {
		k.maintain(sentAt.Add(k.term / 3))
	}
	k.finish(k.giveUp)
}

func (k *KeptKey) maintain(due time.Time) {
	for sleep(k.held, time.Until(due)) {
		due, k.request.Call = time.Now().Add(k.term/3), newCall()
		// A renewal stores a missing key again, so the deletion must wait for its answer.
		err := k.client.callWithin(context.Background(), kvpb.KeyValue_Keep_FullMethodName, k.request, &kvpb.Done{},
			min(k.term, defaultTimeout), k.attemptTimeout())
		if errors.Is(err, ErrUnknownOutcome) {
			due = time.Now().Add(k.client.servers.pause(math.MaxInt))
		} else if err != nil {
			k.lose(err)
		}
	}
}

func (k *KeptKey) giveUp() error {
	if errors.Is(context.Cause(k.held), ErrLost) {
		return nil
	}
	request := &kvpb.DeleteRequest{Bucket: k.request.Bucket, Key: k.request.Key, Call: newCall(),
		Condition: &kvpb.DeleteRequest_IfOwner{IfOwner: k.request.Owner}}
	return k.client.callWithin(context.Background(), kvpb.KeyValue_Delete_FullMethodName, request, &kvpb.Done{},
		k.client.cleanUpTimeout(), attemptMax)
}

// IsHeld returns false after the loss or the release. It never becomes true again.
func (k *KeptKey) IsHeld() bool {
	return k.held.Err() == nil
}

// Release deletes the key. It returns ErrLost if the key was lost before. After another error, it ends with its term.
func (k *KeptKey) Release() error {
	return k.release()
}
