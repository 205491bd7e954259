// TableWalker makes paced passes over a partition's tables during one term. A pass counts the items
// and bytes of a table and its indexes, and submits a conditional delete for each expired item. In
// a table above its size limit it also evicts items that have an expiry time (eviction.h). The
// gateways do that for Redis databases.
//
// The pause after a pass grows with the bytes that the pass read, so the cost per second is bounded
// for any table size. A pass is skipped if the table has not changed since the last one and no
// item is due, and a table without keys has no state here. The node's budgets for reading and
// expiry have an account for each table.
//
// Writes pay for faster passes. Once an item is due, each byte written to its table lets the pass
// read four bytes beyond those limits. A pass over L live and E expired bytes then lasts for (L +
// E) / 4 bytes of writes, so E stays near L / 3 at any rate.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_TABLE_WALKER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_TABLE_WALKER_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "model/decimal.h"
#include "node/partition/background/background_task.h"
#include "node/partition/background/eviction.h"

namespace ringleader {

class TableWalker : public BackgroundTask {
 public:
  // `expire` submits a delete. Its condition tests the expiry attribute again, so an item that was
  // extended survives.
  TableWalker(const ReplicaContext& context, replication::Term term,
              std::function<void(PendingRequest)> expire)
      : BackgroundTask(context), term_(term), expire_(std::move(expire)) {}

  // Runs the steps that the writes since the last call have paid for.
  absl::Status FollowWrites();

 private:
  struct Segment {
    uint64_t id = 0;  // of the table or of an index
    model::KeyRange keys;
  };
  struct Size {
    uint64_t items = 0;
    uint64_t bytes = 0;
  };
  struct Walk {
    std::shared_ptr<const TableInfo> table;
    // The pass under way, if `remaining` is not empty; otherwise the last one.
    std::list<Segment> remaining;
    std::map<uint64_t, Size> sizes;
    uint64_t charged_bytes = 0;
    Duration busy{0};
    replication::Index began_at = 0;
    int64_t counted_ms = 0;   // the time of day at which the pass began
    bool is_changed = false;  // since then
    std::optional<model::Decimal> earliest_expiry;
    Instant ended;
    Duration pause{0};
    Eviction eviction;
    uint64_t expired_bytes = 0;  // of the charged ones
    uint64_t credit_bytes = 0;   // that writes have paid for
    bool began_overdue = false;  // an item had expired when the pass began
  };

  // Shared with the callbacks of the deletes, which may outlive the walker.
  struct Deletes {
    size_t unanswered = 0;
    std::map<uint64_t, uint64_t> expired;  // by table id, since the last turn
  };

  // Runs the steps that are due, up to `walk_step_bytes` in all.
  absl::Status Advance() override;
  // Returns false if no step may run.
  bool BeginTurn();
  void FindTables();
  void FindWritten();
  void MarkChanged(Walk& walk) const;
  bool IsOverdue(const Walk& walk) const;
  bool WantsCredit(const Walk& walk) const;
  // Runs a step of up to `bytes_max` from the walk's credit, if an item is due.
  absl::Status SpendCredit(Walk& walk, uint64_t bytes_max);
  // Begins, continues or ends a pass, and returns the bytes that it has read.
  absl::StatusOr<uint64_t> Continue(Walk& walk, uint64_t bytes_max);
  bool EnforcesLimit(const model::TableSchema& table) const;
  bool IsOutOfDeletes(const Walk& walk) const;
  bool IsDue(const Walk& walk, const Instant& now) const;
  void BeginPass(Walk& walk) const;
  absl::Status Step(Walk& walk, uint64_t bytes_max, uint64_t* bytes);
  void CheckExpiry(Walk& walk, const model::Item& item);
  // Deletes the item only as far as the other regions have confirmed (jobs/global-tables.md).
  absl::Status CheckGlobalExpiry(Walk& walk, absl::string_view key, const model::Item& item);
  // Notes the expiry time in the walk, and returns true if it is no later than `seconds`.
  static bool HasExpired(Walk& walk, const model::Item& item, std::optional<int64_t> seconds);
  bool Evict(Walk& walk, const model::Item& item, uint64_t index);
  void SubmitDelete(data::v1::Request request, StripedCounter& deleted);
  void EndPass(Walk& walk) const;
  void Publish(const Walk& walk) const;

  const replication::Term term_;
  const std::function<void(PendingRequest)> expire_;
  uint64_t tables_revision_ = 0;
  replication::Index followed_ = 0;     // FindWritten has seen the writes up to here
  std::map<uint64_t, Walk> walks_;      // by table id
  uint64_t last_table_ = 0;             // that had a step; the tables take turns
  std::optional<int64_t> now_seconds_;  // the checked time of this turn
  // The expiry deletes that the node's budget leaves the current table. It has no value in a turn
  // that follows writes, because those deletes must keep up with the writes.
  std::optional<uint64_t> deletes_left_;
  const std::shared_ptr<Deletes> deletes_ = std::make_shared<Deletes>();
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_TABLE_WALKER_H_
