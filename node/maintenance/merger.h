// Merger builds an intact state for a partition whose replicas are all damaged in different places.
//
// The leader logs a mark, and each replica captures its state when it applies that entry, so all
// copies hold the same keys and values. The leader writes them to a new database in key order, and
// takes each page from the first copy that can read it. It then reopens its replica from that
// database and applies the entries after the mark again. The partition serves meanwhile. Until that
// last step nothing durable changes, so an attempt may end at any point.
//
// Threads: the public methods are thread-safe. The rest runs on `executor`, which may block on the
// disk. That executor and the runtime's must stop before the object is destroyed.
#ifndef RINGLEADER_NODE_MAINTENANCE_MERGER_H_
#define RINGLEADER_NODE_MAINTENANCE_MERGER_H_

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/net/unary_client.h"
#include "node/partition/state/partition_place.h"
#include "replication/runtime/runtime.h"
#include "ringleader/coordinator/v1/membership.pb.h"
#include "ringleader/node/v1/merge.pb.h"

namespace ringleader {

class Merger : public Service {
 public:
  static constexpr absl::string_view kPrefix = "/ringleader.node.v1.Merge/";

  // The references must outlive the object.
  Merger(replication::NodeId self, const StorePlace& place, replication::Runtime& runtime,
         Registry& registry, Network& network, Executor& executor);

  void Follow(const coordinator::v1::MergeReplicas& directive);
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  // The leader's attempt to write the new database.
  struct Attempt {
    ReplicaPointer replica;
    std::vector<replication::NodeId> sources;  // this node is the first
    Instant progressed;
    StoreState state;               // at the mark
    std::unique_ptr<Store> output;  // null until the mark is applied
    std::string cursor;
    size_t source = 0;
    size_t unreadable = 0;  // the sources that have damage at the cursor
  };
  struct Merge {
    Instant directed;
    std::unique_ptr<Store> copy;
    std::shared_ptr<Attempt> attempt;
    Instant ended;
    Duration pause{0};  // from then until the next attempt
  };

  void Directed(const coordinator::v1::MergeReplicas& directive);
  void Begin(Merge& merge, const ReplicaPointer& replica,
             const coordinator::v1::MergeReplicas& directive);
  void Capture(replication::GroupId group, Store& store);  // on the applier
  void Captured(replication::GroupId group, const StoreState& state, const std::string& directory,
                const absl::Status& captured);
  absl::StatusOr<node::v1::CopyPage> ReadCopy(const node::v1::ReadCopyRequest& request);
  void Ask(const std::weak_ptr<Attempt>& weak);
  void Take(const std::weak_ptr<Attempt>& weak, const absl::StatusOr<node::v1::CopyPage>& page);
  absl::Status Write(Attempt& attempt, const node::v1::CopyPage& page);
  void End(replication::GroupId group, const absl::Status& outcome);
  void Expire(replication::GroupId group);
  void Remove(std::unique_ptr<Store> store);

  const replication::NodeId self_;
  const StorePlace place_;
  replication::Runtime& runtime_;
  Registry& registry_;
  Executor& executor_;
  UnaryClient client_;
  std::atomic<uint64_t> captures_ = 0;
  std::map<replication::GroupId, Merge> merges_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_MERGER_H_
