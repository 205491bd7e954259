#include "ctl/cluster/health.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/count_text.h"
#include "ctl/cluster/names.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr size_t kPartitionsShown = 10;

const char* UnresponsiveText(bool is_json) { return is_json ? "silent" : "unresponsive"; }

// A node stays alive in the map for ten seconds after it has disconnected, but has no usage.
bool HasDisconnected(const meta::Node& node, const meta::StatusResponse& status) {
  return !status.node_usage().empty() &&
         std::ranges::count(status.node_usage(), node.id(), &meta::NodeUsage::node) == 0;
}

std::string StateText(const meta::Node& node, const meta::StatusResponse& status, bool is_json) {
  if (node.state() == meta::NODE_STATE_REMOVED) return "removed";
  const absl::string_view alive =
      node.alive() && !HasDisconnected(node, status) ? "up" : UnresponsiveText(is_json);
  return node.state() == meta::NODE_STATE_DRAINING ? absl::StrCat(alive, ", draining")
                                                   : std::string(alive);
}

const char* RoleText(const meta::Coordinator& coordinator) {
  switch (coordinator.membership()) {
    case meta::Coordinator::MEMBERSHIP_JOINING:
      return "joining";
    case meta::Coordinator::MEMBERSHIP_STANDBY:
      return "standby";
    case meta::Coordinator::MEMBERSHIP_LEAVING:
      return "leaving";
    default:
      return coordinator.leader() ? "leader" : "follower";
  }
}

}  // namespace

Health HealthOf(const meta::StatusResponse& status) {
  Health health;
  for (const std::string& alarm : status.alarms()) {
    health.problems.push_back(absl::StrCat("alarm: ", alarm));
  }
  // A cluster that says nothing of partitions can't be called healthy.
  if (status.partitions().empty()) health.problems.push_back("the cluster has no partitions yet");
  const size_t general = health.problems.size();
  int moving = 0;
  for (const auto& partition : status.partitions()) {
    if (!partition.has_quorum()) {
      health.problems.push_back(absl::StrCat(
          "partition ", partition.partition(), " has no quorum: ", partition.replicas_alive(),
          " of ", partition.replicas_wanted(), " replicas are alive; restart their nodes"));
    }
    if (!partition.moving().empty()) ++moving;
  }
  // The coordinator counts under-replicated partitions in an alarm of its own.
  health.text = absl::StrCat(health.is_healthy() ? "healthy" : "NOT healthy", ": ",
                             CountText(status.partitions_size(), "partition", "partitions"), ", ",
                             moving, " moving\n");
  const size_t shown = std::min(health.problems.size(), general + kPartitionsShown);
  for (size_t i = 0; i < shown; ++i) absl::StrAppend(&health.text, health.problems[i], "\n");
  if (const size_t more = health.problems.size() - shown; more > 0) {
    absl::StrAppend(&health.text, more,
                    " more partitions have no quorum; --output json lists all\n");
  }
  for (const std::string& warning : status.warnings())
    absl::StrAppend(&health.text, "warning: ", warning, "\n");
  return health;
}

std::string DrainTrouble(const meta::StatusResponse& status, uint64_t node) {
  uint32_t wanted = 0;
  for (const auto& partition : status.partitions()) {
    wanted = std::max(wanted, partition.replicas_wanted());
  }
  uint32_t others = 0;
  for (const auto& other : status.nodes()) {
    others += other.id() != node && other.alive() && other.state() == meta::NODE_STATE_UP;
  }
  if (others >= wanted) return "";
  return absl::StrCat("its replicas cannot move: each partition needs ", wanted,
                      " nodes, and without this one ", others,
                      " are available. Start another node, or run `ringctl node undrain ",
                      NodeCell(status, node), "`");
}

std::string VersionsText(const meta::VersionRange& versions) {
  if (versions.newest() == 0) return "unknown";
  return absl::StrCat(versions.oldest(), " to ", versions.newest());
}

void SetBuildHeadings(Table& table) {
  table.SetHeading("version", "release");
  table.SetHeading("runs", "supports cluster versions");
}

Table NodeTable(const meta::StatusResponse& status, bool is_json) {
  std::vector<std::string> columns = {"node",  "name",    "address", "zone",
                                      "state", "version", "runs"};
  if (!is_json) columns.emplace_back("commit");  // the keys of the JSON are released
  Table table(columns);
  SetBuildHeadings(table);
  for (const auto& node : status.nodes()) {
    std::vector<std::string> row = {absl::StrCat(node.id()),
                                    node.name(),
                                    node.address(),
                                    node.zone(),
                                    StateText(node, status, is_json),
                                    node.version(),
                                    VersionsText(node.versions()),
                                    node.commit()};
    row.resize(columns.size());
    table.Add(row);
  }
  table.DropIfEmpty("name");
  return table;
}

Table CoordinatorTable(const meta::StatusResponse& status) {
  Table table({"coordinator", "name", "address", "role", "state", "version", "runs", "commit"});
  SetBuildHeadings(table);
  for (const meta::Coordinator& each : status.coordinators()) {
    table.Add({absl::StrCat(each.id() - 1), each.name(), each.address(), RoleText(each),
               each.alive() ? "alive" : "unresponsive", each.version(),
               VersionsText(each.versions()), each.commit()});
  }
  table.DropIfEmpty("name");
  return table;
}

Table BuildTable(const meta::StatusResponse& status, bool is_json) {
  Table table({"process", "name", "address", "state", "version", "runs"});
  SetBuildHeadings(table);
  for (const auto& coordinator : status.coordinators()) {
    table.Add({absl::StrCat("coordinator ", coordinator.id() - 1), coordinator.name(),
               coordinator.address(), coordinator.alive() ? "alive" : UnresponsiveText(is_json),
               coordinator.version(), VersionsText(coordinator.versions())});
  }
  for (const auto& node : status.nodes()) {
    if (node.state() == meta::NODE_STATE_REMOVED) continue;
    table.Add({absl::StrCat("node ", node.id()), node.name(), node.address(),
               StateText(node, status, is_json), node.version(), VersionsText(node.versions())});
  }
  table.DropIfEmpty("name");
  return table;
}

}  // namespace ringleader::ctl
