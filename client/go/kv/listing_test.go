package kv

import (
	"maps"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

func listed(token string, keys ...string) answer {
	page := &kvpb.ListResponse{NextPageToken: token}
	for _, key := range keys {
		page.Entries = append(page.Entries, &kvpb.Entry{Key: key})
	}
	return answer{page}
}

func TestEntriesBeginAgainWhenTheirStateIsGone(t *testing.T) {
	t.Parallel()
	server, bucket := connect(t, patience, scripts{"List": {listed("1", "a"), {codes.Aborted}, listed("2", "b"),
		{codes.FailedPrecondition}, listed("3"), listed("4", "c"), {codes.Unavailable}, listed("", "d")}})
	equal(t, slices.Sorted(maps.Keys(must(bucket.Entries(t.Context(), "")))), "c", "d")
	var tokens []string
	for _, request := range requests[kvpb.ListRequest](server, "List") {
		tokens = append(tokens, request.PageToken)
	}
	equal(t, tokens, "", "1", "", "2", "", "3", "4", "4")
}

// Each failure follows a page, which must not renew the timeout.
func TestEntriesThatKeepFailingEndWithTheTimeout(t *testing.T) {
	t.Parallel()
	for _, round := range [][]answer{{listed("1", "a"), {codes.Aborted}}, {listed("1"), {codes.Unavailable}}} {
		_, bucket := connect(t, time.Second, scripts{"List": append(slices.Repeat(round, 300), listed(""))})
		_, err := bucket.Entries(t.Context(), "")
		hasKinds(t, err, ErrUnavailable)
	}
}
