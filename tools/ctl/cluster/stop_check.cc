// ringctl node stop-check.
#include <algorithm>
#include <iostream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "ctl/cluster/health.h"
#include "ctl/cluster/inspect.h"
#include "ctl/cluster/names.h"
#include "ctl/cluster/stop_reservations.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr Duration kStopCheckPause = std::chrono::milliseconds(500);

struct StopCheckArguments {
  std::string node;
  bool waits = false;
  bool reserves_nothing = false;
  bool releases = false;
};

// After a disk was replaced, several ids have one address. The newest is the running one.
absl::StatusOr<const meta::Node*> FindNamedNode(const meta::StatusResponse& status,
                                                const std::string& name) {
  const auto newest =
      std::find_if(status.nodes().rbegin(), status.nodes().rend(),
                   [&name](const meta::Node& node) { return node.address() == name; });
  if (newest != status.nodes().rend()) return &*newest;
  ASSIGN_OR_RETURN(const uint64_t id, FindNode(status, name));
  return &*std::ranges::find(status.nodes(), id, &meta::Node::id);
}

std::string StopObstacle(const meta::StatusResponse& status, const meta::Node& node) {
  if (node.state() == meta::NODE_STATE_REMOVED) return "";
  const auto check = std::ranges::find(status.stop_checks(), node.id(), &meta::StopCheck::node);
  return check != status.stop_checks().end()
             ? check->obstacle()
             : "the metadata leader has not checked it. Upgrade the coordinators";
}

absl::Status CheckQuorumsWithout(const meta::StatusResponse& status, const meta::Node* node) {
  const std::string obstacle = StopObstacle(status, *node);
  if (obstacle.empty()) return absl::OkStatus();
  const bool may_pass = status.partitions().empty() ||
                        status.partitions(0).replicas_wanted() >= 3 ||
                        node->state() == meta::NODE_STATE_DRAINING;
  return MakeError(may_pass ? ErrorKind::kUnavailable : ErrorKind::kConflict,
                   absl::StrCat(NodeLabel(status, node->id()), " cannot stop now: ", obstacle,
                                may_pass ? ". `ringctl health` shows the cause"
                                         : ". Drain it, or run `ringctl cluster replicas 3`"));
}

// Returns the start time of a node's process, or "-" if it has not answered.
std::string ProcessOfNode(const meta::InspectResponse& inspected, const std::string& label) {
  const auto found =
      std::ranges::find(inspected.processes(), label, &meta::InspectResponse::Process::name);
  if (found == inspected.processes().end()) return "-";
  for (absl::string_view line : absl::StrSplit(found->metrics(), '\n')) {
    if (absl::ConsumePrefix(&line, "process_start_time_seconds ")) return std::string(line);
  }
  return "-";
}

// Returns the nodes that have a partition in common with `node`, including that one.
std::set<uint64_t> PeersOfNode(client::Connection& connection, uint64_t node) {
  std::set<uint64_t> peers;
  connection.RunAndWait([&](client::RequestSender& router) {
    for (const meta::Partition* partition : router.map().partitions()) {
      if (std::ranges::count(partition->replicas(), node, &meta::Replica::node) == 0) continue;
      for (const meta::Replica& replica : partition->replicas()) peers.insert(replica.node());
    }
  });
  return peers;
}

