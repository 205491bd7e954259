package kv

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"math"
	"time"

	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// PageOption is an After, a Limit or Reverse.
type PageOption interface{ applyToPage(*kvpb.PageRequest) error }

// After is where a read continues: the Next of a page, or the Position of a batch of changes. An empty one is the start.
type After string

// Limit is the most entries of a page, up to 10,000 and by default 50, or the most changes of a batch, up to 1,000.
type Limit int

type reverse bool

// Reverse makes a page run from the last key to the first.
const Reverse reverse = true

func (l Limit) checked() (uint32, error) {
	if l < 1 {
		return 0, failure(ErrInvalid, "a Limit must be positive, not %d", l)
	}
	return uint32(min(l, math.MaxInt32)), nil
}

func (a After) applyToPage(request *kvpb.PageRequest) error {
	request.After = string(a)
	return nil
}

func (l Limit) applyToPage(request *kvpb.PageRequest) (err error) {
	request.Limit, err = l.checked()
	return err
}

func (r reverse) applyToPage(request *kvpb.PageRequest) error {
	request.Reverse = bool(r)
	return nil
}

// TypedPage is a part of a prefix.
type TypedPage[T any] struct {
	Entries []TypedPageEntry[T] // fewer than the limit only at the end, or beyond about 1 MiB
	Next    string              // for the After of the next page; empty at the end
}

// TypedPageEntry is a key with its state.
type TypedPageEntry[T any] struct {
	Key       string
	Value     T
	Version   uint64
	ExpiresAt time.Time // as in Entry
}

type (
	// Page is a part of a prefix in a bucket of bytes.
	Page = TypedPage[[]byte]
	// PageEntry is an entry of a Page.
	PageEntry = TypedPageEntry[[]byte]
)

// Page returns some entries of a prefix, in the order of their keys. It costs the same at any place in the prefix. Each
// value was current at some time during the call.
func (b *Bucket) Page(ctx context.Context, prefix string, options ...PageOption) (Page, error) {
	request, response := &kvpb.PageRequest{Bucket: b.name, Prefix: prefix}, &kvpb.PageResponse{}
	for _, option := range options {
		if err := option.applyToPage(request); err != nil {
			return Page{}, err
		}
	}
	if err := b.client.call(ctx, kvpb.KeyValue_Page_FullMethodName, request, response); err != nil {
		return Page{}, err
	}
	page := Page{Entries: make([]PageEntry, len(response.Entries)), Next: response.Next}
	for i, entry := range response.Entries {
		page.Entries[i] = PageEntry{entry.Key, entry.Value, entry.Version, expiryOf(entry.ExpiresAtMs)}
	}
	return page, nil
}

// List yields the keys of a prefix in order, and reads them page by page. An error ends the loop.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		request := &kvpb.ListRequest{Bucket: b.name, Prefix: prefix, KeysOnly: true}
		for {
			page := &kvpb.ListResponse{}
			if err := b.client.call(ctx, kvpb.KeyValue_List_FullMethodName, request, page); err != nil {
				yield("", err)
				return
			}
			for _, entry := range page.Entries {
				if !yield(entry.Key, nil) {
					return
				}
			}
			if request.PageToken = page.NextPageToken; request.PageToken == "" {
				return
			}
		}
	}
}

// Entries returns the keys of a prefix with their values, as one state.
func (b *Bucket) Entries(ctx context.Context, prefix string) (map[string][]byte, error) {
	kept := b.client.cache.read(ctx, cachedList, b, prefix)
	if kept == nil {
		return b.client.readState(ctx, &kvpb.ListRequest{Bucket: b.name, Prefix: prefix})
	}
	found := map[string][]byte{}
	for _, entry := range kept.(*kvpb.ListResponse).Entries {
		found[entry.Key] = bytes.Clone(entry.Value)
	}
	return found, nil
}

// readState reads all pages of one state, and begins again if the servers have lost that state. A page with entries renews
// the timeout, so that a large prefix can take longer. After a restart it does not, because the call might never end.
func (c *Client) readState(ctx context.Context, request *kvpb.ListRequest) (map[string][]byte, error) {
	if ctx.Err() != nil {
		return nil, ended(ctx)
	}
	found, deadline, failures, hasRestarted := map[string][]byte{}, time.Now().Add(c.timeout), 0, false
	lastFailure := failure(ErrUnavailable, "the server is still reading the prefix; raise Timeout, or use Page")
	for left := c.timeout; left > 0 && ctx.Err() == nil; left = time.Until(deadline) {
		if c.life.Err() != nil {
			return nil, ErrClosed
		}
		page := &kvpb.ListResponse{}
		switch err := c.send(ctx, kvpb.KeyValue_List_FullMethodName, request, page, attemptMax, left); {
		case err == nil:
			for _, entry := range page.Entries {
				found[entry.Key] = entry.Value
			}
			if request.PageToken = page.NextPageToken; request.PageToken == "" {
				return found, nil
			}
			if !hasRestarted && len(page.Entries) > 0 {
				deadline, failures = time.Now().Add(c.timeout), 0
			}
			continue
		case request.PageToken != "" && (errors.Is(err, errAborted) || errors.Is(err, ErrConditionFailed)):
			clear(found)
			request.PageToken, hasRestarted, lastFailure = "", true, failure(ErrUnavailable, "%v", err)
		case errors.Is(err, ErrUnavailable):
			lastFailure = err
		default:
			return nil, withEnd(ctx, err)
		}
		failures++
		sleep(ctx, min(c.servers.pause(failures), time.Until(deadline)))
	}
	return nil, withEnd(ctx, timedOut(lastFailure))
}

// DeletePrefix deletes the keys of a prefix that is not empty, and returns their number. It is not atomic. It is never
// retried, because a second attempt would also delete newer keys. Without a deadline, it waits up to 10 minutes.
func (b *Bucket) DeletePrefix(ctx context.Context, prefix string) (uint64, error) {
	// This call finds a live server for the one attempt.
	if _, err := b.client.Bucket(ctx, b.name, MustExist); err != nil {
		return 0, err
	}
	timeout := 10 * time.Minute
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		timeout = time.Until(deadline) + time.Second // The context ends first, and so names the cause.
	}
	request, response := &kvpb.DeletePrefixRequest{Bucket: b.name, Prefix: prefix}, &kvpb.DeletePrefixResponse{}
	err := b.client.send(ctx, kvpb.KeyValue_DeletePrefix_FullMethodName, request, response, 0, timeout)
	if errors.Is(err, ErrUnavailable) || errors.Is(err, errUnexpected) {
		err = withEnd(ctx, unknownOutcome(err))
	}
	return response.Deleted, err
}
