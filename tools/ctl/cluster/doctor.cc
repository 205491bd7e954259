// ringctl doctor.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "ctl/cluster/findings.h"
#include "ctl/cluster/inspect.h"
#include "ctl/cluster/round_trips.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

absl::Status Examine(const Context& context, Examination& examination) {
  const auto connection = context.Connect();
  meta::StatusRequest with_links;
  with_links.set_with_round_trips(true);
  ASSIGN_OR_RETURN(examination.status, StatusOfOneCluster(context, *connection, with_links));
  meta::InspectRequest request;
  request.set_metrics(true);
  examination.reports = Inspect(*connection, request);
  examination.backups =
      connection->Administer<meta::BackupResponse>("ListBackups", meta::BackupRequest());
  examination.now_s = SystemClock().WallMicros() / 1'000'000;
  if (examination.status.partitions().empty()) return absl::OkStatus();
  RETURN_IF_ERROR(connection->AwaitMap(std::chrono::milliseconds(context.timeout_ms)));
  // The status names a coordinator whose map stays old, and only the check of zones needs the map.
  if (!AwaitMapOfStatus(context, *connection, examination.status).ok()) return absl::OkStatus();
  connection->RunAndWait([&examination](client::RequestSender& router) {
    for (const meta::Partition* partition : router.map().partitions())
      examination.partitions.push_back(*partition);
  });
  return absl::OkStatus();
}

// The reports were requested without the lists of `top` and `slow`, so they hold no key.
absl::Status SaveBundle(const std::string& path, const Examination& examination,
                        const Table& findings) {
  const std::string bundle =
      model::JsonWriter::Spaced()
          .Raw("findings", findings.Json())
          .Raw("status", MessageJson(examination.status))
          .Raw("reports", MessageJson(examination.reports.value_or(meta::InspectResponse())))
          .Line();
  const absl::Status saved = ReplaceFile(PosixFileSystem(), path, bundle, Readers::kAnyone);
  if (saved.ok()) return saved;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("cannot write ", path, ": ", saved.message()));
}

absl::Status RunDoctor(const Context& context, const std::string& bundle) {
  Examination examination;
  const absl::Status examined = Examine(context, examination);
  if (!examined.ok() && KindOf(examined) != ErrorKind::kUnavailable) return examined;
  const std::vector<Finding> findings =
      examined.ok()
          ? Diagnose(examination)
          : std::vector<Finding>{
                {true, "processes",
                 absl::StrCat(
                     "Nothing could be checked: ", examined.message(),
                     ". Check --coordinators, and start a majority of the coordinators.")}};
  Table table({"severity", "check", "finding"});
  std::string text = RoundTripsText(examination.status);
  for (const Finding& each : findings) {
    const char* const severity = each.is_problem ? "problem" : "warning";
    table.Add({severity, each.check, each.text});
    absl::StrAppend(&text, severity, " (", each.check, "): ", each.text, "\n");
  }
  const auto problems = std::ranges::count_if(findings, &Finding::is_problem);
  absl::StrAppend(&text, "problems: ", problems, ", warnings: ", std::ssize(findings) - problems,
                  "\n");
  Print(context.is_json() ? table.Json() : text);
  if (!bundle.empty()) RETURN_IF_ERROR(SaveBundle(bundle, examination, table));
  return problems == 0 ? absl::OkStatus()
                       : MakeError(ErrorKind::kUnavailable, "the cluster has problems");
}

}  // namespace

void AddDoctorCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "doctor",
      "Check links, processors, clocks, versions, settings, disks, file limits, certificates, "
      "placement and backups. Exits with 0 if it finds at most warnings");
  const auto bundle = std::make_shared<std::string>();
  command->add_option(
      "--bundle", *bundle,
      "Also save the status, settings and metrics to this JSON file, without secrets or items");
  command->callback([&context, bundle] {
    context.run = [&context, bundle] { return RunDoctor(context, *bundle); };
  });
}

}  // namespace ringleader::ctl
