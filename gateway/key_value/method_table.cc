#include "gateway/key_value/method_table.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/serving/parse_request.h"
#include "common/base/crc32c.h"
#include "gateway/key_value/methods.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"

namespace ringleader::gateway {
namespace {

// A parsed field takes many times its bytes. No valid request has more than about 500.
constexpr int kKeyValueFieldsMax = 1000;
constexpr auto kSingle = KeyValueMethod::Sharing::kSingle;
constexpr auto kBatched = KeyValueMethod::Sharing::kBatched;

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

constexpr auto kKeyValueMethods = std::to_array<KeyValueMethod>({
    {"OpenBucket", ServedCall::kRead, &ParseCall<kv::v1::OpenBucketRequest>},
    {"Get", ServedCall::kRead, &ParseCall<kv::v1::GetRequest>, kBatched},
    {"BatchGet", ServedCall::kRead, &ParseCall<kv::v1::BatchGetRequest>},
    {"List", ServedCall::kRead, &ParseCall<kv::v1::ListRequest>},
    {"Page", ServedCall::kRead, &ParseCall<kv::v1::PageRequest>, kSingle},
    {"Put", ServedCall::kWrite, &ParseCall<kv::v1::PutRequest>, kBatched},
    {"Delete", ServedCall::kWrite, &ParseCall<kv::v1::DeleteRequest>, kBatched},
    {"Increment", ServedCall::kWrite, &ParseCall<kv::v1::IncrementRequest>, kBatched},
    {"Touch", ServedCall::kWrite, &ParseCall<kv::v1::TouchRequest>, kBatched},
    {"Update", ServedCall::kWrite, &ParseCall<kv::v1::UpdateRequest>, kBatched},
    {"Commit", ServedCall::kWrite, &ParseCall<kv::v1::CommitRequest>, kSingle},
    {"BatchWrite", ServedCall::kWrite, &ParseCall<kv::v1::BatchWriteRequest>, kSingle},
    {"DeletePrefix", ServedCall::kWrite, &ParseCall<kv::v1::DeletePrefixRequest>},
    {"Keep", ServedCall::kWrite, &ParseCall<kv::v1::KeepRequest>},
    {"Watch", ServedCall::kStream, &ParseCall<kv::v1::WatchRequest>, kSingle},
    {"WatchPrefix", ServedCall::kStream, &ParseCall<kv::v1::WatchPrefixRequest>, kSingle},
    {"Changes", ServedCall::kStream, &ParseCall<kv::v1::ChangesRequest>},
    {"Lock", ServedCall::kStream, &ParseCall<kv::v1::LockRequest>},
    {"Renew", ServedCall::kWrite, &ParseCall<kv::v1::RenewRequest>},
    {"Unlock", ServedCall::kWrite, &ParseCall<kv::v1::UnlockRequest>},
    {"WatchLock", ServedCall::kStream, &ParseCall<kv::v1::WatchLockRequest>, kSingle},
});

}  // namespace

const KeyValueMethod* KeyValueMethod::Find(absl::string_view name) {
  const auto found = std::ranges::find(kKeyValueMethods, name, &KeyValueMethod::name);
  return found == kKeyValueMethods.end() ? nullptr : &*found;
}

absl::StatusOr<ParsedCall> KeyValueMethod::Parse(const std::string& request) const {
  if (request.size() > kKeyValueRequestBytesMax)
    return absl::InvalidArgumentError("the request exceeds 5 MiB");
  if (!HasFewFields(request))
    return absl::InvalidArgumentError("the call has too many keys; the limit is 100");
  std::optional<ParsedCall> parsed = parse(request);
  if (parsed.has_value()) return *std::move(parsed);
  return absl::InvalidArgumentError("the request cannot be parsed; keys must be UTF-8");
}

// gRPC's callers have deadlines, and open no further connections while they wait.
RequestAdmission::Arrival KeyValueMethod::ArrivalOf(std::string table) const {
  return {.operation = name,
          .table = std::move(table),
          .is_patient = true,
          .has_pages = name == "BatchGet" || name == "List" || name == "Page"};
}

bool HasFewFields(const std::string& message) {
  if (message.size() <= kKeyValueFieldsMax) return true;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  for (int fields = 0; const uint32_t tag = input.ReadTag(); ++fields) {
    if (fields >= kKeyValueFieldsMax) return false;
    if (!google::protobuf::internal::WireFormatLite::SkipField(&input, tag)) break;
  }
  return true;
}

}  // namespace ringleader::gateway