// The status is read after the list, so it shows the nodes that have stopped since they left that.
// A reservation stops counting once the status shows its node as down, or the node has restarted.
absl::Status ReserveStop(const Context& context, uint64_t id) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  StopReservations reservations(*connection);
  RETURN_IF_ERROR(reservations.Read());
  meta::InspectRequest metrics;
  metrics.set_metrics(true);
  ASSIGN_OR_RETURN(const meta::InspectResponse inspected, Inspect(*connection, metrics));
  ASSIGN_OR_RETURN(const auto status,
                   connection->Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  ASSIGN_OR_RETURN(const meta::Node* const node, FindNamedNode(status, absl::StrCat(id)));
  RETURN_IF_ERROR(CheckQuorumsWithout(status, node));
  RETURN_IF_ERROR(AwaitMapOfStatus(context, *connection, status));
  const std::set<uint64_t> peers = PeersOfNode(*connection, id);
  if (peers.empty()) return absl::OkStatus();
  for (const meta::Node& other : status.nodes()) {
    const auto reserved = reservations.by_node().find(other.id());
    if (other.id() == id || !other.alive() || !peers.contains(other.id()) ||
        reserved == reservations.by_node().end())
      continue;
    const std::string label = NodeLabel(status, other.id());
    const std::string process = ProcessOfNode(inspected, label);
    if (process != "-" && reserved->second.process != "-" && process != reserved->second.process)
      continue;
    return MakeError(
        ErrorKind::kUnavailable,
        absl::StrCat(
            NodeLabel(status, id), " cannot stop now: ", label, " has passed this check, ",
            "and has not restarted yet. If it will not stop, run `ringctl node stop-check ",
            other.id(), " --release`"));
  }
  return reservations.Reserve(id, ProcessOfNode(inspected, NodeLabel(status, id)));
}

absl::Status ReleaseStop(const Context& context, uint64_t id) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  StopReservations reservations(*connection);
  RETURN_IF_ERROR(reservations.Read());
  return reservations.Release(id);
}

absl::Status CheckNodeCanStop(const Context& context, client::Connection& connection,
                              const StopCheckArguments& arguments) {
  ASSIGN_OR_RETURN(const auto status,
                   connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  ASSIGN_OR_RETURN(const meta::Node* const node, FindNamedNode(status, arguments.node));
  if (!arguments.releases) {
    RETURN_IF_ERROR(CheckQuorumsWithout(status, node));
    if (arguments.reserves_nothing || !node->alive()) return absl::OkStatus();
  }
  absl::Status changed;
  do {
    changed = (arguments.releases ? ReleaseStop : ReserveStop)(context, node->id());
  } while (KindOf(changed) == ErrorKind::kConditionFailed);
  if (arguments.releases || changed.ok() || absl::StrContains(changed.message(), "cannot stop now"))
    return changed;
  // The policy that the manual of 0.12 gives this command allows no lock.
  if (KindOf(changed) == ErrorKind::kPermissionDenied) {
    context.Warn(absl::StrCat("another node may pass this check too, because nothing is reserved: ",
                              changed.message()));
    return absl::OkStatus();
  }
  return MakeError(ErrorKind::kUnavailable,
                   absl::StrCat("the stop cannot be reserved: ", changed.message(),
                                ". If no other node is about to stop, add --no-reserve"));
}

absl::Status RunStopCheck(const Context& context, const StopCheckArguments& arguments) {
  const auto connection = context.Connect();
  absl::Status status = CheckNodeCanStop(context, *connection, arguments);
  if (arguments.releases) return status;
  for (absl::Status shown;
       arguments.waits && !status.ok() && KindOf(status) == ErrorKind::kUnavailable;) {
    if (std::exchange(shown, status) != status && !context.is_json())
      std::cerr << "waiting: " << status.message() << "\n";
    BlockFor(kStopCheckPause);
    status = CheckNodeCanStop(context, *connection, arguments);
  }
  if (status.ok())
    Print(context.is_json() ? "{\"can_stop\": true}\n"
                            : "node " + arguments.node + " can stop now\n");
  return status;
}

}  // namespace

void AddStopCheckCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.get_subcommand("node")->add_subcommand(
      "stop-check",
      "Exit with 0 only if every partition of a node keeps its quorum without that node. The other "
      "nodes of those partitions then fail the check until it has stopped or restarted, or for two "
      "minutes");
  const auto arguments = std::make_shared<StopCheckArguments>();
  command->add_option("node", arguments->node, "The node's name, id or host:port")->required();
  command->add_flag("--wait", arguments->waits, "Wait until the node can stop");
  command->add_flag("--no-reserve", arguments->reserves_nothing,
                    "Only check the quorums; ignore other checks, and do not hold them up");
  command
      ->add_flag("--release", arguments->releases,
                 "Check nothing, and end the node's reservation, because it will not stop")
      ->excludes("--wait", "--no-reserve");
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunStopCheck(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
