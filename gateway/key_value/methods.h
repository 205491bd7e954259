// The methods of kv.proto. Each runs on the executor of the call's shard, and ends the call.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_METHODS_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_METHODS_H_

#include <functional>
#include <string>

#include "client/key_value/locks/lock_holding.h"
#include "client/key_value/value_messages.h"
#include "client/key_value/watches/watched_reads.h"
#include "gateway/key_value/served_call.h"

namespace ringleader::gateway {

using key_value::OpenedTable;

// bucket_methods.cc
void Serve(const CallPointer& call, kv::v1::OpenBucketRequest request);
void Serve(const CallPointer& call, kv::v1::GetRequest request);
void Serve(const CallPointer& call, kv::v1::BatchGetRequest request);
void Serve(const CallPointer& call, kv::v1::PageRequest request);
void Serve(const CallPointer& call, kv::v1::PutRequest request);
void Serve(const CallPointer& call, kv::v1::DeleteRequest request);
void Serve(const CallPointer& call, kv::v1::IncrementRequest request);
void Serve(const CallPointer& call, kv::v1::TouchRequest request);
void Serve(const CallPointer& call, kv::v1::UpdateRequest request);
void Serve(const CallPointer& call, kv::v1::BatchWriteRequest request);
void Serve(const CallPointer& call, kv::v1::DeletePrefixRequest request);
void Serve(const CallPointer& call, kv::v1::KeepRequest request);

// commit_method.cc, list_method.cc and changes_method.cc
void Serve(const CallPointer& call, kv::v1::CommitRequest request);
void Serve(const CallPointer& call, kv::v1::ListRequest request);
void Serve(const CallPointer& call, kv::v1::ChangesRequest request);

// watch_methods.cc
void Serve(const CallPointer& call, kv::v1::WatchRequest request);
void Serve(const CallPointer& call, kv::v1::WatchPrefixRequest request);
void Serve(const CallPointer& call, kv::v1::WatchLockRequest request);

// lock_methods.cc
void Serve(const CallPointer& call, kv::v1::LockRequest request);
void Serve(const CallPointer& call, kv::v1::RenewRequest request);
void Serve(const CallPointer& call, kv::v1::UnlockRequest request);

absl::Status CheckBatchSize(int keys);
// Returns the request's own bucket, or that of its first part.
absl::string_view BucketOfCommit(const kv::v1::CommitRequest& request);
absl::string_view TableOfLock(const kv::v1::LockName& lock);
absl::StatusOr<key_value::LockHolding> HoldingOf(ServedCall& call, const kv::v1::Holding& holding);

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_METHODS_H_
