package kv

import (
	"strconv"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

func changed(position string, changes ...*kvpb.Change) *kvpb.ChangesResponse {
	return &kvpb.ChangesResponse{Position: position, Changes: changes}
}

func TestAFeedReconnectsWithItsLastPosition(t *testing.T) {
	t.Parallel()
	statuses := make(chan error, 9)
	server, bucket := connect(t, patience, scripts{"Changes": {
		{changed("1", &kvpb.Change{Key: "k", Value: []byte{}, ExpiresAtMs: 5}), changed("2"), changed(""), codes.Unavailable},
		{&kvpb.ChangesResponse{RenewsPosition: true}, changed("3", &kvpb.Change{Key: "k", OldValue: []byte{}}), codes.OutOfRange}}})
	next := pull(t, bucket.Changes(t.Context(), "", After("0"), Limit(7), OnStatus(func(err error) { statuses <- err })))
	put, renewal, deleted := must(next()), must(next()), must(next())
	equal(t, []string{put.Position, renewal.Position, deleted.Position}, "1", "2", "3")
	equal(t, []bool{put.Changes[0].Found, put.Changes[0].OldFound, deleted.Changes[0].Found, deleted.Changes[0].OldFound},
		true, false, false, true)
	equal(t, []int{len(renewal.Changes), int(put.Changes[0].ExpiresAt.UnixMilli())}, 0, 5)
	_, err := next()
	hasKinds(t, err, ErrPositionLost)
	hasKinds(t, <-statuses, ErrUnavailable)
	hasKinds(t, <-statuses)
	sent := requests[kvpb.ChangesRequest](server, "Changes")
	equal(t, []any{sent[0].After, sent[1].After, sent[1].Limit, sent[1].Heartbeats}, "0", "2", any(uint32(7)), true)
}

// The loop stalls for longer than a server may be silent, while the server has 100 MB to send.
func TestASlowLoopHoldsItsFeedBackAndNoOtherCall(t *testing.T) {
	t.Parallel()
	const messages = 400
	fed := make(chan any, messages)
	for number := range messages {
		fed <- changed(strconv.Itoa(number), &kvpb.Change{Key: "k", Value: make([]byte, 250_000)})
	}
	server, bucket := connect(t, patience, scripts{"Changes": {{fed}}})
	next := pull(t, bucket.Changes(t.Context(), ""))
	must(next())
	time.Sleep(silenceMax + time.Second)
	must(bucket.Get(t.Context(), "k"))
	if taken := messages - len(fed); taken > 40 {
		t.Fatalf("the server has sent %d messages", taken)
	}
	for number := 1; number < messages; number++ {
		equal(t, []string{must(next()).Position}, strconv.Itoa(number))
	}
	equal(t, server.methods(), "Changes", "Get")
}

func TestHistoryIsRefusedByAServerThatIgnoresIt(t *testing.T) {
	t.Parallel()
	_, bucket := connect(t, patience, nil)
	_, err := bucket.client.Bucket(t.Context(), "b", History)
	mentions(t, err, "0.13")
}
