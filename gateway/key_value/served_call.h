// ServedCall translates between gRPC and the GatewayCall of one call of the key-value service. It
// takes the native requests of the library's buckets and locks, turns their errors into gRPC's, and
// sends the messages.
//
// Threads: the network's, until the call is admitted, and then its shard's executor.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/key_value/open_table.h"
#include "gateway/calls/call_id.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/key_value/key_value_shard.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::gateway {

class ServedCall final : public client::BucketSender,
                         public std::enable_shared_from_this<ServedCall> {
 public:
  // The metrics have one operation for each kind.
  enum Kind : uint8_t { kRead, kWrite, kStream };
  using Serve = absl::AnyInvocable<void(const std::shared_ptr<ServedCall>&)>;
  struct Start {
    std::shared_ptr<Call> call;
    std::shared_ptr<flow::ByteBudget::Reader> reader;  // of the gRPC stream that carries the call
    bool is_shared = false;  // that stream carries other calls too, and counts the unread bytes
    Kind kind = kRead;
    GatewayCall::Patience patience = {};
  };
  // Calls of one method, table and shard, which are admitted together.
  struct Batch {
    std::vector<std::pair<std::shared_ptr<ServedCall>, Serve>> calls = {};
    RequestAdmission::Arrival arrival;
  };

  ServedCall(Start start, KeyValueShard& shard);

  // Runs each Serve on the shard's executor once the batch may start, or ends its calls. Then it
  // runs `on_started`. `guard` is null if the caller is trusted.
  static void Begin(Batch batch, std::shared_ptr<access::CallGuard> guard,
                    Task on_started = nullptr);
  // Makes the writes of a request with a call id apply once. The writes of a batch are independent.
  // Otherwise each write follows a failed one, and at most one applies.
  template <typename Request>
  void NameBy(Request& request, bool is_batch = false) {
    if (request.call().id().empty()) return;
    const uint32_t attempt = request.call().attempt();
    request.mutable_call()->clear_attempt();
    static const std::string& type = *new std::string(request.GetTypeName());
    std::string identity;
    identity.reserve(request.ByteSizeLong() + type.size());
    request.AppendToString(&identity);
    SetId(identity.append(type), attempt, is_batch);
  }
  // Returns a table without checking it. It keeps the call alive.
  key_value::OpenedTable Table(absl::string_view name);
  // These end the call if the table does not open.
  using Opened = absl::AnyInvocable<void(const key_value::OpenedTable&)>;
  void OpenTable(absl::string_view name, const key_value::TableShape& shape, bool may_create,
                 Opened then);
  void OpenBucket(absl::string_view name, Opened then);

  void Execute(data::v1::Request request, client::ResponseCallback done) override;
  void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                   const google::protobuf::MessageLite& request,
                   Callback<coordinator::v1::TableResponse> done) override;

  // These end the call. An error is the library's or gRPC's, and OK sends an empty response.
  // The metrics count a response as `outcome`.
  void Reply(const google::protobuf::MessageLite& response,
             absl::StatusCode outcome = absl::StatusCode::kOk);
  void Finish(const absl::Status& status);
  // Returns a callback for Finish.
  auto Finisher() {
    return [self = shared_from_this()](const absl::Status& status) { self->Finish(status); };
  }

  // The rest is for streams. Send returns false if the stream has ended.
  bool Send(const google::protobuf::MessageLite& message);
  // Returns true if the client has taken all messages, and the budget has room for another.
  // Otherwise `on_idle` runs later.
  bool MaySend();
  // Returns whether a client that wants a message each second needs one now.
  bool IsHeartbeatDue() const;
  // Ends the stream and returns false, unless the caller may still follow `read`. Without
  // `reveals`, an earlier verdict stands while the access records stay the same.
  bool MayContinue(const data::v1::Request& read, bool reveals);
  // `on_end` runs in a task of its own, also if the stream has already ended.
  void Follow(Task on_end, Task on_idle = nullptr);
  bool has_ended() const { return has_ended_; }

  // The network's threads call these at any time.
  void NoteSendIdle();
  void NoteEnd();

  // Returns a text that is equal for two calls with the same credentials.
  std::string Identity() const;
  GatewayCall& gateway_call() const { return *call_; }
  KeyValueState& state() const { return *state_; }
  KeyValueShard& shard() const { return shard_; }
  key_value::Runtime& runtime() const { return shard_.runtime(); }

 private:
  absl::Status CheckMayBegin(access::CallGuard* guard) const;
  // Returns null if the caller is trusted.
  access::CallGuard* guard() const { return call_->identity().guard.get(); }
  void SetId(absl::string_view identity, uint32_t attempt, bool is_batch);
  void NameWrite(data::v1::Request& write);
  absl::Status AuthorizeSharedRead(const data::v1::Request& read, bool reveals);
  absl::StatusOr<access::AuditEvent> AuthorizeChange(absl::string_view method,
                                                     const std::string& table,
                                                     bool sets_expiry) const;
  void CountUnread();
  void End(const absl::Status& status, uint64_t response_bytes = 0);
  absl::Status Refusal() const;
  void CountForService(absl::StatusCode code);
  void Count(absl::StatusCode code);
  void RunOnEnd();

  const Start start_;
  KeyValueShard& shard_;
  const std::shared_ptr<KeyValueState> state_;
  std::shared_ptr<GatewayCall> call_;     // null until it is admitted or refused
  Mutex unread_mutex_;                    // orders the counts of the reader
  std::atomic<bool> has_unread_ = false;  // the reader has ever counted any for this call

  CallId id_;
  bool is_batch_ = false;
  uint32_t writes_ = 0;
  access::CallerPtr verified_reader_;  // as of the last verdict of AuthorizeSharedRead
  Instant last_sent_;
  bool is_counted_ = false;
  bool has_ended_ = false;
  bool awaits_room_ = false;
  std::atomic<bool> wants_idle_ = false;
  Task on_end_;
  Task on_idle_;
};

using CallPointer = std::shared_ptr<ServedCall>;

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_SERVED_CALL_H_
