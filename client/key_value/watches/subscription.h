// Connects a watched read to a callback of the application.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_SUBSCRIPTION_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_SUBSCRIPTION_H_

#include <memory>

#include "client/key_value/key_value_runtime.h"

namespace ringleader::key_value {

// Returns the owner of the watch, for a WatchHandle. An error in `read` is delivered once. Without
// an `expiry_attribute`, the table's own applies. Any thread may call it.
std::shared_ptr<void> Subscribe(Runtime& runtime, const absl::StatusOr<data::v1::Request>& read,
                                absl::string_view expiry_attribute,
                                WatchCallback<Snapshot> callback);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_SUBSCRIPTION_H_
