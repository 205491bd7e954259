// ringctl node list|drain|undrain|remove.
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/cluster/health.h"
#include "ctl/cluster/names.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

absl::Status ListNodes(const Context& context) {
  ASSIGN_OR_RETURN(
      const meta::StatusResponse status,
      context.Connect()->Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  const Table table = NodeTable(status, context.is_json());
  Print(context.is_json() ? table.Json() : table.Text());
  return absl::OkStatus();
}

struct NodeChange {
  std::string method;
  std::string result;  // what is printed after it
  std::string node = {};
  bool is_forced = false;
};

absl::Status ChangeNode(const Context& context, const NodeChange& change) {
  const auto connection = context.Connect();
  ASSIGN_OR_RETURN(const uint64_t id, FindNode(*connection, change.node));
  meta::NodeRequest request;
  request.set_node(id);
  request.set_force(change.is_forced);
  const absl::Status done =
      connection->Administer<meta::AdminResponse>(change.method, request).status();
  // The wire has one "in use" error for tables and nodes, and the library names it for tables.
  if (KindOf(done) == ErrorKind::kTableInUse)
    return MakeError(ErrorKind::kConflict, done.message());
  RETURN_IF_ERROR(done);
  const meta::StatusResponse status = StatusForNames(*connection);
  const std::string trouble = change.method == "DrainNode" ? DrainTrouble(status, id) : "";
  Print(absl::StrCat(NodeLabel(status, id), ": ",
                     trouble.empty() ? change.result : "draining, but " + trouble, "\n"));
  return absl::OkStatus();
}

void AddNodeCommand(CLI::App& group, Context& context, const std::string& name,
                    const std::string& help, const std::string& method, const std::string& then,
                    const std::string& force_help = "") {
  CLI::App* command = group.add_subcommand(name, help);
  auto change = std::make_shared<NodeChange>(NodeChange{method, then});
  command
      ->add_option("node", change->node, "The node's name or id, as `ringctl node list` shows it")
      ->required();
  if (!force_help.empty()) command->add_flag("--force", change->is_forced, force_help);
  command->callback([&context, change] {
    context.run = [&context, change] { return ChangeNode(context, *change); };
  });
}

}  // namespace

void AddNodeCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("node", "List, drain and remove storage nodes");
  group->require_subcommand(1);
  group->add_subcommand("list", "List all nodes")->callback([&context] {
    context.run = [&context] { return ListNodes(context); };
  });
  AddNodeCommand(
      *group, context, "drain", "Move all replicas away from a node", "DrainNode",
      "draining. When `ringctl partition list` shows no replica on it, run `ringctl node remove`");
  AddNodeCommand(*group, context, "undrain", "Let a drained node accept replicas again",
                 "UndrainNode", "accepts replicas again");
  AddNodeCommand(*group, context, "remove", "Remove a node from the cluster permanently",
                 "RemoveNode", "removed; its id will not be reused",
                 "Remove the node even if a partition loses its majority. Data that only the "
                 "unresponsive nodes hold is lost");
}

}  // namespace ringleader::ctl
