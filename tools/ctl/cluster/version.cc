// ringctl cluster version [--raise [--to N]].
#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "ctl/cluster/health.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

// The metadata leader records the build of one coordinator every 2 s.
constexpr Duration kBuildReportPoll = std::chrono::milliseconds(250);
constexpr int kBuildReportPollsMax = 40;

struct VersionArguments {
  bool raise = false;
  uint32_t to = 0;
};

absl::Status ShowVersion(const Context& context) {
  ASSIGN_OR_RETURN(
      const meta::StatusResponse status,
      context.Connect()->Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  const Table table = BuildTable(status, context.is_json());
  if (context.is_json()) {
    Print(model::JsonWriter::Spaced()
              .Integer("cluster_version", status.cluster_version())
              .Raw("processes", table.Json())
              .Line());
  } else {
    Print(absl::StrCat("cluster version ", status.cluster_version(), "\n\n", table.Text()));
  }
  return absl::OkStatus();
}

// Returns true if the nodes support `to` and a running coordinator is on record with an older
// build.
bool OnlyCoordinatorsLag(const meta::StatusResponse& status, uint32_t to) {
  uint32_t nodes_support = UINT32_MAX;
  for (const auto& node : status.nodes()) {
    if (node.state() != meta::NODE_STATE_REMOVED)
      nodes_support = std::min(nodes_support, node.versions().newest());
  }
  if (status.nodes().empty() || nodes_support < to) return false;
  return std::ranges::any_of(status.coordinators(), [&](const meta::Coordinator& coordinator) {
    return coordinator.alive() && coordinator.versions().newest() < (to != 0 ? to : nodes_support);
  });
}

// The record of a coordinator that has just been upgraded may still name its old build.
absl::Status AwaitBuildReports(client::Connection& connection, uint32_t to) {
  for (int poll = 0; poll < kBuildReportPollsMax; ++poll) {
    ASSIGN_OR_RETURN(const meta::StatusResponse status,
                     connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
    if (!OnlyCoordinatorsLag(status, to)) break;
    BlockFor(kBuildReportPoll);
  }
  return absl::OkStatus();
}

absl::Status Raise(const Context& context, uint32_t to) {
  meta::RaiseVersionRequest request;
  request.set_version(to);
  const auto connection = context.Connect();
  const auto raise = [&] {
    return connection->Administer<meta::AdminResponse>("RaiseClusterVersion", request).status();
  };
  absl::Status raised = raise();
  if (KindOf(raised) == ErrorKind::kConflict && AwaitBuildReports(*connection, to).ok())
    raised = raise();
  RETURN_IF_ERROR(raised);
  return ShowVersion(context);
}

}  // namespace

void AddVersionCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand(
      "cluster", "Show or change the cluster version and the number of replicas");
  group->require_subcommand(1);
  CLI::App* command = group->add_subcommand(
      "version",
      "Show the cluster version and the versions that each process supports. The features of a "
      "version start when the cluster is raised to it. Until then, processes can be rolled back");
  auto arguments = std::make_shared<VersionArguments>();
  CLI::Option* raise =
      command->add_flag("--raise", arguments->raise,
                        "Raise the version permanently; refused unless every process supports it");
  command
      ->add_option("--to", arguments->to,
                   "The version to raise to; by default the newest that any process supports")
      ->needs(raise)
      ->check(CLI::PositiveNumber);
  command->callback([&context, arguments] {
    context.run = [&context, arguments] {
      return arguments->raise ? Raise(context, arguments->to) : ShowVersion(context);
    };
  });
}

}  // namespace ringleader::ctl
