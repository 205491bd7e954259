// What every command of ringctl has: the options before the command, a connection, and the output.
//
// A command returns a status; main prints it and turns it into the exit code: 0, or 1 for an error.
// Usage errors exit with 2.
#ifndef RINGLEADER_CTL_FRAME_CONTEXT_H_
#define RINGLEADER_CTL_FRAME_CONTEXT_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "client/connection/connection.h"

namespace ringleader::ctl {

struct Context {
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  bool names_cluster = false;  // the user has given `coordinators`
  std::string route = "auto";
  int64_t timeout_ms = 10000;
  std::string output = "table";
  std::string certificates;
  std::shared_ptr<TlsIdentity> identity;  // read from `certificates` by main; null without TLS
  std::string profile;
  std::function<Credentials()> credentials;  // found by main; null without TLS
  bool needs_cluster = true;                 // false for commands that work on files

  // Set by the command that was chosen; run by main.
  std::function<absl::Status()> run;
  int exit_code = 0;  // applies if `run` returns OK
  int error_exit_code = 1;

  bool is_json() const { return output == "json"; }
  // Writes a line to standard error, or with JSON output an object whose "error" is `kind`.
  void Report(absl::string_view kind, absl::string_view message) const;
  void Warn(absl::string_view message) const;

  // For administration: does not wait for the map.
  std::unique_ptr<client::Connection> Connect() const;
  // For data: waits for the map.
  absl::StatusOr<std::unique_ptr<client::Connection>> ConnectToData() const;
};

// One for each group of commands: adds it to `app`. `context` outlives the parsing and the run.
void AddClusterCommands(CLI::App& app, Context& context);
void AddVersionCommands(CLI::App& app, Context& context);
// Must follow AddVersionCommands, which adds the group `cluster`.
void AddSizeCommands(CLI::App& app, Context& context);
void AddNodeCommands(CLI::App& app, Context& context);
void AddPartitionCommands(CLI::App& app, Context& context);
void AddRecoverCommand(CLI::App& app, Context& context);
// Must follow AddNodeCommands, which adds the group `node`.
void AddStopCheckCommand(CLI::App& app, Context& context);
void AddActivityCommands(CLI::App& app, Context& context);
void AddDoctorCommand(CLI::App& app, Context& context);
void AddBackupCommands(CLI::App& app, Context& context);
void AddJobCommands(CLI::App& app, Context& context);
void AddTableCommands(CLI::App& app, Context& context);
void AddItemCommands(CLI::App& app, Context& context);
void AddKeyValueCommands(CLI::App& app, Context& context);
void AddLockCommand(CLI::App& app, Context& context);
void AddSqlCommand(CLI::App& app, Context& context);
void AddHistoryCommands(CLI::App& app, Context& context);
// Must follow the commands that add the groups `table` and `kv`.
void AddEmptyCommands(CLI::App& app, Context& context);
void AddStreamCommands(CLI::App& app, Context& context);
void AddWatchCommand(CLI::App& app, Context& context);
void AddTransferCommands(CLI::App& app, Context& context);
void AddCopyCommand(CLI::App& app, Context& context);
void AddCacheCommand(CLI::App& app, Context& context);
void AddSecurityCommands(CLI::App& app, Context& context);
void AddIamCommands(CLI::App& app, Context& context);
void AddAuditCommands(CLI::App& app, Context& context);
void AddCompletionCommand(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_CONTEXT_H_
