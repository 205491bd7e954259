// `ringleader start --isolate` gives each access key its own tables. The gateway puts a prefix,
// which it derives from the key, before every table name of a request, and removes it from the
// response. The signature is not checked, so this is no security boundary. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ISOLATION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ISOLATION_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "dynamodb/request/shape.h"

namespace ringleader::dynamodb {

// Returns the prefix for the access key of an Authorization header. It may not change, because
// stored tables have it.
std::string PrefixOfAccessKey(absl::string_view authorization);

// Adds `prefix` to the table names, ARNs and token of a valid request. Returns a
// ValidationException if a name becomes too long, or if the operation would list what belongs to
// other keys.
absl::Status IsolateRequest(const std::string& prefix, absl::string_view operation, Field& request);

// Returns the prefix that an operation must apply itself: to the table of a structure with a
// Statement, or as the filter of ListTables and ListStreams. It is empty without isolation.
const std::string& TablePrefixOf(const Field& given);

// Removes `prefix` from a response body or from an error's message.
absl::StatusOr<std::string> WithoutPrefix(const std::string& prefix,
                                          const absl::StatusOr<std::string>& result);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ISOLATION_H_
