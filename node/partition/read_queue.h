// ReadQueue serves the reads of one replica. A linearizable read takes a read index from the
// leader's lease or from a round of heartbeats, and waits until that index is applied. It then
// waits for the write locks that transactions hold on its items, or on the table of its stream. An
// eventually consistent read needs neither. Each read takes its turn in the applier's FairQueue,
// and sees the state of that moment.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_READ_QUEUE_H_
#define RINGLEADER_NODE_PARTITION_READ_QUEUE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "node/partition/queue/table_queues.h"
#include "node/partition/state/admitted_requests.h"
#include "node/partition/state/usage_meter.h"
#include "node/partition/transaction/transaction_plan.h"
#include "node/partition/vector_searches.h"
#include "node/partition/write/key_reservations.h"

namespace ringleader {

class ReadQueue final : public FairQueue::Source {
 public:
  // `reservations` returns null unless the replica leads.
  ReadQueue(const ReplicaContext& context, UsageMeter& usage,
            std::function<KeyReservations*()> reservations)
      : context_(context),
        usage_(usage),
        reservations_(std::move(reservations)),
        self_(std::make_shared<ReadQueue*>(this)) {}
  // Answers the waiting reads with UNAVAILABLE.
  ~ReadQueue() override;
  ReadQueue(const ReadQueue&) = delete;
  ReadQueue& operator=(const ReadQueue&) = delete;

  // Admits the requests and answers them, now or later. All of them must have arrived before the
  // call, because one read index serves them all.
  void Execute(const ReplicaPointer& replica, bool leads, std::vector<PendingRequest> requests);
  // Answers the reads whose index is applied.
  void ReleaseReads();
  // Answers the reads whose locks and reservations are released or whose time is over.
  void ReleaseLocked();

  VectorSearches& searches() { return searches_; }

 private:
  struct LockedRead {
    std::vector<model::KeyRange> keys;
    std::optional<model::KeyPrefix> prefix = {};
    replication::Index through = 0;  // later locks do not delay the read
    bool gives_up = false;           // it is served after a short wait, even if the locks remain
  };

  void ReadByQuorum(const ReplicaPointer& replica, std::vector<WaitingRequest> linearizable);
  void WaitForApplied(replication::Index index, std::vector<WaitingRequest> reads);
  void Submit(WaitingRequest read);
  const PartitionState* state() const override { return &context_.state; }
  uint64_t Evaluate(WaitingRequest& read) override;
  void Refuse(WaitingRequest& read, const data::v1::Response& why) override {
    context_.requests.AnswerWaiting(read, why);
  }
  // Returns the bytes that it has read.
  uint64_t AnswerRead(WaitingRequest& read, const Instant& now);
  void StartSearch(WaitingRequest& read);
  // Takes, renews or releases reservations. Returns true, and takes `read`, if it has to wait.
  bool Reserve(WaitingRequest& read);
  void ReleaseReserving();
  TransactionPlan Plan(data::v1::Request& request) const;
  // Returns true, and takes `read`, if one of its items has a write lock.
  bool WaitForLocks(WaitingRequest& read);
  void AddStreamKeys(const data::v1::ReadChanges& read, LockedRead& locked) const;
  bool IsLocked(const LockedRead& locked) const;
  absl::StatusOr<data::v1::Response> Serve(data::v1::Request& request);
  absl::StatusOr<data::v1::Response> ServeFromTable(const data::v1::Request& request,
                                                    const TableInfo& table);
  absl::StatusOr<data::v1::Response> ServeTransaction(const data::v1::Request& request,
                                                      const TransactionPlan& plan);

  const ReplicaContext context_;
  UsageMeter& usage_;
  const std::function<KeyReservations*()> reservations_;
  const std::shared_ptr<ReadQueue*> self_;  // callbacks find null after destruction
  std::multimap<replication::Index, WaitingRequest> reads_;  // by the index that they wait for
  FairQueue* queue_ = nullptr;                               // null before the first read
  VectorSearches searches_{context_};
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_READ_QUEUE_H_
