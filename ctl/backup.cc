// ringctl backup create|list|describe|verify|delete|restore|continuous.
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "common/base/status.h"
#include "ctl/context.h"
#include "ctl/output.h"
#include "model/backup_arn.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;

constexpr Duration kBackupPollPause = std::chrono::milliseconds(250);
// A poll may fail during a change of the metadata leader, while the job goes on.
constexpr int kFailedPollsMax = 6;

struct BackupArguments {
  std::string table;
  std::string source;  // an ARN; for a restore also a table's name
  std::string name;
  std::string time;
  std::string setting;
  uint32_t days = 0;
  bool detaches = false;
};

class BackupSession {
 public:
  explicit BackupSession(const Context& context)
      : context_(context), connection_(context.Connect()) {}
  ~BackupSession() {
    if (has_progress_) std::cerr << "\r\033[K";
  }
  BackupSession(const BackupSession&) = delete;
  BackupSession& operator=(const BackupSession&) = delete;

  absl::StatusOr<BackupResponse> Call(absl::string_view method, const BackupRequest& request) {
    absl::StatusOr<BackupResponse> response =
        connection_->Administer<BackupResponse>(method, request);
    if (KindOf(response.status()) != ErrorKind::kTableInUse) return response;
    return MakeError(ErrorKind::kConflict, response.status().message());
  }

  // Shows the progress on a terminal, waits briefly, and repeats a call that only reads.
  absl::StatusOr<BackupResponse> Poll(absl::string_view method, const BackupRequest& request,
                                      double progress) {
    ShowProgress(progress);
    for (int failures = 0;; ++failures) {
      connection_->AwaitMapWhere(kBackupPollPause, [](const client::ClusterMap&) { return false; });
      absl::StatusOr<BackupResponse> response = Call(method, request);
      const ErrorKind kind = KindOf(response.status());
      if ((kind != ErrorKind::kUnavailable && kind != ErrorKind::kUnknownOutcome) ||
          failures == kFailedPollsMax)
        return response;
    }
  }

  void ShowProgress(double progress) {
    if (context_.is_json() || isatty(STDERR_FILENO) == 0) return;
    has_progress_ = true;
    std::cerr << absl::StrFormat("\r%3.0f%%", 100 * progress) << std::flush;
  }

 private:
  const Context& context_;
  const std::unique_ptr<client::Connection> connection_;
  bool has_progress_ = false;
};

std::string BackupTimeText(int64_t time_us) {
  return time_us == 0 ? "-"
                      : absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromUnixMicros(time_us),
                                         absl::UTCTimeZone());
}

absl::StatusOr<int64_t> ParseRestoreTime(const std::string& text) {
  absl::Time time;
  double seconds = 0;
  if (text == "latest") return 0;
  if (absl::ParseTime(absl::RFC3339_full, text, &time, nullptr))
    return std::max<int64_t>(absl::ToUnixMicros(time), 1);
  if (absl::SimpleAtod(text, &seconds) && seconds > 0 && seconds < 1e12)
    return static_cast<int64_t>(seconds * 1e6);
  return MakeError(
      ErrorKind::kValidation,
      "--time must be `latest`, seconds since 1970, or a time such as 2026-01-31T12:00:00Z");
}

void PrintBackups(const Context& context,
                  const google::protobuf::RepeatedPtrField<Backup>& backups) {
  Table rows({"table", "name", "state", "time", "until", "items", "bytes", "arn", "problem"});
  for (const Backup& backup : backups) {
    const char* const state = backup.state() == Backup::STATE_AVAILABLE ? "available"
                              : backup.state() == Backup::STATE_FAILED  ? "failed"
                                                                        : "creating";
    rows.Add({backup.table().name(), backup.continuous() ? "(continuous)" : backup.name(), state,
              BackupTimeText(backup.time_us()),
              BackupTimeText(backup.continuous() ? backup.latest_us() : 0),
              absl::StrCat(backup.items()), absl::StrCat(backup.bytes()),
              backup.table().name().empty()
                  ? backup.id()
                  : model::BackupArn{backup.table().name(), backup.id()}.Text("us-east-1"),
              backup.failure()});
  }
  Print(context.is_json() ? rows.Json() : rows.Text());
}

