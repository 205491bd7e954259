// ExitHook runs an asynchronous step when the program exits normally while the hook exists. The
// steps of all hooks run at once, and the exit waits for them for a bounded time. A forked child
// runs none.
//
// Thread-safe.
#ifndef RINGLEADER_CLIENT_CONNECTION_EXIT_HOOK_H_
#define RINGLEADER_CLIENT_CONNECTION_EXIT_HOOK_H_

#include <functional>
#include <memory>

#include "common/env/clock.h"

namespace ringleader::client {

class ExitHook {
 public:
  static constexpr Duration kWaitMax = std::chrono::milliseconds(500);

  // Must not block. The step has finished when it has dropped all copies of its argument.
  using Step = std::function<void(const std::shared_ptr<void>& running)>;

  explicit ExitHook(Step step);
  ~ExitHook();
  ExitHook(const ExitHook&) = delete;
  ExitHook& operator=(const ExitHook&) = delete;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_EXIT_HOOK_H_
