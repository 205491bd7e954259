// Takes requests to where they can be carried out, and again until they are or their time is over:
// the client library's core, and the coordinators' way to the nodes for their own doors.
//
// For coordinators (an internal entry point, not installed): Execute takes any request of
// data.proto as it came from a caller. A WriteSession in it is the originator's and passes through
// unchanged; a write without one gets one of the router's. A Scan without a route goes over all
// partitions; one of a single partition, as of an epoch, is refused with UNAVAILABLE once that is
// past, as its range may have changed. The owner feeds live_map(), usually with a MapWatcher.
//
// Outcomes (docs/client-library.md): the response's error is final. ERROR_UNKNOWN_OUTCOME: the
// write may have been carried out, once at most. Every other error: it was not.
//
// Invariants:
//   1. Every request gets exactly one callback, by its deadline or at Shutdown at the latest.
//   2. From the first attempt that may have been carried out, all attempts of a write carry one
//      session and sequence, which stays open until the last.
//   3. A write that was sent and not answered definitely never ends with an error that says "not
//      carried out".
//   4. Requests and bytes inside are bounded.
//
// Threads: Execute from any thread; everything else, and every callback, on the
// executor. A callback must not block. The executor is stopped before the router is destroyed and
// outlives it.
#ifndef RINGLEADER_CLIENT_ROUTING_ROUTER_H_
#define RINGLEADER_CLIENT_ROUTING_ROUTER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "client/routing/channel.h"
#include "client/routing/destinations.h"
#include "client/routing/gathering.h"
#include "client/routing/held_requests.h"
#include "client/routing/live_map.h"
#include "client/routing/request_sender.h"
#include "client/routing/retry.h"
#include "client/routing/write_sessions.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/flow/deadline.h"
#include "common/net/network.h"

namespace ringleader::client {

// One partition's part of a scan over all of them.
struct ScanStep {
  // In: the first and last token to read; a start key in the request replaces the first, which says
  // the partition. Out, with the answer: the last token of that partition, and the table's id.
  model::Token from = 0;
  model::Token last = UINT64_MAX;
  model::TableId table = 0;
};

// The items that a router's reads across partitions hold (reads/transact_get.h).
struct TransactGetMemory {
  size_t held_bytes = 0;
  size_t reread_bytes = 0;  // of the dropped answers that are being read again
  bool is_resuming = false;
  std::deque<Task> waiting;  // for their turn to read again
};

class Router final : public RequestSender {
 public:
  struct Counts {
    uint64_t attempts = 0;
    uint64_t retries = 0;
    uint64_t refused = 0;  // over a bound
  };

  Router(const RouterOptions& options, Network& network, Executor& executor, Clock& clock,
         Random random);
  ~Router() override;
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  // By whom a table that the map does not have, or not as one that can be used, is asked for: a map
  // may be old, and what was created since exists. Without, the map decides. Before Execute.
  void AskForTablesBy(TableQuestion question) { table_question_ = std::move(question); }
  // Makes the router add its attempts to the timing of each slow response, and then call
  // `describe`.
  using DescribeSlow = std::function<void(const data::v1::Request&, Duration, data::v1::Timing&)>;
  void TimeSlowRequests(DescribeSlow describe) { describe_slow_ = std::move(describe); }

  // `suspect` gets the address of a node whose link has gone silent. Before Execute.
  void ReportSilenceTo(std::function<void(const std::string&)> suspect) {
    suspect_ = std::move(suspect);
  }
  // See Destinations::AdoptSilence. On the executor.
  void AdoptSilence(const std::string& address) { destinations_.AdoptSilence(address); }

  void Execute(data::v1::Request request, ResponseCallback done) override {
    ExecuteFor({}, std::move(request), std::move(done));
  }
  // Also gives up instead of making an attempt once one of the callers has left. If an earlier
  // attempt may have been applied, all must have left, because the others would lose its outcome.
  void ExecuteFor(flow::Callers callers, data::v1::Request request, ResponseCallback done);

  // ---- On the executor ----

  const ClusterMap& map() const override { return map_; }
  LiveMap& live_map() { return live_map_; }
  void WhenMapChanges(Duration timeout, Task task) override {
    live_map_.WhenChanged(timeout, std::move(task));
  }
  // A Scan of the partition that `step` says; `step` is filled in when `done` runs.
  void ExecuteStep(data::v1::Request request, std::shared_ptr<ScanStep> step,
                   ResponseCallback done);
  // Executes one partition's part of a TransactGet or a Search. A cancellation is not retried.
  void ExecutePart(data::v1::Request request, ResponseCallback done);
  // Ends every request: unknown outcome for what was sent and not answered, unavailable otherwise.
  // Later ones are refused.
  void Shutdown();
  // Nothing waits for its turn.
  bool IsIdle() {
    MutexLock lock(mutex_);
    return incoming_.empty();
  }

  bool IsLeftAlone(const std::string& address) const override {
    return destinations_.IsLeftAlone(address);
  }
  std::string PickCoordinator() const override;

  const RouterOptions& options() const override { return options_; }
  const Counts& counts() const { return counts_; }
  size_t outstanding() const { return operations_.size(); }
  Duration Now() const override { return live_map_.Now(); }

