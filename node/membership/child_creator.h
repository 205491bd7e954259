// ChildCreator creates this node's replicas of a split's children from its replica of the sealed
// parent (node/splits.md). If that fails, the directive is repeated until the child has a
// leader. After that, the ordinary repair replaces the replica.
//
// Threads: the node's executor, which is stopped before the runtime and this object are destroyed.
#ifndef RINGLEADER_NODE_MEMBERSHIP_CHILD_CREATOR_H_
#define RINGLEADER_NODE_MEMBERSHIP_CHILD_CREATOR_H_

#include <cstdint>
#include <set>
#include <string>

#include "node/partition/partition_factory.h"
#include "replication/runtime/runtime.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class ChildCreator {
 public:
  ChildCreator(replication::Runtime& runtime, PartitionFactory& factory, const Registry& registry,
               FileSystem& file_system, Executor& executor)
      : runtime_(runtime),
        factory_(factory),
        registry_(registry),
        file_system_(file_system),
        executor_(executor) {}

  // `group` holds the ids, the members and the plan of `directive`.
  void Create(const coordinator::v1::CreateReplica& directive, replication::NewGroup group);

 private:
  struct Job {
    ChildPlan plan;
    replication::NewGroup group;
    bool campaigns = false;
    int attempts = 0;
  };

  void Stage(Job job);
  void Staged(Job job, absl::Status status);
  void End(const Job& job, const absl::Status& status);
  void Campaign(replication::GroupId group, int attempts_left);

  replication::Runtime& runtime_;
  PartitionFactory& factory_;
  const Registry& registry_;
  FileSystem& file_system_;
  Executor& executor_;
  std::set<replication::GroupId> under_way_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_CHILD_CREATOR_H_
