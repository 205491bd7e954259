// SharedCalls is the stream of KeyValue.Calls. To each call in it, it looks like a connection of
// that call's own, so the calls take the same path as those that come alone.
//
// Invariants
//   1. The handler of each call gets OnEnd exactly once: with its result, or when the stream ends.
//   2. One message is being sent at a time. The results that gather meanwhile share the next, and
//      count as unread in the budget.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_SHARED_CALLS_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_SHARED_CALLS_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/base/mutex.h"
#include "common/flow/byte_budget.h"
#include "common/net/network.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::gateway {

class SharedCalls : public std::enable_shared_from_this<SharedCalls> {
 public:
  // Returns the handler of a call that answers through the given Call, or null if its method may
  // not be shared.
  using Accept = absl::FunctionRef<std::shared_ptr<CallHandler>(const kv::v1::SharedCall&,
                                                                std::shared_ptr<Call>)>;

  SharedCalls(const std::shared_ptr<Call>& stream, const std::string& peer,
              std::shared_ptr<flow::ByteBudget> budget);

  // These are the events of the stream's handler.
  void Begin(kv::v1::CallsRequest request, Accept accept);
  void NoteSendIdle();
  void NoteEnd();

 private:
  class Part;

  void Deliver(kv::v1::CallResult result);
  void SendResults() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountUnread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<Call> stream_;
  flow::ByteBudget::Reader reader_;
  Mutex mutex_;
  std::vector<std::shared_ptr<CallHandler>> handlers_ ABSL_GUARDED_BY(mutex_);  // null once ended
  std::deque<kv::v1::CallResult> results_ ABSL_GUARDED_BY(mutex_);
  size_t unsent_ ABSL_GUARDED_BY(mutex_) = 0;  // calls
  uint64_t unread_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t sending_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t counted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_sending_ ABSL_GUARDED_BY(mutex_) = false;  // or a task will
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_SHARED_CALLS_H_
