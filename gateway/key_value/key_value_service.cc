#include "gateway/key_value/key_value_service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "gateway/key_value/methods.h"
#include "gateway/workers/buffer_limits.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "serving/parse_request.h"

namespace ringleader::gateway {
namespace {

constexpr size_t kKeyValueRequestBytesMax = 5 << 20;
// A parsed field takes many times its bytes. No valid request has more than about 300.
constexpr int kKeyValueFieldsMax = 1000;

// Calls that follow each other share a worker, and so its frames to the nodes.
constexpr size_t kCallsPerWorkerTurn = 32;

struct ParsedCall {
  absl::AnyInvocable<void(const CallPointer&)> serve;
  std::optional<uint32_t> subject;  // the hash of what a stream follows
};

template <typename Request>
std::optional<uint32_t> SubjectOf(const Request& request) {
  if constexpr (std::is_same_v<Request, kv::v1::WatchRequest>) return crc32c::Value(request.key());
  if constexpr (std::is_same_v<Request, kv::v1::WatchPrefixRequest>)
    return crc32c::Value(request.bucket());
  if constexpr (requires { request.lock(); }) return crc32c::Value(request.lock().name());
  return std::nullopt;
}

template <typename Request>
std::optional<ParsedCall> ParseCall(const std::string& bytes) {
  Request request;
  if (!serving::ParseRequest(bytes, &request)) return std::nullopt;
  const std::optional<uint32_t> subject = SubjectOf(request);
  return ParsedCall{[given = std::move(request)](const CallPointer& call) mutable {
                      Serve(call, std::move(given));
                    },
                    subject};
}

// The metrics have one operation for each kind.
enum MethodKind : uint8_t { kReadMethod, kWriteMethod, kStreamMethod };

struct KeyValueMethod {
  absl::string_view name;
  MethodKind kind;
  std::optional<ParsedCall> (*parse)(const std::string&);
};

constexpr auto kKeyValueMethods = std::to_array<KeyValueMethod>({
    {"OpenBucket", kReadMethod, &ParseCall<kv::v1::OpenBucketRequest>},
    {"Get", kReadMethod, &ParseCall<kv::v1::GetRequest>},
    {"BatchGet", kReadMethod, &ParseCall<kv::v1::BatchGetRequest>},
    {"List", kReadMethod, &ParseCall<kv::v1::ListRequest>},
    {"Put", kWriteMethod, &ParseCall<kv::v1::PutRequest>},
    {"Delete", kWriteMethod, &ParseCall<kv::v1::DeleteRequest>},
    {"Increment", kWriteMethod, &ParseCall<kv::v1::IncrementRequest>},
    {"Touch", kWriteMethod, &ParseCall<kv::v1::TouchRequest>},
    {"Commit", kWriteMethod, &ParseCall<kv::v1::CommitRequest>},
    {"BatchWrite", kWriteMethod, &ParseCall<kv::v1::BatchWriteRequest>},
    {"DeletePrefix", kWriteMethod, &ParseCall<kv::v1::DeletePrefixRequest>},
    {"Keep", kWriteMethod, &ParseCall<kv::v1::KeepRequest>},
    {"Watch", kStreamMethod, &ParseCall<kv::v1::WatchRequest>},
    {"WatchPrefix", kStreamMethod, &ParseCall<kv::v1::WatchPrefixRequest>},
    {"Lock", kStreamMethod, &ParseCall<kv::v1::LockRequest>},
    {"Renew", kWriteMethod, &ParseCall<kv::v1::RenewRequest>},
    {"Unlock", kWriteMethod, &ParseCall<kv::v1::UnlockRequest>},
    {"WatchLock", kStreamMethod, &ParseCall<kv::v1::WatchLockRequest>},
});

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

absl::Status CheckRequestSize(const std::string& message) {
  if (message.size() > kKeyValueRequestBytesMax)
    return absl::InvalidArgumentError("the request exceeds 5 MiB");
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  for (int fields = 0; const uint32_t tag = input.ReadTag(); ++fields) {
    if (fields >= kKeyValueFieldsMax)
      return absl::InvalidArgumentError("the call has too many keys; the limit is 100");
    if (!google::protobuf::internal::WireFormatLite::SkipField(&input, tag)) break;
  }
  return absl::OkStatus();
}

}  // namespace

class KeyValueService::Handler : public CallHandler {
 public:
  Handler(KeyValueService& service, const IncomingCall& incoming, size_t method)
      : service_(service),
        method_(method),
        start_{service.totals_, incoming.call,
               access::CallGuard::For(service.parts_.authorizer, incoming),
               kKeyValueMethods[method].kind} {}

