package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// LockOption is a Value, a Term, a WaitMax or RemoveOnRelease.
type LockOption interface{ applyToLock(*lockSettings) }

// Value is the holder's value, which WatchLock reports. It makes the lock an election.
type Value []byte

// Term is the time after which a lock is lost without a renewal: from 3 seconds to an hour, and by default 30 seconds.
type Term time.Duration

// WaitMax makes Lock return ErrConditionFailed if a live holder still has the lock after this time, which may be 0.
type WaitMax time.Duration

type removeOnRelease bool

// RemoveOnRelease also deletes the lock's item at the release. It is for names that are seldom used twice.
const RemoveOnRelease removeOnRelease = true

type lockSettings struct {
	value    []byte
	term     time.Duration
	waitEnds time.Time // zero for an unlimited wait
	removes  bool
}

func (v Value) applyToLock(s *lockSettings)           { s.value = v }
func (t Term) applyToLock(s *lockSettings)            { s.term = time.Duration(t) }
func (w WaitMax) applyToLock(s *lockSettings)         { s.waitEnds = time.Now().Add(time.Duration(w)) }
func (r removeOnRelease) applyToLock(s *lockSettings) { s.removes = bool(r) }

// LockTable is a table of locks. The first use creates it.
type LockTable struct {
	client *Client
	name   string
}

// Locks returns another table of locks than "ringleader-locks".
func (c *Client) Locks(table string) LockTable {
	return LockTable{c, table}
}

// Lock waits for a lock of the default table, as LockTable.Lock does.
func (c *Client) Lock(ctx context.Context, name string, options ...LockOption) (*Lock, error) {
	return c.Locks("").Lock(ctx, name, options...)
}

// WatchLock follows a lock of the default table, as LockTable.WatchLock does.
func (c *Client) WatchLock(ctx context.Context, name string, onStatus ...OnStatus) iter.Seq2[Holder, error] {
	return c.Locks("").WatchLock(ctx, name, onStatus...)
}

// Holder is the state of a lock.
type Holder struct {
	Token uint64 // 0 while the lock is free
	Value []byte
}

// WatchLock is like Bucket.Watch for the holder of a lock.
func (t LockTable) WatchLock(ctx context.Context, name string, onStatus ...OnStatus) iter.Seq2[Holder, error] {
	request := &kvpb.WatchLockRequest{Lock: &kvpb.LockName{Name: name, Table: t.name}, Heartbeats: true}
	return watch(ctx, t.client, kvpb.KeyValue_WatchLock_FullMethodName, request, onStatus,
		wholeStates((*kvpb.WatchLockResponse).GetState,
			func(holder *kvpb.Holder) Holder { return Holder{Token: holder.Token, Value: holder.Value} }))
}

// Lock is one acquisition of a lock. It is held for a term from the sending of its last successful renewal.
type Lock struct {
	claim
	settings lockSettings
	holding  *kvpb.Holding // nil before an offer
	token    uint64

	mutex     sync.Mutex
	termBegan time.Time
}

// Lock waits in the lock's queue, also through an outage, and then renews the lock until Release or Client.Close. The
// end of the context ends the wait. Later it ends only Lock.Context, so the work can stop before the release.
func (t LockTable) Lock(ctx context.Context, name string, options ...LockOption) (*Lock, error) {
	l := &Lock{settings: lockSettings{term: 30 * time.Second}}
	for _, option := range options {
		option.applyToLock(&l.settings)
	}
	if err := l.begin(ctx, t.client, fmt.Sprintf("the lock %q", name), l.settings.term); err != nil {
		return nil, err
	}
	err := l.acquire(&kvpb.LockRequest{Lock: &kvpb.LockName{Name: name, Table: t.name}, Value: l.settings.value,
		Client: t.client.name, TermMs: milliseconds(l.term)})
	if err != nil {
		go l.finish(l.giveUp)
		return nil, err
	}
	go func() {
		l.maintain()
		l.finish(l.giveUp)
	}()
	return l, nil
}

func (l *Lock) acquire(request *kvpb.LockRequest) error {
	for failures := 0; sleep(l.work, l.client.servers.pause(failures)); {
		var err error
		if l.holding == nil {
			if err = l.awaitOffer(request); err == nil {
				failures = 0
			}
		}
		if err == nil {
			l.termBegan, err = l.renew(l.work, l.attemptTimeout())
			if errors.Is(err, ErrConditionFailed) {
				l.holding = nil
				continue
			}
		}
		waitEnds := l.settings.waitEnds
		switch {
		case l.work.Err() != nil:
		case err == nil:
			// After a pause of this process, the program would get a lock that is nearly over.
			if elapsed(l.termBegan) < l.term/3 {
				return nil
			}
		case errors.Is(err, ErrUnavailable) && (waitEnds.IsZero() || time.Since(waitEnds) < l.client.timeout):
			failures++
		default:
			return err
		}
	}
	return ended(l.work)
}

