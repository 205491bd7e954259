// ringctl status, ringctl health: the cluster as a whole.
#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "ctl/cluster/health.h"
#include "ctl/cluster/inspect.h"
#include "ctl/cluster/usage_text.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

absl::StatusOr<meta::StatusResponse> FetchStatus(const Context& context) {
  return context.Connect()->Administer<meta::StatusResponse>("Status", meta::StatusRequest());
}

std::string GatewaysText(const meta::StatusResponse& status) {
  if (status.gateways().empty()) return "";
  Table table({"gateway", "state", "protocols", "connections", "requests/s", "build", "commit"});
  std::string troubles;
  for (const meta::Gateway& gateway : status.gateways()) {
    const char* const state = gateway.state() == meta::Gateway::STATE_READY       ? "ready"
                              : gateway.state() == meta::Gateway::STATE_NOT_READY ? "not ready"
                                                                                  : "unresponsive";
    table.Add({gateway.name(), state, absl::StrJoin(gateway.protocols(), ","),
               absl::StrCat(gateway.connections()), absl::StrCat(std::llround(gateway.requests())),
               gateway.version(), gateway.commit()});
    if (gateway.trouble().empty()) continue;
    absl::StrAppend(&troubles, "gateway ", gateway.name(), ": ", gateway.trouble(), "\n");
  }
  return absl::StrCat(table.Text(), troubles, "\n");
}

absl::Status ShowStatus(const Context& context) {
  ASSIGN_OR_RETURN(const meta::StatusResponse status, FetchStatus(context));
  if (context.is_json()) {
    Print(MessageJson(status));
    return absl::OkStatus();
  }
  Print(absl::StrCat(CoordinatorTable(status).Text(), "\n",
                     NodeTable(status, /*is_json=*/false).Text(), "\n"));
  Print(GatewaysText(status));
  Print(UsageText(status));
  if (status.has_tolerance()) {
    Print(absl::StrCat("failures tolerated now: ", status.tolerance().nodes(), " of the nodes, ",
                       status.tolerance().coordinators(), " of the coordinators\n"));
  }
  const Health health = HealthOf(status);
  Print(absl::StrCat("cluster id ", status.formation(), ", map version ", status.map_version(),
                     ", cluster version ", status.cluster_version(), "\n", health.text));
  return absl::OkStatus();
}

absl::Status ShowHealth(const Context& context) {
  ASSIGN_OR_RETURN(const meta::StatusResponse status,
                   StatusOfOneCluster(context, *context.Connect()));
  const Health health = HealthOf(status);
  if (context.is_json()) {
    std::string reasons;
    Table table({"problem"});
    for (const std::string& problem : health.problems) table.Add({problem});
    Table warnings({"warning"});
    for (const std::string& warning : status.warnings()) warnings.Add({warning});
    Print(model::JsonWriter::Spaced()
              .Boolean("healthy", health.is_healthy())
              .Raw("problems", table.Json())
              .Raw("warnings", warnings.Json())
              .Line());
  } else {
    Print(health.text);
  }
  return health.is_healthy() ? absl::OkStatus()
                             : MakeError(ErrorKind::kUnavailable, "the cluster is not healthy");
}

}  // namespace

void AddClusterCommands(CLI::App& app, Context& context) {
  app.add_subcommand("status",
                     "Show the coordinators, nodes and gateways, sizes, load and any alarms")
      ->callback([&context] { context.run = [&context] { return ShowStatus(context); }; });
  app.add_subcommand(
         "health",
         "Check the cluster's health. Exits with 0 only if every partition has a "
         "quorum and there is no alarm. Warnings about backups, jobs and clocks do not count")
      ->callback([&context] { context.run = [&context] { return ShowHealth(context); }; });
}

}  // namespace ringleader::ctl
