// ringctl node stop-check.
#include <algorithm>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "common/base/status.h"
#include "ctl/cluster/health.h"
#include "ctl/cluster/names.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr Duration kStopCheckPause = std::chrono::milliseconds(500);

struct StopCheckArguments {
  std::string node;
  bool waits = false;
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

absl::Status CheckNodeCanStop(client::Connection& connection, const std::string& name) {
  ASSIGN_OR_RETURN(const auto status,
                   connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  ASSIGN_OR_RETURN(const meta::Node* const node, FindNamedNode(status, name));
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

absl::Status RunStopCheck(const Context& context, const StopCheckArguments& arguments) {
  const auto connection = context.Connect();
  absl::Status status = CheckNodeCanStop(*connection, arguments.node);
  for (absl::Status shown;
       arguments.waits && !status.ok() && KindOf(status) == ErrorKind::kUnavailable;) {
    if (std::exchange(shown, status) != status && !context.is_json())
      std::cerr << "waiting: " << status.message() << "\n";
    BlockFor(kStopCheckPause);
    status = CheckNodeCanStop(*connection, arguments.node);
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
      "Exit with 0 only if every partition of a node keeps its quorum without that node");
  const auto arguments = std::make_shared<StopCheckArguments>();
  command->add_option("node", arguments->node, "The node's name, id or host:port")->required();
  command->add_flag("--wait", arguments->waits, "Wait until the node can stop");
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunStopCheck(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