func (l *Lock) awaitOffer(request *kvpb.LockRequest) error {
	if !l.settings.waitEnds.IsZero() {
		request.WaitMs = aws.Int64(milliseconds(time.Until(l.settings.waitEnds)))
	}
	for message, err := range stream[kvpb.LockResponse](l.work, l.client, kvpb.KeyValue_Lock_FullMethodName, request) {
		if err != nil {
			return err
		}
		request.Place = cmp.Or(message.Place, request.Place)
		if message.Offer != nil {
			l.holding, l.token = message.Offer, message.Token
			break
		}
	}
	return nil
}

// renew makes one attempt, and returns a moment before its sending.
func (l *Lock) renew(ctx context.Context, timeout time.Duration) (time.Time, error) {
	sentAt := time.Now()
	request := &kvpb.RenewRequest{Holding: l.holding, TermMs: milliseconds(l.term)}
	return sentAt, l.client.send(ctx, kvpb.KeyValue_Renew_FullMethodName, request, &kvpb.Done{}, timeout, timeout)
}

// elapsed also asks the time of day, because the monotonic clock stops while the machine sleeps.
func elapsed(since time.Time) time.Duration {
	now := time.Now()
	return max(now.Sub(since), now.Round(0).Sub(since))
}

// left returns the rest of the term, and loses the lock if there is none. It then counts the renewal that was sent at
// that moment, unless it is zero. The program may have seen the end of the term, so a late answer revives nothing.
func (l *Lock) left(renewal time.Time) time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if elapsed(l.termBegan) >= l.term {
		l.lose(fmt.Errorf("no renewal has succeeded for %v", l.term))
	} else if !renewal.IsZero() {
		l.termBegan = renewal
	}
	return l.term - elapsed(l.termBegan)
}

// maintain renews after each third of the term, until the loss or the release.
func (l *Lock) maintain() {
	failures := 0
	for left := l.left(time.Time{}); l.held.Err() == nil; left = l.left(time.Time{}) {
		if early := left - l.term*2/3; early > 0 {
			sleep(l.held, min(early, time.Second)) // A timer does not count the machine's sleep.
			continue
		}
		switch sentAt, err := l.renew(l.held, max(1, min(l.attemptTimeout(), left))); {
		case err == nil:
			failures = 0
			l.left(sentAt)
		case errors.Is(err, ErrUnavailable):
			failures++
			sleep(l.held, min(l.client.servers.pause(failures), l.left(time.Time{})))
		default:
			l.lose(err)
		}
	}
}

// giveUp also follows a loss, because a renewal without an answer may have extended the lock.
func (l *Lock) giveUp() error {
	if l.holding == nil {
		return nil
	}
	request := &kvpb.UnlockRequest{Holding: l.holding, Remove: l.settings.removes, Call: newCall()}
	return l.client.callWithin(context.Background(), kvpb.KeyValue_Unlock_FullMethodName, request, &kvpb.Done{},
		l.client.cleanUpTimeout(), l.attemptTimeout())
}

// IsHeld is never true for two holders. It reads the clock, so it is exact even just after a pause of this process.
func (l *Lock) IsHeld() bool {
	return l.left(time.Time{}) > 0 && l.held.Err() == nil
}

// Release gives the lock up. It returns ErrLost if the lock was lost before. After another error, it ends with its term.
func (l *Lock) Release() error {
	l.left(time.Time{})
	return l.release()
}

// Token returns the fencing token, which exceeds those of all earlier holders.
func (l *Lock) Token() uint64 {
	return l.token
}

// Check returns an item for the SDK's TransactWriteItems, which cancels the transaction of a former holder.
func (l *Lock) Check() types.TransactWriteItem {
	return types.TransactWriteItem{ConditionCheck: &types.ConditionCheck{
		TableName:           aws.String(cmp.Or(l.holding.GetLock().GetTable(), "ringleader-locks")),
		Key:                 map[string]types.AttributeValue{"name": &types.AttributeValueMemberS{Value: l.holding.GetLock().GetName()}},
		ConditionExpression: aws.String("holder = :holder"),
		ExpressionAttributeValues: map[string]types.AttributeValue{
			":holder": &types.AttributeValueMemberN{Value: strconv.FormatUint(l.holding.Holder, 10)}},
	}}
}
