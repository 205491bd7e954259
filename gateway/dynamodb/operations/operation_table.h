// The rows of request/operation_list.inc as a table. Immutable and thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATION_TABLE_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATION_TABLE_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "dynamodb/request/shape.h"

namespace ringleader::dynamodb {

struct Call;

// How a secured cluster authorizes an operation. Its action is "dynamodb:" and its name.
struct Permission {
  // The operation is authorized on each native request that it becomes, and not before it starts.
  bool is_by_requests = false;
  // The input member that names the resource. Without one, the resource is "*".
  absl::string_view resource_parameter = {};
};

inline constexpr Permission kByRequests{.is_by_requests = true};
inline constexpr Permission kOnAccount{};
constexpr Permission On(absl::string_view parameter) { return {.resource_parameter = parameter}; }

// The traits of an operation.
inline constexpr uint8_t kPlain = 0;
inline constexpr uint8_t kRepeatable = 1;  // it only reads items, so its response may be dropped
inline constexpr uint8_t kStreamsApi = 2;  // its target starts with "DynamoDBStreams_20120810."

struct Operation {
  absl::string_view name;
  const Shape& input;
  Permission permission;
  uint8_t traits = kPlain;
  absl::Status (*run)(const std::shared_ptr<Call>&) = nullptr;
};

// Returns every supported operation. The result is never destroyed.
const std::vector<Operation>& Operations();

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATION_TABLE_H_
