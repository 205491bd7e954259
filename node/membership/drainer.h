// Drainer transfers a node's leaderships to other voters: one by directive, and all of them when
// the process stops or the node is removed.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_DRAINER_H_
#define RINGLEADER_NODE_MEMBERSHIP_DRAINER_H_

#include <functional>
#include <set>

#include "common/env/random.h"
#include "node/partition/state/partition_place.h"
#include "replication/runtime/runtime.h"

namespace ringleader {

class Drainer {
 public:
  // The references must outlive the executor's tasks.
  Drainer(replication::Runtime& runtime, Registry& registry, Executor& executor, const Clock& clock,
          Random random)
      : runtime_(runtime),
        registry_(registry),
        executor_(executor),
        clock_(clock),
        random_(random) {}

  // Revokes the partition's cache leases, and then transfers its leadership.
  void Transfer(const ReplicaPointer& replica, replication::ReplicaId to);
  // Calls `done` with the number of remaining leaderships, when that is 0 or `timeout` has passed.
  void Drain(Duration timeout, std::function<void(size_t)> done);
  // A removed node cannot report, so its partitions could not be changed or moved. From now on it
  // gives up every leadership that it wins.
  void NodeRemoved();

  // Transfers each leadership that one of these nodes can take, once.
  void TransferAllTo(const std::set<uint64_t>& nodes) { TransferAll(&nodes); }
  // These nodes get a leadership only if no other can take it.
  void SetBarred(std::set<uint64_t> nodes) { barred_ = std::move(nodes); }

  // Returns whether this node has a leadership that another voter could take.
  bool HasLeaderships() const;
  bool is_draining() const { return is_draining_; }

 private:
  // Returns the number of leaderships that another voter could take.
  size_t TransferAll(const std::set<uint64_t>* only_to = nullptr);
  // Repeats TransferAll until `is_done` accepts its result.
  void Repeat(std::function<bool(size_t)> is_done);

  replication::Runtime& runtime_;
  Registry& registry_;
  Executor& executor_;
  const Clock& clock_;
  Random random_;
  std::set<uint64_t> barred_;
  bool is_draining_ = false;
  bool is_removed_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_DRAINER_H_
