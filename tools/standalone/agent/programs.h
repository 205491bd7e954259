// Programs tracks the processes that are connected to the agent, and serves their request Leave.
//
// The end of a container's first process kills the agent, so an agent that programs have started
// releases its leases before it lets the last of them exit.
//
// Threads: the loop's executor.
#ifndef RINGLEADER_STANDALONE_AGENT_PROGRAMS_H_
#define RINGLEADER_STANDALONE_AGENT_PROGRAMS_H_

#include <sys/types.h>

#include <map>
#include <memory>

#include "standalone/agent/dispatcher.h"

namespace ringleader::agent {

class Programs : public std::enable_shared_from_this<Programs> {
 public:
  Programs(Dispatcher& dispatcher, bool stops_when_unused)
      : dispatcher_(dispatcher), stops_when_unused_(stops_when_unused) {}

  // Returns the handler of a new connection, which counts as open while the handler exists. It
  // holds one reference to this object.
  Handler HandlerFor(int connection);

 private:
  struct Program {
    pid_t pid = 0;
    bool has_left = false;
  };

  void Leave(const Program& program, const Respond& respond);

  Dispatcher& dispatcher_;
  const bool stops_when_unused_;
  std::map<pid_t, std::weak_ptr<Program>> programs_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_PROGRAMS_H_