absl::StatusOr<BackupRequest> RequestForArn(const std::string& text) {
  const absl::StatusOr<model::BackupArn> arn = model::BackupArn::Parse(text);
  if (!arn.ok())
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat(
            arn.status().message(),
            "; `ringctl backup list` shows them. To restore a table by its name, add --time"));
  BackupRequest request;
  request.set_table(arn->table);
  request.set_backup(arn->id);
  return request;
}

absl::StatusOr<BackupResponse> AwaitBackup(const Context& context,
                                           const BackupArguments& arguments) {
  BackupSession session(context);
  BackupRequest request;
  request.set_table(arguments.table);
  request.set_name(arguments.name.empty() ? arguments.table : arguments.name);
  request.set_request_id(SystemEntropy());
  ASSIGN_OR_RETURN(BackupResponse response, session.Call("CreateBackup", request));
  request.set_backup(response.backups(0).id());
  while (!arguments.detaches && response.backups(0).state() == Backup::STATE_CREATING) {
    ASSIGN_OR_RETURN(response,
                     session.Poll("DescribeBackup", request, response.backups(0).progress()));
  }
  if (response.backups(0).state() != Backup::STATE_FAILED) return response;
  return MakeError(ErrorKind::kConflict, "the backup has failed: " + response.backups(0).failure());
}

absl::Status RunBackupCreate(const Context& context, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(const BackupResponse response, AwaitBackup(context, arguments));
  PrintBackups(context, response.backups());
  return absl::OkStatus();
}

absl::Status CallAndPrint(const Context& context, absl::string_view method,
                          const BackupRequest& request) {
  ASSIGN_OR_RETURN(const BackupResponse response, BackupSession(context).Call(method, request));
  PrintBackups(context, response.backups());
  return absl::OkStatus();
}

absl::Status RunBackupList(const Context& context, const BackupArguments& arguments) {
  BackupRequest request;
  request.set_table(arguments.table);
  return CallAndPrint(context, "ListBackups", request);
}

absl::Status RunBackupDescribe(const Context& context, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(const BackupRequest request, RequestForArn(arguments.source));
  return CallAndPrint(context, "DescribeBackup", request);
}

void PrintOutcome(const Context& context, absl::string_view outcome) {
  Print(context.is_json() ? absl::StrCat(R"({"result": ")", outcome, "\"}\n")
                          : absl::StrCat(outcome, "\n"));
}

absl::Status RunBackupDelete(const Context& context, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(const BackupRequest request, RequestForArn(arguments.source));
  RETURN_IF_ERROR(BackupSession(context).Call("DeleteBackup", request).status());
  PrintOutcome(context, "deleted");
  return absl::OkStatus();
}

absl::Status VerifyAllFiles(const Context& context, BackupRequest request) {
  BackupSession session(context);
  do {
    ASSIGN_OR_RETURN(const BackupResponse response, session.Call("VerifyBackup", request));
    session.ShowProgress(response.progress());
    request.set_first_file(response.next_file());
  } while (request.first_file() != 0);
  return absl::OkStatus();
}

absl::Status RunBackupVerify(const Context& context, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(BackupRequest request, RequestForArn(arguments.source));
  RETURN_IF_ERROR(VerifyAllFiles(context, std::move(request)));
  PrintOutcome(context, "intact");
  return absl::OkStatus();
}

bool IsReadyForUse(const coordinator::v1::Table& table) {
  const auto is_active = [](const coordinator::v1::Index& index) {
    return index.state() == coordinator::v1::INDEX_STATE_ACTIVE;
  };
  return table.state() == coordinator::v1::TABLE_STATE_ACTIVE &&
         std::ranges::all_of(table.schema().indexes(), is_active);
}

absl::Status RestoreAndWait(const Context& context, const BackupRequest& request, bool waits) {
  BackupSession session(context);
  ASSIGN_OR_RETURN(BackupResponse response, session.Call("RestoreTable", request));
  while (waits && !IsReadyForUse(response.table())) {
    ASSIGN_OR_RETURN(response, session.Poll("DescribeRestore", request, response.progress()));
  }
  return absl::OkStatus();
}

