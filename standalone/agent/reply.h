// The agent's reply to a request. The numbers may not change
// (docs/internals/sdk-cache-protocol.md).
#ifndef RINGLEADER_STANDALONE_AGENT_REPLY_H_
#define RINGLEADER_STANDALONE_AGENT_REPLY_H_

#include <cstdint>
#include <functional>
#include <string>

namespace ringleader::agent {

struct Reply {
  enum Kind : uint32_t {
    kAnswer = 0,
    kNeedsVerdict = 1,  // the answer counts only if the endpoint accepts the same request
    kDeclined = 2,      // the endpoint must answer this request
    kFailed = 3,        // the endpoint must answer for a while; the body names the cause
  };

  Kind kind = kDeclined;
  std::string body = {};
  std::string ticket = {};  // empty: the result may not be kept
};

// Any thread may call it, once.
using Respond = std::function<void(Reply)>;
using Handler = std::function<void(std::string request, Respond)>;

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_REPLY_H_
