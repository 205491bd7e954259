// NodeCopies refuses the registration of a node whose original is running. A node that has moved
// and a copy of its directory look the same, except that the original still answers.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_SERVICE_NODE_COPIES_H_
#define RINGLEADER_COORDINATOR_SERVICE_NODE_COPIES_H_

#include <functional>
#include <map>
#include <optional>

#include "common/net/unary_client.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class NodeCopies {
 public:
  using Checked = std::function<void(const std::optional<v1::RegisterResponse>& refusal)>;

  // The references outlive the executor's tasks.
  NodeCopies(Director& director, Network& network, Executor& control)
      : director_(director), client_(network, control) {}

  // Asks at the node's recorded address if the request comes from another address or process.
  void Check(const v1::RegisterRequest& request, const Checked& done);

 private:
  Director& director_;
  UnaryClient client_;
  std::map<uint64_t, uint64_t> processes_;  // that this coordinator has last accepted, by node
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SERVICE_NODE_COPIES_H_
