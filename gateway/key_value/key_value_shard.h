// KeyValueShard is one worker's part of the key-value service: the library's Runtime on that
// worker's executor, and the requests that are under way. It answers those when it is destroyed,
// because the library's coroutines end only by an answer.
//
// Threads: the worker's executor. Any thread may call Post and `runtime`.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SHARD_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SHARD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "client/key_value/opened_table.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/key_value/key_value_service.h"
#include "gateway/key_value/lock_waiters.h"

namespace ringleader::gateway {

class KeyValueShard final : private client::BucketSender {
 public:
  KeyValueShard(const KeyValueParts& parts, DataPath& path,
                std::shared_ptr<flow::ByteBudget> budget, uint64_t seed);
  ~KeyValueShard() override;
  KeyValueShard(const KeyValueShard&) = delete;
  KeyValueShard& operator=(const KeyValueShard&) = delete;

  // The response to a get has its table's incarnation. `done` may run before this returns.
  void Execute(const GatewayCall& call, const GatewayCall::Patience& patience,
               data::v1::Request request, client::ResponseCallback done);
  // Returns the bucket with a way to it that belongs to no call, and so checks no permission. It is
  // for a read that outlasts a call or its deadline, after ServedCall::MayContinue.
  key_value::OpenedTable Unchecked(const key_value::OpenedTable& bucket) {
    return {{std::shared_ptr<void>(), static_cast<BucketSender*>(this)},
            *runtime_,
            bucket.name(),
            bucket.is_ordered()};
  }
  void Post(Task task) { path_.executor().Post(std::move(task)); }

  const KeyValueParts& parts() const { return parts_; }
  LockWaiters& lock_waiters() { return lock_waiters_; }
  const std::shared_ptr<ListedStates>& listed() const { return parts_.listed; }
  DataPath& path() const { return path_; }
  key_value::Runtime& runtime() const { return *runtime_; }

 private:
  void Execute(data::v1::Request request, client::ResponseCallback done) override;
  void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                   const google::protobuf::MessageLite& request,
                   Callback<coordinator::v1::TableResponse> done) override;

  const KeyValueParts& parts_;
  DataPath& path_;
  const std::shared_ptr<key_value::Runtime> runtime_;
  std::map<uint64_t, client::ResponseCallback> unanswered_;
  uint64_t requests_ = 0;
  LockWaiters lock_waiters_;
  bool is_closed_ = false;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SHARD_H_
