// Passes a call on to another server, message for message.
#ifndef RINGLEADER_COMMON_NET_CALL_RELAY_H_
#define RINGLEADER_COMMON_NET_CALL_RELAY_H_

#include <memory>

#include "common/net/network.h"

namespace ringleader {

// Starts the call to `address`, and returns the handler of `caller`'s call. Either call ends with
// the other, and also when its queue is full. Thread-safe.
std::unique_ptr<CallHandler> RelayCall(Network& network, absl::string_view address,
                                       absl::string_view method, const CallOptions& options,
                                       std::shared_ptr<Call> caller);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_CALL_RELAY_H_
