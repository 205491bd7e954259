// InProcessCalls connects servers that share a process without gRPC, so that a call between them
// costs no system call and no copy. Such calls have no TLS, and their callers have no role.
//
// Thread-safe. All events of these calls run on one executor, which any turn may run
// (common/env/turn.h).
#ifndef RINGLEADER_COMMON_NET_IN_PROCESS_CALLS_H_
#define RINGLEADER_COMMON_NET_IN_PROCESS_CALLS_H_

#include <memory>
#include <string>

#include "common/env/executor.h"
#include "common/net/network.h"

namespace ringleader {

class InProcessCalls {
 public:
  explicit InProcessCalls(Threads& threads);
  ~InProcessCalls();

  // Returns a network that listens and calls through `outer`, except that the networks of this
  // object reach its one listener directly under the address `advertised`. gRPC's standard services
  // are missing on that path. The result and its listener must be destroyed before this object, and
  // not by a task.
  std::unique_ptr<Network> Wrap(std::unique_ptr<Network> outer, std::string advertised);

  struct Exchange;

 private:
  const std::unique_ptr<Exchange> exchange_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_IN_PROCESS_CALLS_H_
