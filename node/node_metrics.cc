// What a node shows of itself: metrics, and what it lacks for serving.
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "node/node.h"
#include "replication/runtime/runtime_metrics.h"

namespace ringleader {
namespace {

// Coordinators say something every 5 s (coordinator/control/director.h, watch_keepalive).
constexpr Duration kCoordinatorsSilentMax = std::chrono::seconds(15);

using Refusal = LeaseGate::Refusal;
constexpr std::pair<Refusal, absl::string_view> kRefusalCauses[] = {
    {Refusal::kPending, "pending"},     {Refusal::kNoEra, "no_era"},
    {Refusal::kStale, "no_round"},      {Refusal::kRevoking, "handing_over"},
    {Refusal::kSessions, "sessions"},   {Refusal::kKeys, "keys"},
    {Refusal::kHolders, "holders"},     {Refusal::kOff, "off"},
    {Refusal::kLaneFull, "lane_full"},  {Refusal::kTooLarge, "too_large"},
    {Refusal::kProbation, "probation"}, {Refusal::kBlocked, "blocked"},
};
static_assert(std::size(kRefusalCauses) + 1 == LeaseGate::kRefusals);

int64_t WholeSeconds(Duration duration) { return duration / std::chrono::seconds(1); }

void CollectAdmission(const Admission& admission, MetricSink& sink) {
  sink.Gauge("ringleader_admission_waiting_requests", "Requests admitted and not yet answered.",
             static_cast<double>(admission.requests()));
  sink.Gauge("ringleader_admission_waiting_bytes", "Bytes of those requests.",
             static_cast<double>(admission.bytes()));
  for (size_t i = 0; i < std::size(Admission::kBlockedNames); ++i) {
    sink.Gauge("ringleader_blocked_requests",
               "Admitted requests that wait for room in the log (queue), for cache holders "
               "(lease), or for a transaction (lock).",
               static_cast<double>(admission.blocked(i)),
               {{"reason", Admission::kBlockedNames[i]}});
  }
  for (size_t i = 0; i < std::size(Admission::kRefusalNames); ++i) {
    sink.Counter("ringleader_admission_refused_total",
                 "Requests refused because too much waits (partition, node) or the log's disk "
                 "stalls or is full (disk).",
                 admission.refused(i), {{"reason", Admission::kRefusalNames[i]}});
  }
}

void CollectBackground(const BackgroundWork& background, MetricSink& sink) {
  const LeaderStatistics::Backlog backlog = background.statistics.TotalBacklog();
  sink.Gauge("ringleader_index_backlog_bytes",
             "Estimated bytes of global index changes that wait for delivery.",
             static_cast<double>(backlog.bytes));
  sink.Gauge("ringleader_index_lag_seconds",
             "Age of the oldest global index change that waits for delivery.", backlog.lag_seconds);
  sink.Counter("ringleader_index_delivered_changes_total",
               "Global index changes that were delivered.", background.delivered_changes);
  sink.Counter("ringleader_expired_items_total",
               "Items deleted because their expiry time had passed.", background.expired_items);
  sink.Counter("ringleader_evicted_items_total",
               "Items deleted to keep a table within its size limit.", background.evicted_items);
  const absl::string_view transactions = "Write transactions that this node decided, by outcome.";
  sink.Counter("ringleader_transactions_total", transactions, background.transactions_committed,
               {{"outcome", "committed"}});
  sink.Counter("ringleader_transactions_total", transactions, background.transactions_conflicted,
               {{"outcome", "conflict"}});
  sink.Counter("ringleader_transactions_total", transactions, background.transactions_canceled,
               {{"outcome", "canceled"}});
  const LeaderStatistics::Locks locks = background.statistics.TotalLocks();
  sink.Gauge("ringleader_transaction_locks", "Items that transactions have locked.",
             static_cast<double>(locks.count));
  sink.Gauge("ringleader_transaction_lock_age_seconds", "Age of the oldest lock of a transaction.",
             locks.oldest_seconds);
  sink.Gauge("ringleader_stream_retained_bytes",
             "Estimated bytes of the stream records that are retained on disk.",
             static_cast<double>(background.statistics.TotalStreamBytes()));
}

void CollectReceipts(const ReceiptTotals& totals, MetricSink& sink) {
  sink.Counter("ringleader_receipt_repeats_total",
               "Repeated writes that got the outcome of an earlier attempt from its receipt.",
               totals.repeats);
  sink.Gauge("ringleader_receipts", "Receipts of recent writes that this node's replicas hold.",
             static_cast<double>(totals.receipts.total));
  sink.Gauge("ringleader_receipt_item_bytes", "Bytes of the returned items that they hold on disk.",
             static_cast<double>(totals.item_bytes.total));
  sink.Counter("ringleader_receipts_forgotten_total",
               "Receipts that were forgotten early for lack of memory.", totals.forgotten_receipts);
  sink.Counter("ringleader_receipt_item_bytes_forgotten_total",
               "Bytes of returned items that were forgotten early for lack of disk space.",
               totals.forgotten_item_bytes);
}

void CollectCache(const CacheSessions& sessions, MetricSink& sink) {
  const CacheMeters& meters = sessions.meters();
  sink.Gauge("ringleader_cache_sessions", "Clients that have a cache session with this node.",
             static_cast<double>(sessions.size()));
  const LeaseGate::Counts held = sessions.held();
  sink.Gauge("ringleader_cache_held_items", "Items that some client may serve from its memory.",
             static_cast<double>(held.keys));
  sink.Gauge("ringleader_cache_held_grants", "Of each such item, how many clients, in all.",
             static_cast<double>(held.holders));
  sink.Counter("ringleader_cache_sessions_refused_total",
               "Cache sessions refused because there were too many.", sessions.refused());
  sink.Counter("ringleader_cache_sessions_overflowed_total",
               "Cache sessions ended because their client did not read what it was sent.",
               sessions.overflowed());
  sink.Counter("ringleader_cache_sessions_silent_total",
               "Cache sessions ended because nothing was heard of their client for too long.",
               sessions.silent());
  sink.Counter("ringleader_cache_application_hits_total",
               "Hits in the caches of applications, which each reports to any one node.",
               meters.application_hits);
  sink.Counter("ringleader_cache_application_misses_total",
               "Misses in the caches of applications, which each reports to any one node.",
               meters.application_misses);
  const absl::string_view fills =
      "Reads by clients that cache and asked for a lease, answered with one or without, and why.";
  sink.Counter("ringleader_cache_fills_total", fills, meters.grants, {{"granted", "true"}});
  for (const auto& [refusal, cause] : kRefusalCauses) {
    sink.Counter("ringleader_cache_fills_total", fills,
                 meters.refusals[static_cast<size_t>(refusal)],
                 {{"granted", "false"}, {"cause", std::string(cause)}});
  }
  sink.Counter("ringleader_cache_renewals_total", "Leases renewed, one for all of a partition.",
               meters.renewals);
  sink.Counter("ringleader_cache_invalidations_total", "Items taken back from a client.",
               meters.invalidations);
  sink.Counter("ringleader_cache_releases_total",
               "Items that clients gave back because they had no room for them any more.",
               meters.releases);
  const absl::string_view stall =
      "How long writes waited until a client had given an item back or its lease was over "
      "(holder), or until all that an earlier leader may have leased was over (failover).";
  sink.Histogram("ringleader_cache_write_stall_seconds", stall, meters.stall_by_holder,
                 kNanoseconds, {{"cause", "holder"}});
  sink.Histogram("ringleader_cache_write_stall_seconds", stall, meters.stall_by_failover,
                 kNanoseconds, {{"cause", "failover"}});
}

}  // namespace

AdminHost Node::Admin() {
  return {.executor = executor_.get(),
          .collect = [this](MetricSink& sink) { Collect(sink); },
          .missing = [this] { return Missing(); },
          .executors =
              [this] {
                std::vector<std::pair<std::string, Executor*>> all = {{"node", executor_.get()}};
                if (runtime_ == nullptr) return all;
                for (auto& one : runtime_->Executors()) all.push_back(std::move(one));
                return all;
              }};
}

void Node::Collect(MetricSink& sink) const {
  const Instant now = seams_.clock.Now();
  sink.Gauge("ringleader_node_ready", "1 if the node serves: what /readyz answers.",
             Missing().empty());
  sink.Gauge("ringleader_node_registered", "1 if the node has its place in a cluster.",
             identity_.node != 0);
  sink.Gauge("ringleader_node_draining", "1 while the node hands its leaderships over to stop.",
             drainer_ != nullptr && drainer_->is_draining());
  sink.Gauge("ringleader_node_coordinators_silent_seconds",
             "Time since a coordinator was heard, or since the start.",
             std::chrono::duration<double>(
                 HolderElapsed(ever_heard_ ? coordinators_heard_ : started_, now))
                 .count());
  sink.Gauge("ringleader_node_map_version", "Version of the cluster's map that the node has.",
             static_cast<double>(map_version_));
  disk_.Collect(sink);
  CollectAdmission(admission_, sink);
  activity_.Collect(sink);
  CollectBackground(background_, sink);
  CollectReceipts(background_.receipts, sink);
  searches_.Collect(sink);
  reads_.Collect(sink);
  CollectCache(cache_sessions_, sink);
  storage_metrics_.Collect(sink);
  sink.Gauge("ringleader_storage_replay_bytes", "What a start would apply again from the log.",
             static_cast<double>(checkpointer_.replay_bytes()));
  sink.Gauge("ringleader_storage_write_debt",
             "From 0 to 1: how much heavy writers are slowed because flushes or compactions lag.",
             budgets_->memtables.Debt());
  sink.Gauge("ringleader_storage_block_cache_bytes", "Memory in use by the cache of blocks.",
             static_cast<double>(block_cache_->TotalCharge()));
  sink.Gauge("ringleader_storage_block_cache_limit_bytes", "Most that the cache may use.",
             static_cast<double>(options_.block_cache_bytes));
  if (runtime_ == nullptr) return;
  data_->metrics().Collect(sink);
  repairs_->scrub().Collect(sink);
  replication::CollectRuntime(*runtime_, now, sink);
}

std::vector<std::string> Node::Missing() const {
  std::vector<std::string> missing;
  const std::string coordinators = absl::StrJoin(options_.agent.coordinators, ", ");
  if (agent_ != nullptr && !agent_->refused().empty()) {
    missing.push_back(
        absl::StrCat("The coordinators (", coordinators, ") refuse it: ", agent_->refused(), "."));
  }
  if (identity_.node != 0 && runtime_ == nullptr) {
    missing.push_back(absl::StrCat(
        "The node opens its data once the coordinators (", coordinators,
        ") confirm the cluster version. `ringctl health` names the servers that they wait for."));
    return missing;
  }
  if (runtime_ == nullptr) {
    missing.push_back(absl::StrCat(
        "The node is in no cluster yet: no coordinator has registered it (", coordinators, ")."));
    return missing;
  }
  const Instant now = seams_.clock.Now();
  const Duration silent = HolderElapsed(ever_heard_ ? coordinators_heard_ : started_, now);
  if (!ever_heard_ || silent >= kCoordinatorsSilentMax) {
    missing.push_back(absl::StrCat(
        "No coordinator has responded for ", WholeSeconds(silent), " s (", coordinators,
        "): the node keeps serving its replicas but receives no updates."));
  }
  disk_.AddMissing(missing);
  if (!catching_up_.empty()) {
    missing.push_back(absl::StrCat("The node has restarted, and ", catching_up_.size(),
                                   " of its replicas have not caught up with their leaders yet."));
  }
  guard_->AddMissing(&missing);
  if (drainer_->is_draining())
    missing.push_back("The node is being stopped: it is transferring leadership.");
  return missing;
}

}  // namespace ringleader
