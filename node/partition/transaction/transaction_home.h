// TransactionHome coordinates, during one term, the transactions whose home token this partition
// owns (node/transactions.md).
//
// Invariants
//   1. Only the term that started an attempt proposes its first record. A confirmed leader that has
//      neither the attempt in memory nor a record therefore knows that it is aborted or finished.
//   2. The commit record is deleted only after every participant has applied the commit.
//   3. At most one attempt of a transaction runs. Further requests for it wait, and are then
//      executed again, which finds the recorded outcome.
//   4. An attempt with a staged record stays in memory, in every term, until a commit record has
//      replaced that record or its deletion is applied. Before that, none of its locks is released,
//      and its caller gets no error but UNKNOWN_OUTCOME.
//   5. A caller gets a success after the commit record, or else once the staged record and all
//      locks are durable and the leadership was confirmed after the locks. Any later leader finds
//      them.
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
  TransactionHome(const LeaderParts& leader, TransactionParticipant& participant);

  // Executes a TransactWrite that its write session does not know.
  void Execute(WaitingRequest waiting);
  // Answers a RESOLVE step.
  void Resolve(WaitingRequest waiting, const std::string& attempt);
  // Repeats the commits that some participant has not acknowledged, and deletes the records of the
  // others. Decides the staged attempts of earlier terms.
  void Maintain();
  // Returns true while a caller waits for a transaction that has committed or is about to.
  bool IsCommitting() const;
  // Answers all requests. Those of attempts that cannot have committed get `why`.
  void End(const data::v1::Response& why);

 private:
  enum class Phase : uint8_t {
    kPreparing,
    kRecovering,
    kUnstaging,
    kAborting,
    kCommitting,
    kCommitted
  };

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
    bool is_answered = false;                   // or its caller was one of an earlier term
    // The rest belongs to the current attempt.
    size_t awaited = 0;         // how many contended keys it has asked for
    bool is_tentative = false;  // another attempt follows if it meets further locks
    std::vector<data::v1::Response> answers = {};
    node::v1::TransactionStep commit = {};
    Phase phase = Phase::kPreparing;
    bool is_staged = false;
    uint64_t staged_batch = 0;
    bool is_stalled = false;  // Maintain repeats the step of its phase
    // The places of the keys that certainly have a lock, and of those that certainly have none.
    std::set<uint64_t> locked = {};
    std::set<uint64_t> unlocked = {};
    Instant committed = {};
    data::v1::Response response = {};
  };

  // Returns true, and takes `waiting`, if the request token was used in the last ten minutes.
  bool AnswerFromReceipt(WaitingRequest& waiting, const std::string& transaction, uint64_t digest);
  Mutation ReceiptOf(const std::string& transaction, uint64_t digest) const;
  void Start(Running running);
  bool MayStage(const Running& running) const;
  void AnswerWhenConfirmed(const Running& running);
  void Recover(const std::string& attempt);
  // Logs the records, and then calls `then` with the attempt and the result.
  void Log(Running& running, WriteOutcome outcome, Evaluation records,
           void (TransactionHome::*then)(const std::string&, const data::v1::Response&));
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
  void Abort(Running& running);
  void Unstaged(const std::string& attempt, const data::v1::Response& logged);
  void Conclude(const std::string& attempt);

  const LeaderParts& leader_;
  const ReplicaContext context_;
  TransactionParticipant& participant_;
  uint64_t last_attempt_ = 0;
  bool has_last_succeeded_ = true;
  std::map<std::string, Running> running_;  // by attempt
  std::set<std::string> attempts_;          // the transactions that have a running one
  std::set<std::string> committing_;        // attempts whose COMMIT step is under way
  std::vector<std::string> finished_;       // attempts whose record can be deleted
  Instant first_finished_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_HOME_H_