 private:
  struct Target {
    std::string address;
    bool is_coordinator = false;
    Leader leader;  // whom it was taken for
  };
  struct Operation;
  struct Incoming {
    data::v1::Request request;
    ResponseCallback done;
    flow::Callers callers;
  };

  // router.cc: the life of a request.
  void TakeIncoming();
  void Begin(data::v1::Request&& request, std::shared_ptr<ScanStep> step, ResponseCallback done,
             bool is_part = false, flow::Callers callers = {});
  void Release(uint64_t bytes);
  void Finish(Operation& operation, data::v1::Response&& response);
  void AddTiming(const Operation& operation, data::v1::Response& response);
  void FinishWith(Operation& operation, data::v1::Error error, absl::string_view message);
  void GiveUp(Operation& operation, absl::string_view why);
  void RetryAfter(Operation& operation, Duration delay, bool also_when_map_changes);
  void MapChanged();
  // Attempts what waits for news of the map and is concerned by those that came.
  void Wake(absl::FunctionRef<bool(const Operation&)> concerns);
  // Gives up the attempts that wait at a leader whose successor is known.
  void LeaveDeposedLeaders();
  void AbandonAttempt(Operation& operation, absl::string_view why);
  void SetExpiry(Operation& operation, Duration at);
  void ArmExpiry();
  void Expire();
  Operation* Find(uint64_t number);

  // router_attempt.cc: one attempt and what follows from its answer.
  void Attempt(Operation& operation);
  bool SearchAcrossPartitions(Operation& operation);
  bool Resolve(Operation& operation);
  bool ResolveTable(Operation& operation);
  const MapTable* UsableTable(Operation& operation);
  bool AwaitIndex(Operation& operation, const MapTable& table);
  void TableIsGone(Operation& operation, data::v1::Response response);
  void TableUnusable(Operation& operation, data::v1::Error error, absl::string_view name);
  void AskForTable(const std::string& name);
  bool PrepareWrite(Operation& operation);
  void Send(Operation& operation);
  void Completed(uint64_t number, int attempt, Completion&& completion);
  void Answered(Operation& operation, data::v1::Response&& response);
  void NoAnswer(Operation& operation, bool may_have_arrived, absl::string_view why);
  void WrongRoute(Operation& operation, const data::v1::Response& response);
  void SessionExpired(Operation& operation, data::v1::Response response);
  void ReturnTicket(Operation& operation);
  void RetryElsewhere(Operation& operation, uint32_t retry_after_ms);
  void RetryLater(Operation& operation, uint32_t retry_after_ms);
  void WaitForMap(Operation& operation, absl::string_view why);

  // router_overload.cc: requests whose node is busy.
  bool MayHold(const Operation& operation) const;
  bool JoinHeld(Operation& operation);
  void Hold(Operation& operation, uint32_t retry_after_ms);
  bool ReleaseHeld(uint64_t number);
  // Returns true if the attempt gets more time, because its partition evaluates other requests.
  bool ExtendAttempt(Operation& operation);

  // router_targets.cc: the server of an attempt.
  std::optional<Target> PickTarget(Operation& operation);
  std::string PickReplica(const coordinator::v1::Partition& partition, size_t which,
                          bool skips_avoided = false) const;
  void NoteSilence(Operation& operation, const Channel& channel);
  bool TriesFresherReplica(Operation& operation, data::v1::Response& response);

  // router_transactions.cc: requests that name several items.
  bool ResolveActions(Operation& operation);
  bool ReadAcrossPartitions(Operation& operation);
  void TableOfActionIsGone(Operation& operation, data::v1::Response response);
  bool RetriesCanceledRead(const Operation& operation) const;

  const RouterOptions options_;
  Executor& executor_;
  LiveMap live_map_;
  ClusterMap& map_ = live_map_.mutable_map();
  Random random_;
  RetryPolicy retry_;
  WriteSessions sessions_;
  HeldRequests held_;
  Gathering gathering_;

  Mutex mutex_;
  std::vector<Incoming> incoming_ ABSL_GUARDED_BY(mutex_);
  size_t accepted_ ABSL_GUARDED_BY(mutex_) = 0;          // incoming and in operations_
  uint64_t accepted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // of their requests as they came

  TableQuestion table_question_;
  DescribeSlow describe_slow_;
  // By name: since when the metadata leader is being asked, for all that began before.
  std::map<std::string, Duration> tables_asked_for_;

  absl::flat_hash_map<uint64_t, std::unique_ptr<Operation>> operations_;
  uint64_t last_operation_ = 0;
  absl::btree_set<std::pair<Duration, uint64_t>> expiries_;  // when to look at which operation
  TimerId expiry_timer_ = 0;
  Duration expiry_armed_for_{0};
  Destinations destinations_;
  std::function<void(const std::string&)> suspect_ = [](const std::string&) {};
  size_t coordinator_ = 0;  // which of them is in use
  bool is_shut_down_ = false;
  Counts counts_;
  TransactGetMemory transact_gets_;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_ROUTER_H_
