// The table of the methods of kv.proto, which turns a name and a request into a call. Thread-safe.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_METHOD_TABLE_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_METHOD_TABLE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/key_value/served_call.h"

namespace ringleader::gateway {

inline constexpr size_t kKeyValueRequestBytesMax = 5 << 20;

struct ParsedCall {
  ServedCall::Serve serve;
  std::string table;
  std::optional<uint32_t> subject;  // the hash of what a stream follows, or of a listed state
};

struct KeyValueMethod {
  // How its calls travel in KeyValue.Exchange: not at all, admitted one by one, or in batches.
  enum class Sharing : uint8_t { kNever, kSingle, kBatched };

  // Returns null for an unknown name.
  static const KeyValueMethod* Find(absl::string_view name);

  // An error is INVALID_ARGUMENT.
  absl::StatusOr<ParsedCall> Parse(const std::string& request) const;
  RequestAdmission::Arrival ArrivalOf(std::string table) const;

  absl::string_view name;
  ServedCall::Kind kind;
  std::optional<ParsedCall> (*parse)(const std::string&);
  Sharing sharing = Sharing::kNever;
};

// Returns whether a message has so few fields that parsing it takes bounded memory.
bool HasFewFields(const std::string& message);

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_METHOD_TABLE_H_
