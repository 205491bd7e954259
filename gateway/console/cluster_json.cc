#include "gateway/console/cluster_json.h"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/split_reason.h"
#include "common/net/link_report.h"
#include "dynamodb/json_writer.h"

namespace ringleader::console {
namespace {

namespace meta = coordinator::v1;
using dynamodb::JsonWriter;

constexpr int kListedSplitsMax = 20;

// JSON has no notation for infinity or NaN.
std::string RateText(double rate) { return absl::StrCat(std::isfinite(rate) ? rate : 0); }

// Tokens and partition ids are written as text, because JavaScript's numbers have only 53 bits.
std::string TokenText(uint64_t token) { return absl::StrCat(absl::Hex(token, absl::kZeroPad16)); }

void WriteUsage(uint64_t bytes, const meta::Load& load, JsonWriter& json) {
  json.Raw("bytes", absl::StrCat(bytes));
  json.Raw("reads", RateText(load.reads())).Raw("writes", RateText(load.writes()));
}

void WriteCoordinators(const meta::StatusResponse& status, JsonWriter& json) {
  json.Array("coordinators");
  for (const meta::Coordinator& each : status.coordinators()) {
    json.Object().Raw("id", absl::StrCat(each.id() - 1));  // as in the option --id
    json.Text("name", each.name()).Text("address", each.address()).Text("version", each.version());
    json.Boolean("votes", each.membership() == meta::Coordinator::MEMBERSHIP_VOTER);
    json.Boolean("leader", each.leader()).Boolean("alive", each.alive()).End();
  }
  json.End();
}

void WriteGateways(const meta::StatusResponse& status, JsonWriter& json) {
  json.Array("gateways");
  for (const meta::Gateway& each : status.gateways()) {
    json.Object().Text("name", each.name()).Text("version", each.version());
    json.Boolean("alive", each.state() != meta::Gateway::STATE_UNRESPONSIVE);
    json.Text("trouble", each.trouble()).Raw("connections", absl::StrCat(each.connections()));
    json.Raw("requests", RateText(each.requests())).End();
  }
  json.End();
}

std::string SymptomOf(uint64_t node, const meta::StatusResponse& status) {
  const auto found = std::ranges::find(status.sicknesses(), node, &meta::Sickness::node);
  return found == status.sicknesses().end() ? "" : SymptomText(found->symptom());
}

void WriteRoundTrips(const meta::StatusResponse& status, JsonWriter& json) {
  json.Array("roundTrips");
  for (const meta::RoundTrip& each : status.round_trips()) {
    const meta::Link& link = each.link();
    json.Object()
        .Text("from", each.from())
        .Text("to", each.to())
        .Text("fault", LinkFaultText(link));
    json.Raw("ms", RateText(link.round_trip_us() / 1000.0));
    json.Raw("slowMs", RateText(link.slow_round_trip_us() / 1000.0)).End();
  }
  json.End();
}

void WriteNodes(const meta::MapUpdate& map, const meta::StatusResponse& status, JsonWriter& json) {
  json.Array("nodes");
  for (const meta::Node& node : map.nodes()) {
    if (node.state() == meta::NODE_STATE_REMOVED) continue;
    const auto found = std::ranges::find(status.node_usage(), node.id(), &meta::NodeUsage::node);
    const meta::NodeUsage& usage =
        found == status.node_usage().end() ? meta::NodeUsage::default_instance() : *found;
    json.Object().Raw("id", absl::StrCat(node.id())).Text("address", node.address());
    json.Text("name", node.name()).Text("zone", node.zone()).Text("version", node.version());
    // The map keeps a node alive for 10 s after it has disconnected, but the status has no usage.
    json.Boolean("alive", node.alive() && found != status.node_usage().end());
    json.Boolean("draining", node.state() == meta::NODE_STATE_DRAINING);
    json.Text("symptom", SymptomOf(node.id(), status));
    WriteUsage(usage.bytes(), usage.load(), json);
    json.Raw("replicasBehind", absl::StrCat(usage.replicas_behind()));
    json.Raw("entriesBehind", absl::StrCat(usage.entries_behind()));
    json.Raw("freeBytes", absl::StrCat(usage.free_bytes())).End();
  }
  json.End();
}

void WriteReplicas(const meta::Partition& partition, bool voter, JsonWriter& json) {
  json.Array(voter ? "voters" : "learners");
  for (const meta::Replica& replica : partition.replicas()) {
    if (replica.voter() == voter) json.Raw(absl::StrCat(replica.node()));
  }
  json.End();
}

// The report counts a node's replicas for 10 s after the node has disconnected. Whether they still
// form a quorum is not known meanwhile.
const char* StateOf(const meta::Partition& partition, const meta::PartitionHealth& health,
                    const absl::flat_hash_set<uint64_t>& connected_nodes) {
  if (!health.has_quorum()) return "no quorum";
  uint32_t voters = 0;
  uint32_t connected = 0;
  for (const meta::Replica& replica : partition.replicas()) {
    voters += replica.voter() ? 1 : 0;
    connected += replica.voter() && connected_nodes.contains(replica.node()) ? 1 : 0;
  }
  if (2 * connected <= voters) return "unknown";
  return std::min(connected, health.replicas_alive()) < health.replicas_wanted()
             ? "under-replicated"
             : "healthy";
}

// The map and the status are read at different moments, so a partition may lack a health report.
void WritePartitions(const meta::MapUpdate& map, const meta::StatusResponse& status,
                     JsonWriter& json) {
  absl::flat_hash_map<uint64_t, const meta::PartitionHealth*> reports;
  for (const meta::PartitionHealth& each : status.partitions()) reports[each.partition()] = &each;
  absl::flat_hash_set<uint64_t> connected;
  for (const meta::NodeUsage& each : status.node_usage()) connected.insert(each.node());
  json.Array("partitions");
  for (const meta::Partition& partition : map.partitions()) {
    json.Object().Text("id", absl::StrCat(partition.id()));
    json.Text("first", TokenText(partition.first_token()));
    json.Raw("leader", absl::StrCat(partition.leader_node()));
    WriteReplicas(partition, true, json);
    WriteReplicas(partition, false, json);
    const auto found = reports.find(partition.id());
    const bool is_known = found != reports.end();
    const meta::PartitionHealth& health =
        is_known ? *found->second : meta::PartitionHealth::default_instance();
    json.Text("state", is_known ? StateOf(partition, health, connected) : "unknown");
    json.Text("splitFor", client::SplitReasonText(partition.split_for()));
    WriteUsage(health.bytes(), health.load(), json.Text("moving", health.moving()));
    json.End();
  }
  json.End();
}

void WriteTables(const meta::StatusResponse& status, JsonWriter& json) {
  json.Array("tables");
  for (const meta::TableUsage& table : status.tables()) {
    WriteUsage(table.bytes(), table.load(), json.Object().Text("name", table.name()));
    json.Raw("countedMs", absl::StrCat(table.counted_ms()));
    json.Raw("throttled", RateText(table.throttled())).End();
  }
  json.End();
}

void WriteNewestSplits(const meta::MapUpdate& map, JsonWriter& json) {
  json.Array("splits");
  for (int i = map.splits_size() - 1; i >= std::max(0, map.splits_size() - kListedSplitsMax); --i) {
    const meta::Split& split = map.splits(i);
    json.Object().Text("parent", absl::StrCat(split.parent()));
    json.Text("lower", absl::StrCat(split.lower())).Text("upper", absl::StrCat(split.upper()));
    json.Text("splitFor", client::SplitReasonText(split.reason()));
    json.Text("token", TokenText(split.token())).Time("time", split.time_ms()).End();
  }
  json.End();
}

}  // namespace

std::string ClusterJson(const meta::MapUpdate& map,
                        const absl::StatusOr<meta::StatusResponse>& status,
                        absl::string_view traffic) {
  const meta::StatusResponse& known =
      status.ok() ? *status : meta::StatusResponse::default_instance();
  JsonWriter json;
  json.Integer("version", map.cluster_version()).Boolean("hasStatus", status.ok()).Array("alarms");
  if (!status.ok()) {
    json.Text(absl::StrCat(
        "The metadata leader does not answer, so this page shows the last known map. Check that a "
        "majority of the coordinators is running. Cause: ",
        status.status().message()));
  }
  for (const std::string& alarm : known.alarms()) json.Text(alarm);
  json.End().Array("warnings");
  for (const std::string& warning : known.warnings()) json.Text(warning);
  json.End();
  if (known.has_tolerance()) {
    json.Object("tolerance").Integer("nodes", known.tolerance().nodes());
    json.Integer("coordinators", known.tolerance().coordinators()).End();
  }
  WriteCoordinators(known, json);
  WriteGateways(known, json);
  WriteNodes(map, known, json);
  WriteRoundTrips(known, json);
  WritePartitions(map, known, json);
  WriteTables(known, json);
  WriteNewestSplits(map, json);
  return json.Raw("traffic", traffic).Finish();
}

}  // namespace ringleader::console
