// ringctl partition list|move|transfer|split.
#include <algorithm>
#include <array>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/protocol/split_reason.h"
#include "common/base/status.h"
#include "ctl/cluster/inspect.h"
#include "ctl/cluster/names.h"
#include "ctl/cluster/usage_text.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

std::string ReplicasText(const meta::StatusResponse& names, const meta::Partition& partition) {
  std::vector<std::string> nodes;
  for (const auto& replica : partition.replicas()) {
    nodes.push_back(
        absl::StrCat(NodeCell(names, replica.node()), replica.voter() ? "" : " (learner)"));
  }
  return absl::StrJoin(nodes, ", ");
}

absl::Status ListPartitions(const Context& context) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const meta::StatusResponse status,
                   connection->Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  RETURN_IF_ERROR(AwaitMapOfStatus(context, *connection, status));
  std::map<uint64_t, meta::PartitionHealth> health;
  for (const auto& partition : status.partitions()) health[partition.partition()] = partition;
  Table table({"partition", "first token", "leader", "nodes", "epoch", "quorum", "moving", "size",
               "reads/s", "writes/s", "split for"});
  // The JSON has ids.
  const auto& names = context.is_json() ? meta::StatusResponse::default_instance() : status;
  connection->RunAndWait([&](client::RequestSender& router) {
    for (const auto* partition : router.map().partitions()) {
      const auto& state = health[partition->id()];
      table.Add({absl::StrCat(partition->id()), absl::StrFormat("%016x", partition->first_token()),
                 partition->leader_node() == 0 ? "-" : NodeCell(names, partition->leader_node()),
                 ReplicasText(names, *partition), absl::StrCat(partition->epoch()),
                 state.has_quorum() ? "yes" : "NO", state.moving(),
                 context.is_json() ? absl::StrCat(state.bytes()) : SizeText(state.bytes()),
                 RateText(state.load().reads()), RateText(state.load().writes()),
                 client::SplitReasonText(partition->split_for())});
    }
  });
  Print(context.is_json() ? table.Json() : table.Text());
  return absl::OkStatus();
}

struct PlacementArguments {
  uint64_t partition = 0;
  std::string from;
  std::string to;
};

absl::Status MoveReplica(const Context& context, const PlacementArguments& arguments) {
  const auto connection = context.Connect();
  ASSIGN_OR_RETURN(const uint64_t from, FindNode(*connection, arguments.from));
  ASSIGN_OR_RETURN(const uint64_t to, FindNode(*connection, arguments.to));
  meta::MovePartitionRequest request;
  request.set_partition(arguments.partition);
  request.set_from_node(from);
  request.set_to_node(to);
  RETURN_IF_ERROR(connection->Administer<meta::AdminResponse>("MovePartition", request).status());
  const meta::StatusResponse names = StatusForNames(*connection);
  Print(absl::StrCat("partition ", arguments.partition, " moves from ", NodeLabel(names, from),
                     " to ", NodeLabel(names, to),
                     "; `ringctl partition list` shows the progress\n"));
  return absl::OkStatus();
}

absl::Status TransferLeadership(const Context& context, const PlacementArguments& arguments) {
  const auto connection = context.Connect();
  ASSIGN_OR_RETURN(const uint64_t to, FindNode(*connection, arguments.to));
  meta::TransferRequest request;
  request.set_partition(arguments.partition);
  request.set_to_node(to);
  RETURN_IF_ERROR(
      connection->Administer<meta::AdminResponse>("TransferPartition", request).status());
  Print(absl::StrCat("partition ", arguments.partition, ": ",
                     NodeLabel(StatusForNames(*connection), to), " was asked to lead\n"));
  return absl::OkStatus();
}

