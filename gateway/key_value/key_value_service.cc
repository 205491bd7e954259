#include "gateway/key_value/key_value_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/key_value/call_stream.h"
#include "gateway/key_value/method_table.h"

namespace ringleader::gateway {
namespace {

// Calls that follow each other share a worker, and so its frames to the nodes.
constexpr size_t kCallsPerWorkerTurn = 32;

// Returns the labels of the native API's results, in the order of gRPC's codes.
std::vector<std::string> LabelsOfCodes() {
  return {"ok",
          "canceled",
          "unknown_outcome",
          "validation",
          "deadline",
          "table_not_found",
          "table_exists",
          "permission_denied",
          "resource_exhausted",
          "condition_failed",
          "transaction_conflict",
          "out_of_range",
          "unimplemented",
          "internal",
          "unavailable",
          "data_loss",
          "unauthenticated"};
}

}  // namespace

// The handler of a call that has a gRPC stream to itself.
class KeyValueService::Handler : public CallHandler {
 public:
  Handler(KeyValueService& service, const KeyValueMethod& method, const IncomingCall& incoming)
      : service_(service),
        method_(method),
        guard_(access::CallGuard::For(service.parts_.authorizer, incoming)),
        start_{.call = incoming.call, .reader = service.NewReader(incoming), .kind = method.kind} {
    // A waiter must still leave its lock's queue after its stream has ended.
    if (method.kind == ServedCall::kStream) return;
    start_.patience.has_left = has_left_;
    if (incoming.timeout != Duration(0)) start_.patience.timeout = incoming.timeout;
  }

  void OnMessage(std::string message) override {
    if (std::exchange(has_request_, true)) return Refuse("a call takes one request");
    absl::StatusOr<ParsedCall> parsed = method_.Parse(message);
    if (!parsed.ok()) return Refuse(parsed.status().message());
    call_ = std::make_shared<ServedCall>(start_, parsed->subject.has_value()
                                                     ? service_.shard(*parsed->subject)
                                                     : service_.NextShard(/*calls=*/1));
    ServedCall::Batch batch{.arrival = method_.ArrivalOf(std::move(parsed->table))};
    batch.arrival.body_bytes = message.size();
    batch.calls.emplace_back(call_, std::move(parsed->serve));
    ServedCall::Begin(std::move(batch), guard_);
  }
  void OnPeerFinished() override {
    if (!has_request_) Refuse("the call has no request");
  }
  void OnSendIdle() override {
    if (call_ != nullptr) call_->NoteSendIdle();
  }
  void OnEnd(const absl::Status& /*status*/) override {
    *has_left_ = true;
    if (call_ != nullptr) call_->NoteEnd();
  }

 private:
  void Refuse(absl::string_view cause) const {
    service_.parts_.state->metrics.Record(
        start_.kind, static_cast<size_t>(absl::StatusCode::kInvalidArgument), {});
    start_.call->Finish(absl::InvalidArgumentError(cause));
  }

  KeyValueService& service_;
  const KeyValueMethod& method_;
  const std::shared_ptr<access::CallGuard> guard_;
  ServedCall::Start start_;
  const std::shared_ptr<std::atomic<bool>> has_left_ = std::make_shared<std::atomic<bool>>(false);
  bool has_request_ = false;
  CallPointer call_;
};

KeyValueState::KeyValueState() : metrics({"kv_read", "kv_write", "kv_stream"}, LabelsOfCodes()) {}

KeyValueService::KeyValueService(KeyValueParts parts,
                                 const std::vector<std::unique_ptr<DataPath>>& paths,
                                 Random& random)
    : parts_(std::move(parts)) {
  for (const auto& path : paths)
    shards_.push_back(
        std::make_unique<KeyValueShard>(parts_, *path, parts_.calls->budget(), random.Next()));
}

KeyValueService::~KeyValueService() = default;

absl::StatusOr<std::unique_ptr<CallHandler>> KeyValueService::Accept(const IncomingCall& incoming) {
  const absl::string_view name = incoming.method.substr(kKeyValuePrefix.size());
  if (name == "Exchange" || name == "Calls") return std::make_unique<CallStream>(*this, incoming);
  const KeyValueMethod* const method = KeyValueMethod::Find(name);
  if (method == nullptr)
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return std::make_unique<Handler>(*this, *method, incoming);
}

KeyValueShard& KeyValueService::NextShard(size_t calls) {
  return shard(calls_.fetch_add(std::min(calls, kCallsPerWorkerTurn)) / kCallsPerWorkerTurn);
}

std::shared_ptr<flow::ByteBudget::Reader> KeyValueService::NewReader(
    const IncomingCall& incoming) const {
  return std::make_shared<flow::ByteBudget::Reader>(parts_.calls->budget(), incoming.peer,
                                                    [call = incoming.call] { call->Cancel(); });
}

void KeyValueService::NoteTime(int64_t time_us) {
  for (const auto& shard : shards_) shard->runtime().NoteTime(time_us);
}

void KeyValueService::Refuse() { parts_.state->is_refusing = true; }

bool KeyValueService::is_idle() const { return parts_.state->unary_calls == 0; }

void KeyValueService::Leave(const std::function<void()>& left) {
  Refuse();
  for (const auto& shard : shards_)
    shard->Post([&runtime = shard->runtime(), left] { runtime.ReleaseLeases(left); });
}

void KeyValueService::Collect(MetricSink& sink) const {
  parts_.state->metrics.Collect(sink);
  sink.Gauge("ringleader_kv_streams",
             "Open watches, feeds and waits for locks of the key-value service.",
             static_cast<double>(parts_.state->streams));
  sink.Counter("ringleader_kv_locks_lost_total",
               "Releases through the key-value service of locks that were broken or taken over.",
               static_cast<double>(parts_.state->locks_lost));
  sink.Counter("ringleader_kv_locks_taken_over_total",
               "Locks that the key-value service took from a holder that had stopped renewing.",
               static_cast<double>(parts_.state->locks_taken_over));
}

}  // namespace ringleader::gateway
