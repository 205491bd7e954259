// TransactionParticipant applies transactions to the items of one partition during one term
// (node/transactions.md).
//
// Invariants
//   1. An item has one exclusive lock, or only the shared locks of checks. Nothing but the commit
//      of an exclusive lock changes a locked item.
//   2. No cache holds an item while it has a write lock, so a commit does not wait for leases.
//   3. A commit writes a lock's change only if it names the lock's log index. A late copy of a
//      prepare step therefore cannot apply a transaction twice.
//   4. The lock of a transaction that was acknowledged before a request arrived never cancels it.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PARTICIPANT_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PARTICIPANT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/partition/transaction/leader_parts.h"
#include "node/partition/transaction/transaction_plan.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {

class TransactionParticipant {
 public:
  using Actions = google::protobuf::RepeatedPtrField<data::v1::Request>;

  explicit TransactionParticipant(const LeaderParts& leader)
      : leader_(leader), context_(leader.context) {}

  // Executes a planned transaction whose items are all here in one log entry, without locks, and
  // adds `receipt` if it succeeds. Returns false, and leaves `waiting` alone, if the entry would be
  // too large.
  bool ExecuteWhole(WaitingRequest& waiting, std::optional<Mutation> receipt);
  // Does the same with actions that the leader has derived from the request. A success is answered
  // with `success`, if that has a value, instead of the actions' results.
  bool ExecuteActions(WaitingRequest& waiting, const Actions& actions,
                      std::optional<data::v1::Response> success,
                      std::optional<Mutation> receipt = std::nullopt);
  // Returns true, and takes `waiting`, if it waits for the lock that another transaction has on
  // `key`. It always waits for one that may have committed. If `is_ordered`, it briefly waits for
  // any, and the caller's transaction must then hold no lock on a higher key. If `shares`, only an
  // exclusive lock counts.
  bool AwaitLock(WaitingRequest& waiting, const std::string& key, const std::string& transaction,
                 bool is_ordered, bool shares);
  // Returns true, and takes `waiting`, if an older transaction has reserved the key of `action`.
  bool AwaitReservation(WaitingRequest& waiting, const std::string& key,
                        const data::v1::Request& action);
  // Returns whether `unchanged` holds after all evaluated writes. Raises `seen` to an unapplied
  // batch that writes the item. Errors are the store's.
  absl::StatusOr<bool> IsUnchanged(const std::string& key, const data::v1::Unchanged& unchanged,
                                   uint64_t* seen);
  // Executes the writes that no longer wait for a reservation.
  void ResumeUnreserved();
  void Prepare(WaitingRequest waiting, const node::v1::TransactionStep& step);
  void Inspect(WaitingRequest waiting, const node::v1::TransactionStep& step);
  // Executes a COMMIT or ABORT step.
  void Finish(WaitingRequest waiting, const node::v1::TransactionStep& step);

  // Refuses new locks in a table that is being deleted. Returns true once it has none.
  bool MayEndTable(uint64_t table);
  // Resumes the writes that have waited long enough, and asks the homes of old locks about them.
  void Maintain();

 private:
  struct Evaluated {
    std::optional<Evaluation>
        rejection;  // a refusal or cancellation; the other fields are then incomplete
    std::vector<Evaluation> actions;
    data::v1::Response response;  // with one result for each action
    uint64_t seen_batch = 0;
    std::vector<HeldLock> own_locks;  // that the same attempt has taken before
    std::vector<std::pair<const model::TableSchema*, data::v1::Capacity>> charges;
    std::optional<std::pair<std::string, HeldLock>>
        earlier_lock;  // of another attempt of the transaction
  };
  struct Watched {
    Instant since;
    Instant asked;
    bool is_asking = false;
    std::optional<Instant> uncommitted = {};  // it had not committed by then
    std::set<std::string> awaited_keys = {};
  };

  // Returns the lock of another attempt that is in the way of an action.
  std::optional<HeldLock> FindConflict(const std::string& key, bool shares, uint64_t* seen) const;
  // Returns true, and takes `waiting`, if a check of the step lets a waiting writer go first.
  bool AwaitWriter(WaitingRequest& waiting, const node::v1::TransactionStep& step);
  // `step` is null for a transaction without locks. Errors are the store's.
  absl::StatusOr<Evaluated> Evaluate(const Actions& actions, const node::v1::TransactionStep* step);
  absl::Status EvaluateOne(const data::v1::Request& action, const TableInfo& table,
                           const node::v1::TransactionStep* step, Evaluated& evaluated);
  // Both return true if the changes may be logged now. Otherwise they take `waiting`.
  bool HasSpace(WaitingRequest& waiting, const Evaluated& evaluated);
  bool PassGate(WaitingRequest& waiting, const Evaluated& evaluated);
  // Returns true, and takes `waiting`, if an older transaction has reserved a key of the step.
  bool YieldToReservation(WaitingRequest& waiting, const node::v1::TransactionStep& step);
  void ReleaseReservations(const Actions& actions, const Evaluated& evaluated);
  void RepeatPrepare(WaitingRequest waiting, Evaluated evaluated);
  absl::Status CommitLock(const std::string& key, int64_t commit_time_us, Evaluation* reply);
  void Resolve(const std::string& attempt);
  void Resolved(const std::string& attempt, const Instant& asked, const data::v1::Response& answer);
  void Abort(const std::string& attempt);
  void Fail(WaitingRequest& waiting, const absl::Status& damage);

  const LeaderParts& leader_;
  const ReplicaContext context_;
  std::map<uint64_t, uint64_t> ending_tables_;  // the last batch that may lock an item of each
  std::map<std::string, Watched> watched_;      // the attempts that hold applied locks
};

// Counts a decided transaction in the node's metrics.
void CountTransaction(const ReplicaContext& context, const data::v1::Response& outcome);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PARTICIPANT_H_