  void OnMessage(std::string message) override {
    if (std::exchange(has_request_, true)) return Refuse("a call takes one request");
    if (const absl::Status fits = CheckRequestSize(message); !fits.ok())
      return Refuse(fits.message());
    std::optional<ParsedCall> parsed = kKeyValueMethods[method_].parse(message);
    if (!parsed.has_value()) return Refuse("the request cannot be parsed; keys must be UTF-8");
    start_.is_stream = parsed->subject.has_value();
    start_.request_bytes = message.size();
    const size_t number =
        start_.is_stream ? *parsed->subject : service_.calls_++ / kCallsPerWorkerTurn;
    KeyValueShard& shard = *service_.shards_[number % service_.shards_.size()];
    call_ = std::make_shared<ServedCall>(start_, shard);
    if (const absl::Status admitted = call_->Admit(); !admitted.ok())
      return call_->Finish(admitted);
    shard.Post([call = call_, serve = std::move(parsed->serve)]() mutable { serve(call); });
  }
  void OnPeerFinished() override {
    if (!has_request_) Refuse("the call has no request");
  }
  void OnSendIdle() override {
    if (call_ != nullptr) call_->NoteSendIdle();
  }
  void OnEnd(const absl::Status& /*status*/) override {
    if (call_ != nullptr) call_->NoteEnd();
  }

 private:
  void Refuse(absl::string_view cause) const {
    start_.totals->metrics.Record(start_.method,
                                  static_cast<size_t>(absl::StatusCode::kInvalidArgument), {});
    start_.call->Finish(absl::InvalidArgumentError(cause));
  }

  KeyValueService& service_;
  const size_t method_;  // in kKeyValueMethods
  ServedCall::Start start_;
  bool has_request_ = false;
  CallPointer call_;
};

KeyValueService::KeyValueService(KeyValueParts parts,
                                 const std::vector<std::unique_ptr<DataPath>>& paths,
                                 Random& random)
    : parts_(std::move(parts)),
      totals_(new KeyValueTotals{
          RequestMetrics({"kv_read", "kv_write", "kv_stream"}, LabelsOfCodes())}) {
  // Watched values may take half of a budget.
  const auto budget =
      std::make_shared<flow::ByteBudget>(2 * BufferLimit(256 << 20, 48 << 20), parts_.clock);
  for (const auto& path : paths)
    shards_.push_back(std::make_unique<KeyValueShard>(parts_, *path, budget, random.Next()));
}

KeyValueService::~KeyValueService() = default;

absl::StatusOr<std::unique_ptr<CallHandler>> KeyValueService::Accept(const IncomingCall& incoming) {
  const auto method = std::ranges::find(
      kKeyValueMethods, incoming.method.substr(kKeyValuePrefix.size()), &KeyValueMethod::name);
  if (method == kKeyValueMethods.end())
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return std::make_unique<Handler>(*this, incoming, method - kKeyValueMethods.begin());
}

void KeyValueService::NoteTime(int64_t time_us) {
  for (const auto& shard : shards_) shard->runtime().NoteTime(time_us);
}

void KeyValueService::Refuse() { totals_->is_refusing = true; }

bool KeyValueService::is_idle() const { return totals_->held_bytes == 0; }

void KeyValueService::Leave(const std::function<void()>& left) {
  Refuse();
  for (const auto& shard : shards_)
    shard->Post([&runtime = shard->runtime(), left] { runtime.ReleaseLeases(left); });
}

void KeyValueService::Collect(MetricSink& sink) const {
  totals_->metrics.Collect(sink);
  sink.Gauge("ringleader_kv_streams", "Open watches and waits for locks of the key-value service.",
             static_cast<double>(totals_->streams));
  sink.Counter("ringleader_kv_locks_lost_total",
               "Releases through the key-value service of locks that were broken or taken over.",
               static_cast<double>(totals_->locks_lost));
  sink.Counter("ringleader_kv_locks_taken_over_total",
               "Locks that the key-value service took from a holder that had stopped renewing.",
               static_cast<double>(totals_->locks_taken_over));
}

}  // namespace ringleader::gateway
