// ServedCall is one call of the key-value service, from its request to its end. It turns the
// library's errors into gRPC's, and counts the call against the service's limits and in its
// metrics.
//
// Threads: the network's, until the call is admitted, and then its shard's executor.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "client/key_value/open_table.h"
#include "common/metrics/request_metrics.h"
#include "gateway/key_value/caller_client.h"
#include "ringleader/bucket.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::gateway {

// Of all calls, which may outlive the service.
struct KeyValueTotals {
  RequestMetrics metrics;
  std::atomic<uint64_t> held_bytes = 0;  // of the unary calls that have not ended
  std::atomic<uint64_t> streams = 0;
  std::atomic<uint64_t> unread_bytes = 0;  // of the streams
  std::atomic<uint64_t> locks_lost = 0;
  std::atomic<uint64_t> locks_taken_over = 0;
  std::atomic<bool> is_refusing = false;
};

class ServedCall : public std::enable_shared_from_this<ServedCall> {
 public:
  struct Start {
    std::shared_ptr<KeyValueTotals> totals;
    std::shared_ptr<Call> call;
    std::shared_ptr<access::CallGuard> guard;
    size_t method = 0;  // its place in the metrics
    bool is_stream = false;
    uint64_t request_bytes = 0;
  };

  ServedCall(Start start, KeyValueShard& shard);
  ~ServedCall();

  // Returns why the call may not run, as a gRPC status.
  absl::Status Admit() const;
  // Makes the writes of a request with a call id apply once.
  template <typename Request>
  void NameCall(Request& request, bool is_batch = false) {
    if (request.call().id().empty()) return;
    const uint32_t attempt = request.call().attempt();
    request.mutable_call()->clear_attempt();
    client_->NameCall(request.SerializeAsString() + request.GetTypeName(), attempt, is_batch);
  }
  // These end the call if the table does not open. The handles are valid while the call exists.
  void OpenTable(absl::string_view name, const key_value::TableShape& shape, bool may_create,
                 absl::AnyInvocable<void(TableHandle, bool has_sort_key)> then);
  void OpenBucket(absl::string_view name, absl::AnyInvocable<void(BucketHandle)> then);

  // These end the call. An error is the library's or gRPC's, and OK sends an empty response.
  void Reply(const google::protobuf::MessageLite& response);
  void Finish(const absl::Status& status);
  // Returns a callback for Finish.
  auto Finisher() {
    return [self = shared_from_this()](const absl::Status& status) { self->Finish(status); };
  }

  // The rest is for streams. Send returns false if the stream has ended.
  bool Send(const google::protobuf::MessageLite& message);
  // Returns true if the client has taken all messages. Otherwise `on_idle` runs once it has.
  bool MaySend();
  // Returns whether a client that wants a message each second needs one now.
  bool IsHeartbeatDue() const;
  // Ends the stream and returns false, unless the caller may still follow `read`.
  bool MayContinue(const data::v1::Request& read, bool reveals);
  // `on_end` runs in a task of its own, also if the stream has already ended.
  void Follow(Task on_end, Task on_idle = nullptr);
  bool has_ended() const { return has_ended_; }

  // The network's threads call these at any time.
  void NoteSendIdle();
  void NoteEnd();

  KeyValueTotals& totals() const { return *start_.totals; }
  KeyValueShard& shard() const { return shard_; }
  Client& client() const { return *client_; }
  key_value::Runtime& runtime() const { return shard_.runtime(); }

 private:
  void Hold(uint64_t bytes);
  void End(const absl::Status& status);
  void Count(absl::StatusCode code);
  void RunOnEnd();

  const Start start_;
  KeyValueShard& shard_;
  const std::shared_ptr<CallerClient> client_;
  const Instant began_;
  Instant last_sent_;
  uint64_t held_bytes_ = 0;
  bool is_counted_ = false;
  bool has_ended_ = false;
  std::atomic<uint64_t> unread_bytes_ = 0;
  std::atomic<bool> wants_idle_ = false;
  Task on_end_;
  Task on_idle_;
};

using CallPointer = std::shared_ptr<ServedCall>;

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_
