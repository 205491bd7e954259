// Unary calls to others over the Network seam: one message each way, then the end.
#ifndef RINGLEADER_COMMON_NET_UNARY_CLIENT_H_
#define RINGLEADER_COMMON_NET_UNARY_CLIENT_H_

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/async/loop.h"
#include "common/env/executor.h"
#include "common/net/network.h"

namespace ringleader {

// Calls methods of others and tells each outcome on one executor, once. When it is destroyed, what
// is under way is told nobody. Thread-safe.
class UnaryClient {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

  // Both outlive it, but not the calls.
  UnaryClient(Network& network, Executor& executor);
  ~UnaryClient();
  UnaryClient(const UnaryClient&) = delete;
  UnaryClient& operator=(const UnaryClient&) = delete;

  // An end without an answer is UNAVAILABLE.
  void Call(absl::string_view address, absl::string_view method, std::string request,
            const CallOptions& options, Done done);

 private:
  class Handler;

  Network& network_;
  async::Loop loop_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_UNARY_CLIENT_H_
