// Adds the next step to errors whose text is DynamoDB's and so cannot name ringctl's options.
#ifndef RINGLEADER_CTL_FRAME_HINTS_H_
#define RINGLEADER_CTL_FRAME_HINTS_H_

#include <optional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/connection/connection.h"

namespace ringleader::ctl {

// Returns a sentence that names the table's key attributes and their types.
std::string KeyHint(const model::KeySchema& key, absl::string_view table);

// Returns the key of `table` from the connection's copy of the cluster map, without a request.
std::optional<model::KeySchema> KnownKey(client::Connection& connection, absl::string_view table);

// Returns `status`, the result of a request on `table`, with a hint appended if one applies: the
// table's name, its key attributes, or the option that an expression needs. The kind is kept.
absl::Status WithHint(client::Connection& connection, const absl::Status& status,
                      absl::string_view table);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_HINTS_H_
