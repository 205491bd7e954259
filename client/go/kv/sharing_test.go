package kv

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"ringleader.invalid/ringleader.git/client/go/kv/kvpb"
)

// crowded returns a bucket whose next call is shared, as if others were in flight.
func crowded(t *testing.T, scripts scripts) (*scripted, *Bucket) {
	server, bucket := connect(t, patience, scripts)
	channel := must(bucket.client.servers.take())
	channel.sharing.inFlight.Store(sharesFrom)
	bucket.client.servers.giveBack(channel)
	return server, bucket
}

func only(result *kvpb.CallResult) []answer {
	return []answer{{&kvpb.CallsResponse{Results: []*kvpb.CallResult{result}}}}
}

func TestASharedCallHasItsOwnResultAndDeadline(t *testing.T) {
	server, bucket := crowded(t, scripts{"Calls": append(
		only(&kvpb.CallResult{Response: must(proto.Marshal(&kvpb.Value{Found: true, Value: []byte("v")}))}),
		only(&kvpb.CallResult{Code: uint32(codes.FailedPrecondition)})...)})
	equal(t, must(bucket.Get(context.Background(), "k")).Value, 'v')
	hasKinds(t, bucket.Put(context.Background(), "k", nil, IfAbsent), ErrConditionFailed)
	equal(t, server.methods(), "Calls", "Calls")
	timeout := time.Duration(requests[kvpb.CallsRequest](server, "Calls")[0].Calls[0].TimeoutMs) * time.Millisecond
	if timeout <= 0 || timeout > patience+time.Millisecond {
		t.Fatalf("the call has the timeout %v", timeout)
	}
}

func TestACallGoesAloneToAnOlderServerAndForALargeValue(t *testing.T) {
	for _, script := range [][]answer{{{codes.Unimplemented}}, only(&kvpb.CallResult{IsTooLarge: true})} {
		server, bucket := crowded(t, scripts{"Calls": script, "Get": {{&kvpb.Value{Found: true, Value: []byte("v")}}}})
		equal(t, must(bucket.Get(context.Background(), "k")).Value, 'v')
		equal(t, server.methods(), "Calls", "Get")
	}
}

func TestAWriteKeepsItsIdWhenItsStreamEndsWithoutItsResult(t *testing.T) {
	server, bucket := crowded(t, scripts{"Calls": {{}, {codes.Unimplemented}}})
	hasKinds(t, bucket.Put(context.Background(), "k", nil))
	var first kvpb.PutRequest
	hasKinds(t, proto.Unmarshal(requests[kvpb.CallsRequest](server, "Calls")[0].Calls[0].Request, &first))
	retry := requests[kvpb.PutRequest](server, "Put")[0].Call
	equal(t, []any{retry.Id, retry.Attempt}, any(first.Call.Id), any(uint32(2)))
}

func TestTheStreamEndsWhenItsLastCallerLeaves(t *testing.T) {
	server, bucket := crowded(t, scripts{"Calls": {{silence}}})
	channel := must(bucket.client.servers.take())
	defer bucket.client.servers.giveBack(channel)
	joined, result := channel.join(&kvpb.SharedCall{Method: "Get"}, nil, time.Hour)
	until(t, func() bool { return len(server.methods()) == 1 })
	joined.leave()
	if (<-result).err == nil {
		t.Fatal("the call has a result")
	}
	equal(t, []int64{bucket.client.servers.aloneUntil.Load()}, 0)
}

func TestAStreamCarriesOnlyWhatASlowLinkTakesInTime(t *testing.T) {
	_, bucket := crowded(t, nil)
	channel := must(bucket.client.servers.take())
	defer bucket.client.servers.giveBack(channel)
	full := &group{silence: time.Hour, bytes: groupBytesMax}
	channel.sharing.gathering = full
	joined, result := channel.join(&kvpb.SharedCall{Method: "Get", Request: []byte{0}}, nil, time.Hour)
	if <-result; joined == full {
		t.Fatal("the call has joined a full group")
	}
	if bucket.client.servers.aloneUntil.Load() == 0 {
		t.Fatal("the failure of a stream has not reached the client's other channels")
	}
}
