// Repairs is a node's part in finding and repairing damage (node/storage.md). It owns the scrub,
// the merger and the quarantine, which share one executor, and executes the directives that concern
// them.
//
// Thread-safe. Stop must be called before the runtime is destroyed, and the destructor after that.
#ifndef RINGLEADER_NODE_MEMBERSHIP_REPAIRS_H_
#define RINGLEADER_NODE_MEMBERSHIP_REPAIRS_H_

#include <memory>
#include <string>

#include "node/maintenance/merger.h"
#include "node/maintenance/quarantine.h"
#include "node/maintenance/scrub.h"

namespace ringleader {

class Repairs {
 public:
  // `data` is the node's directory. The references must outlive Stop.
  Repairs(replication::NodeId self, const std::string& data, const ScrubOptions& options,
          const StorePlace& place, const replication::RuntimeSeams& seams,
          replication::Runtime& runtime, Registry& registry);

  void Stop() { executor_->Stop(); }
  void Execute(const coordinator::v1::NodeOrders& directives);

  Service& service() { return merger_; }
  const Scrub& scrub() const { return scrub_; }
  uint64_t quarantine_bytes() const { return quarantine_.bytes(); }

 private:
  void Rebuild(const coordinator::v1::RebuildReplica& directive);
  bool HoldsHash(const coordinator::v1::RebuildReplica& directive) const;
  void OnPartition(replication::GroupId group, std::function<void(Partition&)> run);
  void SweepQuarantine();

  replication::Runtime& runtime_;
  Registry& registry_;
  const std::unique_ptr<Executor> executor_;
  Scrub scrub_;
  Merger merger_;
  Quarantine quarantine_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_REPAIRS_H_