void AddMove(CLI::App& group, Context& context) {
  CLI::App* command = group.add_subcommand("move", "Move a replica from one node to another");
  auto arguments = std::make_shared<PlacementArguments>();
  command->add_option("partition", arguments->partition, "The partition's id")->required();
  command->add_option("--from", arguments->from, "The name or id of the node that has the replica")
      ->required();
  command->add_option("--to", arguments->to, "The name or id of the node that receives the replica")
      ->required();
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return MoveReplica(context, *arguments); };
  });
}

void AddTransfer(CLI::App& group, Context& context) {
  CLI::App* command = group.add_subcommand("transfer", "Transfer a partition's leadership");
  auto arguments = std::make_shared<PlacementArguments>();
  command->add_option("partition", arguments->partition, "The partition's id")->required();
  command
      ->add_option("--to", arguments->to,
                   "The name or id of the new leader; the node must have a replica")
      ->required();
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return TransferLeadership(context, *arguments); };
  });
}

// The request is repeated, because a new metadata leader forgets it.
absl::Status SplitPartition(const Context& context, const meta::SplitPartitionRequest& request) {
  constexpr int kRequestsMax = 60;
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  meta::Split split;
  const auto is_done = [&request, &split](const client::ClusterMap& map) {
    const meta::Split* found = map.FindSplit(request.partition());
    if (found == nullptr) return false;
    split = *found;
    return std::ranges::all_of(std::array{found->lower(), found->upper()}, [&map](uint64_t id) {
      return map.FindPartition(id) == nullptr || map.FindPartition(id)->leader_term() > 0;
    });
  };
  for (int i = 0; i < kRequestsMax; ++i) {
    RETURN_IF_ERROR(
        connection->Administer<meta::AdminResponse>("SplitPartition", request).status());
    if (!connection->AwaitMapWhere(std::chrono::seconds(1), is_done)) continue;
    const std::string token = absl::StrFormat("%016x", split.token());
    if (request.token() != 0 && request.token() != split.token()) {
      return MakeError(ErrorKind::kConflict,
                       absl::StrCat("partition ", split.parent(), " has already split at token ",
                                    token, "; split its child ",
                                    request.token() < split.token() ? split.lower() : split.upper(),
                                    " instead"));
    }
    Table table({"partition", "token", "lower", "upper"});
    table.Add({absl::StrCat(split.parent()), token, absl::StrCat(split.lower()),
               absl::StrCat(split.upper())});
    Print(context.is_json()
              ? table.Json()
              : absl::StrCat("partition ", split.parent(), " has split at token ", token, " into ",
                             split.lower(), " and ", split.upper(), "\n"));
    return absl::OkStatus();
  }
  return MakeError(ErrorKind::kUnknownOutcome,
                   absl::StrCat("partition ", request.partition(),
                                " has not split within a minute; the log of its leader says why"));
}

void AddSplit(CLI::App& group, Context& context) {
  CLI::App* command =
      group.add_subcommand("split", "Split a partition in two and wait until both halves serve");
  auto request = std::make_shared<meta::SplitPartitionRequest>();
  command
      ->add_option_function<uint64_t>(
          "partition", [request](uint64_t value) { request->set_partition(value); },
          "The partition's id")
      ->required();
  command->add_option_function<std::string>(
      "--at",
      [request](const std::string& text) {
        uint64_t token = 0;
        if (!absl::SimpleHexAtoi(text, &token) || token == 0)
          throw CLI::ValidationError(
              "--at", "the token must be a hexadecimal number above 0, such as 8000000000000000");
        request->set_token(token);
      },
      "The first token of the upper half, in hexadecimal; by default the median of the data");
  command->callback([&context, request] {
    context.run = [&context, request] { return SplitPartition(context, *request); };
  });
}

}  // namespace

void AddPartitionCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("partition", "List, move and split partitions");
  group->require_subcommand(1);
  group->add_subcommand("list", "List all partitions in token order")->callback([&context] {
    context.run = [&context] { return ListPartitions(context); };
  });
  AddMove(*group, context);
  AddTransfer(*group, context);
  AddSplit(*group, context);
}

}  // namespace ringleader::ctl
