// The requests and replies of the agent. The numbers may not change
// (docs/internals/sdk-cache-protocol.md).
#ifndef RINGLEADER_STANDALONE_AGENT_REPLY_H_
#define RINGLEADER_STANDALONE_AGENT_REPLY_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::agent {

struct Reply {
  enum Kind : uint32_t {
    kAnswer = 0,
    kNeedsVerdict = 1,  // the answer counts only if the endpoint accepts the same request
    kDeclined = 2,      // the endpoint must answer this request
    kFailed = 3,        // the endpoint must answer for a while; the body names the cause
  };

  static Reply Declined(absl::string_view why) { return {.reason = why}; }

  Kind kind = kDeclined;
  std::string body = {};
  std::string ticket = {};        // empty: the result may not be kept
  absl::string_view reason = {};  // a constant; why there is no ticket
  uint64_t scope = 0;             // callers with the same one may use each other's results
  uint32_t scope_ms = 0;          // how long the caller has that scope
};

// Returns the cause and the remedy of a reason that does not pass by itself, or an empty string.
absl::string_view AdviceFor(absl::string_view reason);

// Any thread may call it, once.
using Respond = std::function<void(Reply)>;
using Handler = std::function<void(const std::string& request, Respond)>;

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_REPLY_H_
