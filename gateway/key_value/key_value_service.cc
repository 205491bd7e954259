#include "gateway/key_value/key_value_service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/serving/parse_request.h"
#include "common/base/crc32c.h"
#include "gateway/key_value/methods.h"
#include "gateway/key_value/shared_calls.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"

namespace ringleader::gateway {
namespace {

constexpr size_t kKeyValueRequestBytesMax = 5 << 20;
// A parsed field takes many times its bytes. No valid request has more than about 300.
constexpr int kKeyValueFieldsMax = 1000;

// Calls that follow each other share a worker, and so its frames to the nodes.
constexpr size_t kCallsPerWorkerTurn = 32;

struct ParsedCall {
  ServedCall::Serve serve;
  std::string table;
  std::optional<uint32_t> subject;  // the hash of what a stream follows, or of a listed state
};

template <typename Request>
std::optional<uint32_t> SubjectOf(const Request& request) {
  if constexpr (std::is_same_v<Request, kv::v1::WatchRequest>) return crc32c::Value(request.key());
  if constexpr (std::is_same_v<Request, kv::v1::WatchPrefixRequest>)
    return crc32c::Value(request.bucket());
  if constexpr (std::is_same_v<Request, kv::v1::ListRequest>)
    return crc32c::Extend(crc32c::Value(request.bucket()), request.prefix());
  // A release may pass the lock to a waiter of its shard.
  if constexpr (std::is_same_v<Request, kv::v1::UnlockRequest>)
    return crc32c::Value(request.holding().lock().name());
  if constexpr (requires { request.lock(); }) return crc32c::Value(request.lock().name());
  return std::nullopt;
}

template <typename Request>
absl::string_view TableNamedBy(const Request& request) {
  if constexpr (std::is_same_v<Request, kv::v1::CommitRequest>) {
    return BucketOfCommit(request);
  } else if constexpr (requires { request.bucket(); }) {
    return request.bucket();
  } else if constexpr (requires { request.holding(); }) {
    return TableOfLock(request.holding().lock());
  } else {
    return TableOfLock(request.lock());
  }
}

template <typename Request>
std::optional<ParsedCall> ParseCall(const std::string& bytes) {
  Request request;
  if (!serving::ParseRequest(bytes, &request)) return std::nullopt;
  const std::optional<uint32_t> subject = SubjectOf(request);
  std::string table(TableNamedBy(request));
  return ParsedCall{[given = std::move(request)](const CallPointer& call) mutable {
                      Serve(call, std::move(given));
                    },
                    std::move(table), subject};
}

struct KeyValueMethod {
  absl::string_view name;
  ServedCall::Kind kind;
  std::optional<ParsedCall> (*parse)(const std::string&);
  bool may_be_shared = false;
};

constexpr auto kKeyValueMethods = std::to_array<KeyValueMethod>({
    {"OpenBucket", ServedCall::kRead, &ParseCall<kv::v1::OpenBucketRequest>},
    {"Get", ServedCall::kRead, &ParseCall<kv::v1::GetRequest>, true},
    {"BatchGet", ServedCall::kRead, &ParseCall<kv::v1::BatchGetRequest>},
    {"List", ServedCall::kRead, &ParseCall<kv::v1::ListRequest>},
    {"Page", ServedCall::kRead, &ParseCall<kv::v1::PageRequest>},
    {"Put", ServedCall::kWrite, &ParseCall<kv::v1::PutRequest>, true},
    {"Delete", ServedCall::kWrite, &ParseCall<kv::v1::DeleteRequest>, true},
    {"Increment", ServedCall::kWrite, &ParseCall<kv::v1::IncrementRequest>, true},
    {"Touch", ServedCall::kWrite, &ParseCall<kv::v1::TouchRequest>, true},
    {"Update", ServedCall::kWrite, &ParseCall<kv::v1::UpdateRequest>},
    {"Commit", ServedCall::kWrite, &ParseCall<kv::v1::CommitRequest>},
    {"BatchWrite", ServedCall::kWrite, &ParseCall<kv::v1::BatchWriteRequest>},
    {"DeletePrefix", ServedCall::kWrite, &ParseCall<kv::v1::DeletePrefixRequest>},
    {"Keep", ServedCall::kWrite, &ParseCall<kv::v1::KeepRequest>},
    {"Watch", ServedCall::kStream, &ParseCall<kv::v1::WatchRequest>},
    {"WatchPrefix", ServedCall::kStream, &ParseCall<kv::v1::WatchPrefixRequest>},
    {"Changes", ServedCall::kStream, &ParseCall<kv::v1::ChangesRequest>},
    {"Lock", ServedCall::kStream, &ParseCall<kv::v1::LockRequest>},
    {"Renew", ServedCall::kWrite, &ParseCall<kv::v1::RenewRequest>},
    {"Unlock", ServedCall::kWrite, &ParseCall<kv::v1::UnlockRequest>},
    {"WatchLock", ServedCall::kStream, &ParseCall<kv::v1::WatchLockRequest>},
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
  Handler(KeyValueService& service, size_t method, ServedCall::Start start, Duration timeout)
      : service_(service), method_(method), timeout_(timeout), start_(std::move(start)) {
    start_.kind = kKeyValueMethods[method].kind;
  }

  void OnMessage(std::string message) override {
    if (std::exchange(has_request_, true)) return Refuse("a call takes one request");
    if (const absl::Status fits = CheckRequestSize(message); !fits.ok())
      return Refuse(fits.message());
    const KeyValueMethod& method = kKeyValueMethods[method_];
    std::optional<ParsedCall> parsed = method.parse(message);
    if (!parsed.has_value()) return Refuse("the request cannot be parsed; keys must be UTF-8");
    // gRPC's callers have deadlines, and open no further connections while they wait.
    RequestAdmission::Arrival arrival{
        .operation = method.name,
        .table = std::move(parsed->table),
        .body_bytes = message.size(),
        .is_patient = true,
        .has_pages = method.name == "BatchGet" || method.name == "List" || method.name == "Page"};
    // A waiter must still leave its lock's queue after its stream has ended.
    if (start_.kind != ServedCall::kStream) {
      arrival.has_left = has_left_;
      if (timeout_ != Duration(0)) arrival.timeout = timeout_;
    }
    const size_t number =
        parsed->subject.has_value() ? *parsed->subject : service_.calls_++ / kCallsPerWorkerTurn;
    call_ = std::make_shared<ServedCall>(start_, service_.shard(number));
    call_->Begin(std::move(arrival), std::move(parsed->serve));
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
  const size_t method_;  // in kKeyValueMethods
  const Duration timeout_;
  ServedCall::Start start_;
  const std::shared_ptr<std::atomic<bool>> has_left_ = std::make_shared<std::atomic<bool>>(false);
  bool has_request_ = false;
  CallPointer call_;
};

// It counts as a unary call, so that a server that stops waits for its last message.
class KeyValueService::SharingHandler : public CallHandler {
 public:
  SharingHandler(KeyValueService& service, ServedCall::Start start, Duration timeout)
      : service_(service),
        start_(std::move(start)),
        timeout_(timeout),
        calls_(std::make_shared<SharedCalls>(start_.call, start_.peer,
                                             service.parts_.calls->budget())) {}

  void OnMessage(std::string message) override {
    if (std::exchange(has_request_, true)) return Refuse("a call takes one request");
    ++service_.parts_.state->unary_calls;
    if (const absl::Status fits = CheckRequestSize(message); !fits.ok())
      return Refuse(fits.message());
    kv::v1::CallsRequest request;
    if (!serving::ParseRequest(message, &request)) return Refuse("the request cannot be parsed");
    calls_->Begin(std::move(request), std::bind_front(&SharingHandler::Accept, this));
  }
  void OnPeerFinished() override {
    if (!has_request_) Refuse("the call has no request");
  }
  void OnSendIdle() override { calls_->NoteSendIdle(); }
  void OnEnd(const absl::Status& /*status*/) override {
    calls_->NoteEnd();
    if (has_request_) --service_.parts_.state->unary_calls;
  }

 private:
  void Refuse(absl::string_view cause) const {
    start_.call->Finish(absl::InvalidArgumentError(cause));
  }

  std::shared_ptr<CallHandler> Accept(const kv::v1::SharedCall& shared,
                                      std::shared_ptr<Call> call) const {
    const auto method = std::ranges::find(kKeyValueMethods, shared.method(), &KeyValueMethod::name);
    if (method == kKeyValueMethods.end() || !method->may_be_shared) return nullptr;
    Duration timeout = std::chrono::milliseconds(shared.timeout_ms());
    if (timeout_ != Duration(0) && (timeout == Duration(0) || timeout > timeout_))
      timeout = timeout_;
    return std::make_shared<Handler>(service_, method - kKeyValueMethods.begin(),
                                     ServedCall::Start{std::move(call), start_.peer, start_.guard},
                                     timeout);
  }

  KeyValueService& service_;
  const ServedCall::Start start_;
  const Duration timeout_;
  const std::shared_ptr<SharedCalls> calls_;
  bool has_request_ = false;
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
  ServedCall::Start start{incoming.call, incoming.peer,
                          access::CallGuard::For(parts_.authorizer, incoming)};
  if (name == "Calls")
    return std::make_unique<SharingHandler>(*this, std::move(start), incoming.timeout);
  const auto method = std::ranges::find(kKeyValueMethods, name, &KeyValueMethod::name);
  if (method == kKeyValueMethods.end())
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return std::make_unique<Handler>(*this, method - kKeyValueMethods.begin(), std::move(start),
                                   incoming.timeout);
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
