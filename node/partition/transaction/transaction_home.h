// TransactionHome coordinates, during one term, the transactions whose home token this partition
// owns (node/transactions.md).
//
// Invariants
//   1. An attempt commits when its commit record is in the log, and only the term that started the
//      attempt proposes that record. A confirmed leader that has neither the attempt in memory nor
//      its record therefore knows that it is aborted or finished.
//   2. The commit record is deleted only after every participant has applied the commit.
//   3. At most one attempt of a transaction runs. Further requests for it wait, and are then
//   executed
//      again, which finds the recorded outcome.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_HOME_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_HOME_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/partition/transaction/transaction_participant.h"

namespace ringleader {

class TransactionHome {
 public:
  TransactionHome(const LeaderParts& leader, TransactionParticipant& participant)
      : leader_(leader), context_(leader.context), participant_(participant) {}

  // Executes a TransactWrite that its write session does not know.
  void Execute(WaitingRequest waiting);
  // Answers a RESOLVE step.
  void Resolve(WaitingRequest waiting, const std::string& attempt);
  // Repeats the commits that some participant has not acknowledged, and deletes the records of the
  // others.
  void Maintain();
  // Returns true while a caller waits for a transaction that has committed or is about to.
  bool IsCommitting() const;
  // Answers all requests. Those of attempts that cannot have committed get `why`.
  void End(const data::v1::Response& why);

 private:
  enum class Phase : uint8_t { kPreparing, kAborting, kCommitting, kCommitted };

  struct Running {
    WaitingRequest waiting;
    std::string transaction;
    client::TransactionLimits limits;
    std::optional<uint64_t> digest;  // only with a request token
    model::Token home = 0;
    Instant began = {};
    node::v1::TransactionStep prepare = {};                     // of all actions
    std::vector<std::shared_ptr<const TableInfo>> tables = {};  // of those actions
    std::map<std::string, int> contended = {};  // the places of the keys that attempts found locked
    // The rest belongs to the current attempt.
    size_t awaited = 0;         // how many contended keys it has asked for
    bool is_tentative = false;  // another attempt follows if it meets further locks
    std::vector<data::v1::Response> answers = {};
    node::v1::TransactionStep commit = {};
    Phase phase = Phase::kPreparing;
    Instant committed = {};
    data::v1::Response response = {};
  };

  // Returns true, and takes `waiting`, if the request token was used in the last ten minutes.
  bool AnswerFromReceipt(WaitingRequest& waiting, const std::string& transaction, uint64_t digest);
  Mutation ReceiptOf(const std::string& transaction, uint64_t digest) const;
  void Start(Running running);
  void PrepareNext(const std::string& attempt);
  void Prepared(const std::string& attempt);
  bool TakeContendedKeys(Running& running) const;
  // Returns the refusal if a table or an index has no capacity on this node.
  std::optional<data::v1::Response> CheckCapacity(const Running& running) const;
  void ChargeCapacity(const Running& running) const;
  void Commit(Running& running);
  void Committed(const std::string& attempt, const data::v1::Response& logged);
  bool MayAnswerAtCommitPoint(const Running& running) const;
  void DeleteFinished();
  void SendCommit(node::v1::TransactionStep commit, Duration timeout);
  // Returns how much longer the caller of a committed transaction waits for the participants.
  Duration TimeToFinish(const Running& running) const;
  void Abort(Running& running, const std::set<uint64_t>& locked,
             const std::set<uint64_t>& unlocked);
  void Conclude(const std::string& attempt);

  const LeaderParts& leader_;
  const ReplicaContext context_;
  TransactionParticipant& participant_;
  uint64_t last_attempt_ = 0;
  std::map<std::string, Running> running_;  // by attempt
  std::set<std::string> attempts_;          // the transactions that have a running one
  std::set<std::string> committing_;        // attempts whose COMMIT step is under way
  std::vector<std::string> finished_;       // attempts whose record can be deleted
  Instant first_finished_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_HOME_H_
