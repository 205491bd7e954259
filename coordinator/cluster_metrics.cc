// The cluster as metrics. Only the metadata leader shows ringleader_cluster_*: it alone hears the
// nodes, and what every coordinator showed would be there several times.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/serving/activity/table_metrics.h"
#include "coordinator/auth/access_service.h"
#include "coordinator/control/director.h"
#include "coordinator/coordinator.h"
#include "coordinator/health/scrape_targets.h"
#include "coordinator/health/usage.h"
#include "coordinator/service/gateway_service.h"
#include "coordinator/sickness/verdict.h"
#include "replication/runtime/runtime_metrics.h"

namespace ringleader::coordinator {
namespace {

double Number(uint64_t value) { return static_cast<double>(value); }

void CollectPartitions(const Metadata& metadata, const v1::StatusResponse& health,
                       const Observations& seen, MetricSink& sink) {
  uint64_t without_quorum = 0, under_replicated = 0, without_leader = 0, moving = 0, aborting = 0;
  for (const v1::PartitionHealth& partition : health.partitions()) {
    without_quorum += !partition.has_quorum();
    under_replicated += partition.replicas_alive() < partition.replicas_wanted();
    uint64_t node = 0;
    without_leader +=
        Balancer::LeaderReport(metadata, seen, partition.partition(), &node) == nullptr;
  }
  for (const auto& [id, record] : metadata.partitions()) {
    moving += record.has_move();
    aborting += record.has_move() && record.move().aborting();
  }
  sink.Gauge("ringleader_cluster_version", "The version that the cluster was raised to.",
             Number(metadata.cluster_version()));
  sink.Gauge("ringleader_cluster_partitions", "Partitions of the cluster.",
             Number(metadata.partitions().size()));
  sink.Gauge("ringleader_cluster_partitions_wanted",
             "Partitions that the cluster was founded with; none exist before enough nodes do.",
             Number(metadata.plan().partitions()));
  sink.Gauge("ringleader_cluster_partitions_without_quorum",
             "Partitions that can neither be read nor written.", Number(without_quorum));
  sink.Gauge("ringleader_cluster_partitions_under_replicated",
             "Partitions with fewer replicas alive than wanted.", Number(under_replicated));
  sink.Gauge("ringleader_cluster_partitions_without_leader",
             "Partitions of which no node reports that it leads.", Number(without_leader));
  sink.Gauge("ringleader_cluster_moves_under_way", "Replicas on their way between nodes.",
             Number(moving));
  sink.Gauge("ringleader_cluster_moves_aborting", "Of those, the ones being taken back.",
             Number(aborting));
  const char* const moves = "ringleader_cluster_moves_total";
  const char* const help = "Moves of replicas, by step, since this coordinator started.";
  sink.Counter(moves, help, Number(metadata.move_counts().planned), {{"step", "planned"}});
  sink.Counter(moves, help, Number(metadata.move_counts().finished), {{"step", "finished"}});
  sink.Counter(moves, help, Number(metadata.move_counts().undone), {{"step", "aborted"}});
}

const char* StateOf(const v1::Node& node) {
  if (node.state() == v1::NODE_STATE_REMOVED) return "removed";
  if (!node.alive()) return "silent";
  return node.state() == v1::NODE_STATE_DRAINING ? "draining" : "up";
}

void CollectNodes(const Metadata& metadata, const Observations& seen, MetricSink& sink) {
  std::map<std::string, uint64_t> states = {
      {"up", 0}, {"draining", 0}, {"silent", 0}, {"removed", 0}};
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> held;  // by node: replicas, leaders
  for (const auto& [id, record] : metadata.partitions()) {
    for (const v1::Replica& replica : record.partition().replicas()) ++held[replica.node()].first;
    uint64_t node = 0;
    if (Balancer::LeaderReport(metadata, seen, id, &node) != nullptr) ++held[node].second;
  }
  uint64_t damaged = 0;
  for (const auto& [id, record] : metadata.nodes()) {
    ++states[StateOf(record.node())];
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    const MetricLabels labels = {{"node", absl::StrCat(id)}};
    sink.Gauge("ringleader_cluster_node_info", "The name of each node, or else its address.", 1,
               {{"node", absl::StrCat(id)}, {"name", NameOrAddress(record.node())}});
    sink.Gauge("ringleader_cluster_node_replicas", "Replicas on each node.", Number(held[id].first),
               labels);
    sink.Gauge("ringleader_cluster_node_leaders", "Partitions that each node leads.",
               Number(held[id].second), labels);
    sink.Gauge("ringleader_cluster_node_alive", "1 if the node reports.", record.node().alive(),
               labels);
    const auto found = seen.find(id);
    if (found == seen.end()) continue;
    for (const auto& [partition, report] : found->second.replicas) {
      damaged += !report.failure().empty() || !report.bad_file().empty();
    }
  }
  sink.Gauge(
      "ringleader_cluster_replicas_damaged",
      "Replicas that their nodes report as failed or damaged; they are opened again or rebuilt.",
      Number(damaged));
  for (const auto& [state, count] : states) {
    sink.Gauge("ringleader_cluster_nodes", "Nodes by state; silent: not heard of.", Number(count),
               {{"state", state}});
  }
}

void CollectSicknesses(const v1::StatusResponse& health, MetricSink& sink) {
  for (const v1::Sickness& sickness : health.sicknesses()) {
    const std::string symptom = absl::AsciiStrToLower(
        absl::StripPrefix(v1::Sickness::Symptom_Name(sickness.symptom()), "SYMPTOM_"));
    sink.Gauge("ringleader_cluster_server_sick",
               "1 for each symptom of a server that runs but does not do its whole job.", 1,
               {{"server", sickness.server()}, {"symptom", symptom}});
  }
}

// Needs no reports, so every coordinator can raise the alert.
uint64_t CountWithoutLiveMajority(const Metadata& metadata) {
  uint64_t count = 0;
  for (const auto& [id, record] : metadata.partitions()) {
    size_t voters = 0, alive = 0;
    for (const v1::Replica& replica : record.partition().replicas()) {
      const v1::NodeRecord* const host = metadata.FindNode(replica.node());
      voters += replica.voter();
      alive += replica.voter() && host != nullptr && host->node().alive();
    }
    count += voters > 0 && alive <= voters / 2;
  }
  return count;
}

void CollectTolerance(const Metadata& metadata, const v1::Tolerance& tolerance, MetricSink& sink) {
  const auto collect = [&sink](const char* role, uint64_t voters, uint64_t tolerated) {
    sink.Gauge("ringleader_cluster_voters",
               "The replicas that a partition should have, and the coordinators that should vote.",
               Number(voters), {{"role", role}});
    sink.Gauge("ringleader_cluster_failures_tolerated",
               "How many more nodes or coordinators may fail before a quorum is lost.",
               Number(tolerated), {{"role", role}});
  };
  collect("node", metadata.replicas(), tolerance.nodes());
  const auto voters = std::ranges::count_if(metadata.coordinators(), [](const auto& each) {
    return !each.second.standby() && !each.second.leaving();
  });
  collect("coordinator", static_cast<uint64_t>(voters), tolerance.coordinators());
}

// Bounds the series of the tables. Half of those that remain are the most throttled or the busiest,
// and the others are the largest.
void DropMinorTables(google::protobuf::RepeatedPtrField<v1::TableUsage>& tables) {
  constexpr int kKept = serving::TableMetrics::kShownMax;
  if (tables.size() <= kKept) return;
  const auto busy_end = std::stable_partition(
      tables.pointer_begin(), tables.pointer_end(), [](const v1::TableUsage* table) {
        return table->throttled() + table->load().reads() + table->load().writes() > 0;
      });
  std::stable_sort(tables.pointer_begin(), busy_end, [](const auto* a, const auto* b) {
    return std::pair(a->throttled(), a->load().reads() + a->load().writes()) >
           std::pair(b->throttled(), b->load().reads() + b->load().writes());
  });
  std::stable_sort(std::min(busy_end, tables.pointer_begin() + kKept / 2), tables.pointer_end(),
                   [](const auto* a, const auto* b) { return a->bytes() > b->bytes(); });
  tables.DeleteSubrange(kKept, tables.size() - kKept);
}

void CollectGateways(const v1::StatusResponse& health, MetricSink& sink) {
  for (const auto& [state, name] : {std::pair(v1::Gateway::STATE_READY, "ready"),
                                    {v1::Gateway::STATE_NOT_READY, "not_ready"},
                                    {v1::Gateway::STATE_UNRESPONSIVE, "unresponsive"}}) {
    sink.Gauge(
        "ringleader_cluster_gateways", "Gateways that have reported in the last minute, by state.",
        static_cast<double>(std::ranges::count(health.gateways(), state, &v1::Gateway::state)),
        {{"state", name}});
  }
}

}  // namespace

void Director::Collect(MetricSink& sink) const {
  const Metadata& metadata = store_.metadata();
  sink.Gauge("ringleader_coordinator_watchers", "Clients and nodes that follow the map here.",
             Number(watchers_.size()));
  sink.Gauge("ringleader_coordinator_attending_nodes", "Nodes that report to this coordinator.",
             Number(attendances_.size()));
  sink.Gauge("ringleader_coordinator_map_version", "Version of the map that this coordinator has.",
             Number(metadata.version()));
  if (store_.leader() != 0) {
    sink.Gauge("ringleader_coordinator_partitions_without_quorum",
               "Partitions with most voters on unresponsive nodes, in this coordinator's map.",
               Number(CountWithoutLiveMajority(metadata)));
  }
  if (!store_.leads()) return;
  v1::StatusResponse health = DescribeHealth();
  DropMinorTables(*health.mutable_tables());
  CollectTolerance(metadata, health.tolerance(), sink);
  CollectPartitions(metadata, health, observations_, sink);
  CollectNodes(metadata, observations_, sink);
  CollectUsage(health, sink);
  CollectGateways(health, sink);
  CollectSicknesses(health, sink);
  sink.Gauge("ringleader_cluster_nodes_barred",
             "Nodes that lead nothing because they are sick or have had an outage.",
             Number(verdict_->barred().size()));
  sink.Gauge("ringleader_cluster_partitions_disputed",
             "Partitions whose replicas differ or have forked, and that wait for an operator.",
             Number(balancer_.disputes().size()));
  const ClockRates::Spread spread = clock_rates_.Measure();
  sink.Gauge("ringleader_cluster_clock_drift_ratio",
             "The proven difference between the rates of the fastest and the slowest server clock.",
             spread.ratio);
  sink.Gauge("ringleader_cluster_clock_drift_allowed_ratio",
             "The lowest --clock-drift of the nodes; 0 until one has reported.", spread.allowed);
  sink.Counter("ringleader_cluster_splits_total", "Partitions that have split.",
               Number(metadata.partitions().empty()
                          ? 0
                          : metadata.partitions().size() - metadata.plan().partitions()));
  sink.Gauge("ringleader_cluster_alarms", "Sentences that `ringctl health` has for an operator.",
             Number(static_cast<uint64_t>(health.alarms_size())));
  sink.Gauge("ringleader_cluster_nodes_unreachable",
             "Running nodes that another node cannot reach.",
             static_cast<double>(std::ranges::count_if(
                 observations_, [](const auto& each) { return each.second.is_unreached; })));
  sink.Gauge("ringleader_cluster_tables", "Tables, those being created or deleted included.",
             Number(metadata.tables().size()));
  const auto alive = std::count_if(health.coordinators().begin(), health.coordinators().end(),
                                   [](const v1::Coordinator& one) { return one.alive(); });
  sink.Gauge("ringleader_cluster_coordinators_alive", "Coordinators that answer.",
             static_cast<double>(alive));
  sink.Gauge("ringleader_cluster_coordinators", "Coordinators of the cluster.",
             Number(metadata.coordinators().size()));
}

AdminHost Coordinator::Admin() {
  return {.executor = control_.get(),
          .collect = [this](MetricSink& sink) { Collect(sink); },
          .missing = [this] { return Missing(); },
          .executors =
              [this] {
                std::vector<std::pair<std::string, Executor*>> all = data_door_->Executors();
                all.emplace_back("control", control_.get());
                if (runtime_ == nullptr) return all;
                for (auto& one : runtime_->Executors()) all.push_back(std::move(one));
                return all;
              },
          .targets = [this] { return ListTargets(); }};
}

// Prometheus keeps its last list after an error, which is better than an incomplete one.
absl::StatusOr<std::string> Coordinator::ListTargets() {
  if (!store_->metadata().formed() || !store_->suspension().empty())
    return absl::UnavailableError("This coordinator does not have the metadata yet.");
  CoordinatorAddresses coordinators{.own_id = identity().coordinator(),
                                    .own_admin_address = options_.admin_address};
  for (const auto& [id, address] : members().Addresses()) coordinators.members[id] = address;
  return ScrapeTargetsJson(store_->metadata(), coordinators, gateway_service_->ListGateways());
}

void Coordinator::Collect(MetricSink& sink) const {
  sink.Gauge("ringleader_coordinator_ready", "1 if it serves: what /readyz answers.",
             Missing().empty());
  sink.Gauge("ringleader_coordinator_leads", "1 if this coordinator leads the metadata.",
             store_->leads());
  sink.Gauge("ringleader_coordinator_knows_leader",
             "1 if this coordinator knows who leads: a majority is there.", store_->leader() != 0);
  director_->Collect(sink);
  if (access_service_ != nullptr) access_service_->Collect(sink);
  data_door_->Collect("coordinator", sink);
  if (scrub_ != nullptr) scrub_->counters().Collect(sink);
  if (runtime_ != nullptr) replication::CollectRuntime(*runtime_, seams_.clock.Now(), sink);
}

std::vector<std::string> Coordinator::Missing() const {
  if (runtime_ == nullptr && !formation_->refusal().empty())
    return {absl::StrCat("The coordinator cannot join yet: ", formation_->refusal(), ".")};
  if (runtime_ == nullptr) {
    return {
        "The coordinator has no place in a cluster yet: a new cluster waits for all of its "
        "coordinators, one that lost its data for the leader of the others."};
  }
  std::vector<std::string> missing;
  const replication::LogProgress progress = runtime_->log_progress();
  if (const absl::Status why = runtime_->damaged()[kMetadataGroup]; absl::IsDataLoss(why)) {
    missing.push_back(
        absl::StrCat("Its copy of the metadata is not open: ", why.message(),
                     ". If this lasts and another coordinator leads, restart this one with an "
                     "empty directory. If none can lead, run `ringctl recover`."));
  } else if (store_->replica() == nullptr) {
    missing.push_back("Its copy of the metadata is not open; the log says why.");
  } else if (store_->leader() == 0 && !director_->DetourAddress().empty()) {
    missing.push_back(
        absl::StrCat("It has no contact with the metadata leader, and passes calls on through ",
                     director_->DetourAddress(), ". Check the network between the coordinators."));
  } else if (store_->leader() == 0) {
    missing.push_back(
        "No coordinator leads: a majority of them is not reachable. Data is served, but tables and "
        "placement cannot change. If the others are gone permanently, run `ringctl recover`.");
  } else if (!store_->metadata().formed()) {
    missing.push_back("It does not have the metadata yet.");
  }
  if (!store_->suspension().empty())
    missing.push_back(absl::StrCat("It does not serve, because ", store_->suspension(), "."));
  if (store_->is_outdated())
    missing.push_back(absl::StrCat("It does not serve, because ", OutdatedReason(*store_), "."));
  if (!store_->is_settled())
    missing.push_back(absl::StrCat("It does not serve, because ", UnsettledReason(members()), "."));
  if (progress.out_of_space) missing.push_back("The disk is full.");
  if (progress.Stalled(seams_.clock.Now()) >= options_.runtime.replica.disk_stall_max) {
    missing.push_back("The log's disk is stalled.");
  }
  return missing;
}

}  // namespace ringleader::coordinator
