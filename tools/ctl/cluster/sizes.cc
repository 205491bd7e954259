// ringctl cluster replicas|confirm-move, ringctl coordinator add|remove|list.
#include <algorithm>
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/process/server_name.h"
#include "ctl/cluster/health.h"
#include "ctl/cluster/names.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr Duration kSizePollPause = std::chrono::milliseconds(200);
constexpr Duration kMemberWaitMax = std::chrono::minutes(1);
constexpr int kReplicasOptionMax = 7;

struct ReplicasArguments {
  uint32_t replicas = 0;  // 0: only show them
  bool waits = false;
};

absl::StatusOr<meta::StatusResponse> AskStatus(client::Connection& connection) {
  return connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest());
}

absl::Status RequestChange(client::Connection& connection, absl::string_view method,
                           const google::protobuf::MessageLite& request) {
  return connection.Administer<meta::AdminResponse>(method, request).status();
}

int CountResizing(const meta::StatusResponse& status) {
  return static_cast<int>(absl::c_count_if(status.partitions(), [](const auto& partition) {
    return partition.voters() != 0 && (partition.voters() != partition.replicas_wanted() ||
                                       partition.moving().ends_with("(more replicas)") ||
                                       partition.moving().ends_with("(fewer replicas)"));
  }));
}

absl::Status RunReplicas(const Context& context, const ReplicasArguments& arguments) {
  const auto connection = context.Connect();
  if (arguments.replicas != 0) {
    meta::SetReplicasRequest request;
    request.set_replicas(arguments.replicas);
    RETURN_IF_ERROR(RequestChange(*connection, "SetReplicas", request));
  }
  ASSIGN_OR_RETURN(meta::StatusResponse status, AskStatus(*connection));
  while (arguments.waits && CountResizing(status) > 0) {
    BlockFor(kSizePollPause);
    ASSIGN_OR_RETURN(status, AskStatus(*connection));
  }
  if (status.partitions().empty() && arguments.replicas == 0)
    return MakeError(ErrorKind::kUnavailable, "the cluster has no partitions yet");
  const uint32_t replicas =
      status.partitions().empty() ? arguments.replicas : status.partitions(0).replicas_wanted();
  const int resizing = CountResizing(status);
  if (context.is_json()) {
    Print(model::JsonWriter::Spaced()
              .Integer("replicas", replicas)
              .Integer("partitions", status.partitions_size())
              .Integer("changing", resizing)
              .Line());
  } else if (resizing > 0) {
    Print(absl::StrCat("changing to ", replicas, " replicas: ", resizing, " of ",
                       status.partitions_size(), " partitions remain; --wait waits for them\n"));
  } else {
    Print(absl::StrCat("replicas of each partition: ", replicas, "\n"));
  }
  return absl::OkStatus();
}

absl::Status ConfirmMove(const Context& context) {
  RETURN_IF_ERROR(RequestChange(*context.Connect(), "ConfirmMove", meta::ConfirmMoveRequest()));
  Print(context.is_json() ? model::JsonWriter::Spaced().Boolean("confirmed", true).Line()
                          : "backups, triggers and replication run at these addresses\n");
  return absl::OkStatus();
}

void PrintCoordinators(const Context& context, const meta::StatusResponse& status) {
  const Table table = CoordinatorTable(status);
  Print(context.is_json() ? table.Json() : table.Text());
}

absl::Status ListCoordinators(const Context& context) {
  ASSIGN_OR_RETURN(const meta::StatusResponse status, AskStatus(*context.Connect()));
  PrintCoordinators(context, status);
  return absl::OkStatus();
}

absl::Status ChangeCoordinators(const Context& context, const std::string& name, bool adds) {
  const auto connection = context.Connect();
  meta::CoordinatorRequest request;
  if (uint32_t id = 0; !adds && absl::SimpleAtoi(name, &id)) {
    request.set_id(uint64_t{id} + 1);  // operators count from 0
  } else if (!adds && IsServerName(name)) {
    ASSIGN_OR_RETURN(const meta::StatusResponse status, AskStatus(*connection));
    ASSIGN_OR_RETURN(const uint64_t found, FindCoordinator(status, name));
    request.set_id(found);
  } else {
    request.set_address(name);
  }
  // The map names the other coordinators, which must answer once this one has left.
  connection->AwaitMap(std::chrono::seconds(1)).IgnoreError();
  const char* const method = adds ? "AddCoordinator" : "RemoveCoordinator";
  RETURN_IF_ERROR(RequestChange(*connection, method, request));
  const Instant began = SystemClock().Now();
  for (; WaiterElapsed(began, SystemClock().Now()) < kMemberWaitMax; BlockFor(kSizePollPause)) {
    const absl::StatusOr<meta::StatusResponse> status = AskStatus(*connection);
    if (!status.ok()) continue;
    const auto found = absl::c_find_if(status->coordinators(), [&](const meta::Coordinator& each) {
      return request.id() != 0 ? each.id() == request.id() : each.address() == name;
    });
    const bool is_listed = found != status->coordinators().end();
    const bool votes =
        is_listed && found->alive() && found->membership() == meta::Coordinator::MEMBERSHIP_VOTER;
    if (adds ? !votes : is_listed) continue;
    PrintCoordinators(context, *status);
    return absl::OkStatus();
  }
  return MakeError(ErrorKind::kDeadline,
                   "the change is recorded and not complete yet; `ringctl coordinator list` shows "
                   "its progress");
}

void AddMemberCommand(CLI::App& group, Context& context, bool adds) {
  CLI::App* command = group.add_subcommand(
      adds ? "add" : "remove",
      adds
          ? "Give a vote to a coordinator that was started with an empty directory, or to a standby"
          : "Remove a coordinator, which then exits. Refused if the others would have no quorum");
  const auto name = std::make_shared<std::string>();
  command
      ->add_option(adds ? "address" : "coordinator", *name,
                   adds ? "Its host:port" : "Its name, id or host:port")
      ->required();
  command->callback([&context, name, adds] {
    context.run = [&context, name, adds] { return ChangeCoordinators(context, *name, adds); };
  });
}

}  // namespace

void AddSizeCommands(CLI::App& app, Context& context) {
  CLI::App* replicas = app.get_subcommand("cluster")->add_subcommand(
      "replicas", "Show or change the number of replicas of each partition");
  const auto arguments = std::make_shared<ReplicasArguments>();
  replicas->add_option("replicas", arguments->replicas, "The new number, from 1 to 7")
      ->check(CLI::Range(1, kReplicasOptionMax));
  replicas->add_flag("--wait", arguments->waits, "Return when every partition has that number");
  replicas->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunReplicas(context, *arguments); };
  });
  app.get_subcommand("cluster")
      ->add_subcommand(
          "confirm-move",
          "State that the cluster has moved and is no copy, so that its jobs run again")
      ->callback([&context] { context.run = [&context] { return ConfirmMove(context); }; });

  CLI::App* group = app.add_subcommand("coordinator", "List, add and remove coordinators");
  group->require_subcommand(1);
  group->add_subcommand("list", "List all coordinators")->callback([&context] {
    context.run = [&context] { return ListCoordinators(context); };
  });
  AddMemberCommand(*group, context, /*adds=*/true);
  AddMemberCommand(*group, context, /*adds=*/false);
}

}  // namespace ringleader::ctl