absl::Status RunBackupRestore(const Context& context, const BackupArguments& arguments) {
  BackupRequest request;
  request.set_table(arguments.source);
  if (arguments.time.empty() || arguments.source.starts_with("arn:")) {
    ASSIGN_OR_RETURN(request, RequestForArn(arguments.source));
  }
  if (!arguments.time.empty()) {
    ASSIGN_OR_RETURN(const int64_t time_us, ParseRestoreTime(arguments.time));
    request.set_time_us(time_us);
  }
  request.set_target_table(arguments.table);
  request.set_request_id(SystemEntropy());
  RETURN_IF_ERROR(RestoreAndWait(context, request, !arguments.detaches));
  PrintOutcome(context, arguments.detaches ? "restoring" : "restored");
  return absl::OkStatus();
}

absl::Status RunBackupContinuous(const Context& context, const BackupArguments& arguments) {
  BackupRequest request;
  request.set_table(arguments.table);
  request.set_enable(arguments.setting == "on");
  request.set_retention_days(arguments.days);
  BackupSession session(context);
  ASSIGN_OR_RETURN(BackupResponse response,
                   session.Call(arguments.setting.empty() ? "DescribeContinuousBackups"
                                                          : "UpdateContinuousBackups",
                                request));
  while (request.enable() && !arguments.detaches && !response.backups().empty() &&
         response.backups(0).state() == Backup::STATE_CREATING) {
    ASSIGN_OR_RETURN(response, session.Poll("DescribeContinuousBackups", request,
                                            response.backups(0).progress()));
  }
  if (response.backups().empty() && !context.is_json()) {
    Print("Point-in-time recovery is off.\n");
  } else {
    PrintBackups(context, response.backups());
  }
  return absl::OkStatus();
}

}  // namespace

void AddBackupCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("backup", "Back up and restore tables");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<BackupArguments>();
  const auto add = [&](const char* name, const char* help,
                       absl::Status (*run)(const Context&, const BackupArguments&)) {
    return group->add_subcommand(name, help)->callback([&context, arguments, run] {
      context.run = [&context, arguments, run] { return run(context, *arguments); };
    });
  };
  const auto add_no_wait = [&arguments](CLI::App* command) {
    command->add_flag("--no-wait", arguments->detaches, "Return once it has started");
  };
  CLI::App* create = add("create", "Back up a table as it is now", RunBackupCreate);
  create->add_option("table", arguments->table, "The table's name")->required();
  create->add_option("--name", arguments->name, "The backup's name; by default the table's");
  add_no_wait(create);
  add("list", "List the backups in the backup location", RunBackupList)
      ->add_option("table", arguments->table, "Only those of this table");
  for (CLI::App* command : {add("describe", "Show one backup", RunBackupDescribe),
                            add("verify", "Read and check every file of a backup", RunBackupVerify),
                            add("delete", "Delete a backup", RunBackupDelete)}) {
    command->add_option("arn", arguments->source, "The backup's ARN")->required();
  }
  CLI::App* restore =
      add("restore", "Restore a backup or a point in time into a new table", RunBackupRestore);
  restore->add_option("source", arguments->source, "A backup's ARN, or with --time a table's name")
      ->required();
  restore->add_option("target", arguments->table, "The name of the new table")->required();
  restore->add_option("--time", arguments->time,
                      "`latest`, seconds since 1970, or a time such as 2026-01-31T12:00:00Z");
  add_no_wait(restore);
  CLI::App* continuous =
      add("continuous", "Show point-in-time recovery, or turn it on or off", RunBackupContinuous);
  continuous->add_option("table", arguments->table, "The table's name")->required();
  continuous
      ->add_option("setting", arguments->setting,
                   "on or off; off deletes the table's continuous backups")
      ->check(CLI::IsMember({"on", "off"}));
  continuous->add_option("--days", arguments->days, "How long times stay restorable; by default 35")
      ->check(CLI::Range(1, 35));
  add_no_wait(continuous);
}

}  // namespace ringleader::ctl
