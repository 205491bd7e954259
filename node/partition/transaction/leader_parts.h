// The components and services of a PartitionLeader that the two roles of a transaction use.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_LEADER_PARTS_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_LEADER_PARTS_H_

#include <functional>
#include <memory>

#include "node/partition/background/index_sender.h"
#include "node/partition/write/blocked_writes.h"
#include "node/partition/write/cache_leases.h"
#include "node/partition/write/key_reservations.h"
#include "node/partition/write/pending_replies.h"
#include "node/partition/write/prefix_holds.h"

namespace ringleader {

struct LeaderParts {
  // Runs a task in a later turn of the applier and then proposes what it added. It may be called on
  // any thread and after the term, when it drops the task.
  using Poster = std::function<void(Task)>;

  ReplicaContext context;
  replication::Term term = 0;
  const std::weak_ptr<replication::Replica>& replica;
  WritePipeline& pipeline;
  PendingReplies& replies;
  ItemLocks& locks;
  KeyReservations& reservations;
  PrefixHolds& holds;
  CacheLeases& leases;
  BlockedWrites& blocked;
  const IndexSender& indexes;
  // Logs or answers an evaluated write. The number is the newest unapplied batch that it has read.
  std::function<void(WaitingRequest, Evaluation, uint64_t)> dispatch;
  // Admits and executes a request of the leader's own.
  std::function<void(PendingRequest)> submit;
  std::function<Poster()> make_poster;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_LEADER_PARTS_H_
