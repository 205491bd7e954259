// ringctl backup create|list|describe|verify|delete|restore|continuous|schedule|accept-location.
#include <algorithm>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "access/policy/policy.h"
#include "common/base/status.h"
#include "ctl/frame/durations.h"
#include "ctl/frame/output.h"
#include "ctl/jobs/backup_session.h"
#include "model/backup_arn.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;

struct BackupArguments {
  std::string table;
  std::string source;  // an ARN; for a restore also a table's name
  std::string name;
  std::string time;
  std::string setting;
  std::string every;
  std::string keep;
  uint32_t days = 0;
  int database = -1;  // of Redis; -1: not given
  int into_database = -1;
  bool is_all = false;
  bool forces = false;
  bool detaches = false;
};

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

std::string ClusterText(const Backup& backup, uint64_t own) {
  if (backup.formation() == 0) return "-";
  return backup.formation() == own ? "this" : absl::StrCat(backup.formation());
}

void PrintBackups(const Context& context, const BackupResponse& response) {
  Table rows({"table", "name", "state", "time", "until", "items", "bytes", "cluster", "keys", "arn",
              "problem"});
  const std::string region = response.region().empty() ? policy::kDefaultRegion : response.region();
  for (const Backup& backup : response.backups()) {
    const char* const state = backup.state() == Backup::STATE_AVAILABLE ? "available"
                              : backup.state() == Backup::STATE_FAILED  ? "failed"
                                                                        : "creating";
    rows.Add({backup.table().name(), backup.continuous() ? "(continuous)" : backup.name(), state,
              BackupTimeText(backup.time_us()),
              BackupTimeText(backup.continuous() ? backup.latest_us() : 0),
              absl::StrCat(backup.items()), absl::StrCat(backup.bytes()),
              ClusterText(backup, response.formation()), absl::StrJoin(backup.keys(), ","),
              backup.table().name().empty()
                  ? backup.id()
                  : model::BackupArn{backup.table().name(), backup.id()}.Text(region),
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

absl::Status CheckTableOrAll(const BackupArguments& arguments) {
  if (arguments.is_all == arguments.table.empty()) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation, "name either a table or --all");
}

absl::StatusOr<BackupResponse> AwaitBackup(const Context& context,
                                           const BackupArguments& arguments) {
  RETURN_IF_ERROR(CheckTableOrAll(arguments));
  BackupSession session(context);
  BackupRequest request;
  request.set_table(arguments.is_all ? model::kWholeClusterName : arguments.table);
  request.set_name(arguments.name.empty() ? request.table() : arguments.name);
  request.set_request_id(SystemEntropy());
  ASSIGN_OR_RETURN(BackupResponse response,
                   session.Call(arguments.is_all ? "BackUpCluster" : "CreateBackup", request));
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
  PrintBackups(context, response);
  return absl::OkStatus();
}

absl::Status CallAndPrint(const Context& context, absl::string_view method,
                          const BackupRequest& request) {
  ASSIGN_OR_RETURN(const BackupResponse response, BackupSession(context).Call(method, request));
  PrintBackups(context, response);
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

void PrintOutcome(const Context& context, absl::string_view outcome,
                  const google::protobuf::RepeatedPtrField<std::string>& notes = {}) {
  if (!context.is_json()) {
    Print(absl::StrCat(outcome, "\n"));
    for (const std::string& note : notes) Print(note + "\n");
    return;
  }
  Table rows({"note"});
  for (const std::string& note : notes) rows.Add({note});
  auto json = model::JsonWriter::Spaced();
  json.Text("result", outcome);
  if (!notes.empty()) json.Raw("notes", rows.Json());
  Print(json.Line());
}

absl::Status RunBackupDelete(const Context& context, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(BackupRequest request, RequestForArn(arguments.source));
  request.set_force(arguments.forces);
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

// Restores a cluster backup, or one Redis database of it. Returns the job.
absl::StatusOr<coordinator::v1::JobInfo> RestoreCluster(const Context& context,
                                                        const BackupArguments& arguments) {
  using coordinator::v1::JobInfo;
  if (!arguments.time.empty())
    return MakeError(ErrorKind::kValidation,
                     "a cluster backup has one moment, and takes no --time");
  ASSIGN_OR_RETURN(BackupRequest request, RequestForArn(arguments.source));
  request.set_request_id(SystemEntropy());
  request.set_force(arguments.forces);
  if (!arguments.is_all) {
    request.set_source_database(arguments.database);
    request.set_target_database(arguments.into_database < 0 ? arguments.database
                                                            : arguments.into_database);
  }
  BackupSession session(context);
  ASSIGN_OR_RETURN(
      BackupResponse response,
      session.Call(arguments.is_all ? "RestoreCluster" : "RestoreRedisDatabase", request));
  request.set_job(response.jobs(0).id());
  while (!arguments.detaches && response.jobs(0).state() == JobInfo::STATE_RUNNING) {
    ASSIGN_OR_RETURN(response, session.Poll("DescribeJob", request, response.jobs(0).progress()));
  }
  const JobInfo& job = response.jobs(0);
  if (job.state() != JobInfo::STATE_RUNNING && job.state() != JobInfo::STATE_SUCCEEDED) {
    return MakeError(ErrorKind::kConflict, job.error().empty()
                                               ? "the restore was canceled"
                                               : "the restore has failed: " + job.error());
  }
  if (arguments.detaches || !arguments.is_all) return job;
  // The global indexes are built after the items are loaded.
  ASSIGN_OR_RETURN(const BackupResponse all, session.Call("ListJobs", {}));
  for (const JobInfo& each : all.jobs()) {
    if (each.parent() != job.id()) continue;
    request.set_target_table(each.table());
    ASSIGN_OR_RETURN(BackupResponse restored, session.Call("DescribeRestore", request));
    while (!IsReadyForUse(restored.table())) {
      ASSIGN_OR_RETURN(restored, session.Poll("DescribeRestore", request, 1));
    }
  }
  return job;
}

absl::Status RunBackupRestore(const Context& context, const BackupArguments& arguments) {
  if (arguments.database < 0) RETURN_IF_ERROR(CheckTableOrAll(arguments));
  if (arguments.table.empty()) {
    ASSIGN_OR_RETURN(const coordinator::v1::JobInfo job, RestoreCluster(context, arguments));
    PrintOutcome(context, arguments.detaches ? "restoring" : "restored", job.notes());
    return absl::OkStatus();
  }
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
    PrintBackups(context, response);
  }
  return absl::OkStatus();
}

absl::Status RunBackupSchedule(const Context& context, const BackupArguments& arguments) {
  RETURN_IF_ERROR(CheckTableOrAll(arguments));
  BackupRequest request;
  request.set_table(arguments.table);
  coordinator::v1::BackupSchedule& schedule = *request.mutable_schedule();
  schedule.set_name(arguments.name.empty() ? "scheduled" : arguments.name);
  ASSIGN_OR_RETURN(const uint32_t every_s, ParseSeconds("--every", arguments.every));
  ASSIGN_OR_RETURN(const uint32_t keep_s, ParseSeconds("--keep", arguments.keep));
  schedule.set_every_s(every_s);
  schedule.set_keep_s(keep_s);
  ASSIGN_OR_RETURN(const BackupResponse response,
                   BackupSession(context).Call("ScheduleBackups", request));
  PrintJobs(context, response.jobs());
  return absl::OkStatus();
}

absl::Status RunAcceptLocation(const Context& context, const BackupArguments& /*arguments*/) {
  RETURN_IF_ERROR(BackupSession(context).Call("AcceptBackupLocation", {}).status());
  PrintOutcome(context, "accepted");
  return absl::OkStatus();
}

void DefineSchedule(CLI::App& schedule, BackupArguments& arguments) {
  schedule.add_option("table", arguments.table, "The table's name");
  schedule.add_flag("--all", arguments.is_all, "Back up the whole cluster");
  schedule.add_option("--every", arguments.every, "The interval, such as 6h or 1d")->required();
  schedule
      .add_option("--keep", arguments.keep, "How long each backup stays; the newest always does")
      ->required();
  schedule.add_option("--name", arguments.name,
                      "The name of the schedule and its backups; by default `scheduled`");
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
  CLI::App* create =
      add("create", "Back up a table or the whole cluster as it is now", RunBackupCreate);
  create->add_option("table", arguments->table, "The table's name");
  create->add_flag("--all", arguments->is_all,
                   "All tables, the Redis databases, and the users and policies");
  create->add_option("--name", arguments->name, "The backup's name; by default the table's");
  add_no_wait(create);
  add("list", "List the backups in the backup location", RunBackupList)
      ->add_option("table", arguments->table, "Only those of this table");
  CLI::App* remove = add("delete", "Delete a backup", RunBackupDelete);
  remove->add_flag("--force", arguments->forces, "Also if it is a history of another cluster");
  for (CLI::App* command :
       {add("describe", "Show one backup", RunBackupDescribe),
        add("verify", "Read and check every file of a backup", RunBackupVerify), remove}) {
    command->add_option("arn", arguments->source, "The backup's ARN")->required();
  }
  CLI::App* restore =
      add("restore", "Restore a backup or a point in time into a new table", RunBackupRestore);
  restore->add_option("source", arguments->source, "A backup's ARN, or with --time a table's name")
      ->required();
  restore->add_option("target", arguments->table, "The name of the new table");
  restore->add_flag("--all", arguments->is_all,
                    "Restore a backup of a whole cluster into this empty one");
  restore->add_flag("--force", arguments->forces,
                    "With --all, leave out credentials that cannot be decrypted");
  restore->add_option("--time", arguments->time,
                      "`latest`, seconds since 1970, or a time such as 2026-01-31T12:00:00Z");
  CLI::Option* database =
      restore->add_option("--redis-database", arguments->database,
                          "Restore this database of a cluster backup into an empty one");
  database->check(CLI::Range(0, 15))->excludes("--all")->excludes("target");
  restore->add_option("--into", arguments->into_database, "That database; by default the same")
      ->check(CLI::Range(0, 15))
      ->needs(database);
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
  DefineSchedule(*add("schedule", "Take backups at an interval; `ringctl job cancel` ends that",
                      RunBackupSchedule),
                 *arguments);
  add("accept-location", "Go on in a backup location that was replaced or emptied on purpose",
      RunAcceptLocation);
}

}  // namespace ringleader::ctl
