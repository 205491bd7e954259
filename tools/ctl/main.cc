// ringctl: a Ringleader cluster from the command line.
#include <cstdlib>
#include <iostream>

#include "absl/strings/ascii.h"
#include "client/connection/aws_profile.h"
#include "common/base/build_info.h"
#include "common/base/logging.h"
#include "common/net/address.h"
#include "ctl/frame/command_line.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "ctl/frame/usage.h"
#include "ctl/jobs/regions.h"
#include "ctl/jobs/triggers.h"
#include "ctl/redis/redis_commands.h"
#include "ctl/repair/unfinished.h"

namespace ringleader::ctl {
namespace {

void AddOptions(CLI::App& app, Context& context) {
  app.add_option("--coordinators", context.coordinators,
                 "The coordinators' addresses as host:port, separated by commas")
      ->delimiter(',')
      ->envname("RING_COORDINATORS")
      ->capture_default_str();
  app.add_option("--certificates", context.certificates,
                 "For a secured cluster: the folder `client` that `ringctl security init` created")
      ->envname("RING_CERTIFICATES");
  app.add_option("--profile", context.profile,
                 "For a secured cluster: the profile of ~/.aws/credentials whose keys to use");
  app.add_option("--route", context.route,
                 "How requests reach the data: direct (to the nodes), coordinators (through a "
                 "coordinator), or auto (direct where possible)")
      ->check(CLI::IsMember({"auto", "direct", "coordinators"}))
      ->envname("RING_ROUTE")
      ->capture_default_str();
  app.add_option("--timeout-ms", context.timeout_ms, "Time limit of each request, in milliseconds")
      ->check(CLI::Range(1, 60000))
      ->envname("RING_TIMEOUT_MS")
      ->capture_default_str();
  app.add_option("--output", context.output, "Format of results and errors: table or json")
      ->check(CLI::IsMember({"table", "json"}))
      ->envname("RING_OUTPUT")
      ->capture_default_str();
}

// Lists the commands that were added since the previous call under `heading` in --help.
void EndGroup(CLI::App& app, const std::string& heading) {
  for (CLI::App* command : app.get_subcommands({})) {
    if (command->get_group() == app.get_group()) command->group(heading);
  }
}

void AddCommands(CLI::App& app, Context& context) {
  AddKeyValueCommands(app, context);
  AddLockCommand(app, context);
  AddTableCommands(app, context);
  AddItemCommands(app, context);
  AddSqlCommand(app, context);
  AddEmptyCommands(app, context);
  AddBulkCommands(app, context);
  AddHistoryCommands(app, context);
  AddWatchCommand(app, context);
  AddStreamCommands(app, context);
  AddTransferCommands(app, context);
  AddCopyCommand(app, context);
  AddRedisCommands(app, context);
  AddBackupCommands(app, context);
  AddJobCommands(app, context);
  AddTriggerCommands(app, context);
  AddRegionCommands(app, context);
  EndGroup(app, "Data commands");
  AddClusterCommands(app, context);
  AddDoctorCommand(app, context);
  AddActivityCommands(app, context);
  AddVersionCommands(app, context);
  AddSizeCommands(app, context);
  AddNodeCommands(app, context);
  AddStopCheckCommand(app, context);
  AddPartitionCommands(app, context);
  AddRecoverCommand(app, context);
  AddCacheCommand(app, context);
  EndGroup(app, "Cluster commands");
  AddSecurityCommands(app, context);
  AddIamCommands(app, context);
  AddAuditCommands(app, context);
  EndGroup(app, "Security commands");
  AddCompletionCommand(app, context);
  EndGroup(app, "Other commands");
}

// Trims the addresses and drops empty ones. Returns an error if one is malformed or none is left.
absl::Status CleanAddresses(std::vector<std::string>& addresses) {
  for (std::string& address : addresses) absl::StripAsciiWhitespace(&address);
  std::erase(addresses, "");
  if (addresses.empty()) return absl::InvalidArgumentError("give at least one host:port");
  for (const std::string& address : addresses) {
    if (const auto parsed = ParseAddress(address); !parsed.ok()) return parsed.status();
  }
  return absl::OkStatus();
}

bool WantsJson(const CommandLine& line) {
  const char* variable = std::getenv("RING_OUTPUT");
  return line.Peek("--output", variable == nullptr ? "" : variable) == "json";
}

int Fail(int exit_code, bool is_json, absl::string_view kind, absl::string_view message) {
  if (is_json) {
    std::cerr << ErrorJson(kind, message);
  } else {
    std::cerr << "ringctl: " << kind << ": " << message << "\n";
  }
  return exit_code;
}

int Run(int argc, char** argv) {
  SetLogLevel(LogLevel::kOff);  // what goes wrong is this command's answer
  CLI::App app("Reads, writes and administers a Ringleader cluster.", "ringctl");
  // Newer CLI11 lets an argument share its name with an option only if no file can set either.
  app.option_defaults()->configurable(false);
  app.formatter_fn([](const CLI::App* command, const std::string&, CLI::AppFormatMode) {
    return CommandHelp(*command);
  });
  app.set_version_flag("--version", std::string(BuildDescription()), "Print the version and exit");
  app.require_subcommand(1);
  app.fallthrough();  // --output may stand after the command
  Context context;
  AddOptions(app, context);
  AddCommands(app, context);
  const CommandLine line(app, argc, argv);
  try {
    line.Parse();
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);  // --help or --version
    return Fail(2, WantsJson(line), "usage", CommandLine::Restore(UsageMessage(app, error)));
  }
  if (const absl::Status valid = CleanAddresses(context.coordinators); !valid.ok()) {
    return Fail(2, context.is_json(), "usage", "--coordinators: " + std::string(valid.message()));
  }
  context.names_cluster = app.count("--coordinators") > 0;
  const auto identity = client::OpenCertificates(context.needs_cluster ? context.certificates : "");
  if (!identity.ok()) {
    return Fail(2, context.is_json(), "usage",
                "--certificates: " + std::string(identity.status().message()));
  }
  context.identity = *identity;
  if (context.identity != nullptr) {
    const auto credentials = client::FindCredentials(context.profile);
    if (!credentials.ok())
      return Fail(2, context.is_json(), "usage", credentials.status().message());
    context.credentials = *credentials;
  }
  const absl::Status status = context.run();
  if (status.ok()) return context.exit_code;
  return Fail(context.error_exit_code, context.is_json(), KindName(KindOf(status)),
              status.message());
}

}  // namespace
}  // namespace ringleader::ctl

int main(int argc, char** argv) { return ringleader::ctl::Run(argc, argv); }
