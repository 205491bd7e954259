// ringctl copy: copies tables from a DynamoDB endpoint into the cluster, or within the cluster.
#include <algorithm>
#include <deque>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/copy/local_copy.h"
#include "ctl/copy/table_copy.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "ctl/frame/progress_bar.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kIdleRoundPause = std::chrono::milliseconds(100);
constexpr Duration kFollowTurn = std::chrono::seconds(5);
constexpr Duration kReportLagEvery = std::chrono::seconds(2);
constexpr int kFruitlessSearchesMax = 2;

// CopyRun is one run of the command. It loads one table at a time, and follows all that it has
// begun.
class CopyRun {
 public:
  CopyRun(const Context& context, const CopyArguments& arguments, SourceEndpoint& source)
      : context_(context), arguments_(arguments), source_(source), workers_(arguments.segments) {}

  absl::Status Add(const std::string& table) {
    const auto report = [this, table](absl::string_view kind, absl::string_view message) {
      context_.Report(kind, Labeled(table, message));
    };
    TableCopy& copy = tables_.emplace_back(arguments_, source_, table, workers_, report);
    return Named(copy, copy.CheckSource());
  }

  absl::Status Run(client::Connection& connection) {
    for (const TableCopy& table : tables_)
      RETURN_IF_ERROR(Named(table, table.CheckIsNotSource(connection)));
    if (const absl::Status copied = Copy(connection); !copied.ok()) {
      for (TableCopy& table : tables_) table.Suspend();
      if (begun_ == 0 || arguments_.only_verifies()) return copied;
      return MakeError(
          KindOf(copied),
          absl::StrCat(copied.message(), ". The copy is incomplete after ", Written(), " items"));
    }
    absl::Status worst;
    for (TableCopy& table : tables_) {
      if (!arguments_.verifies) break;
      const absl::StatusOr<std::string> summary = compared_.contains(table.name())
                                                      ? compared_.at(table.name())
                                                      : table.Compare(/*lists_differences=*/true);
      if (summary.ok()) Print(Labeled(table.name(), *summary) + "\n");
      if (!summary.ok() && !worst.ok())
        context_.Report("difference", Named(table, summary.status()).message());
      worst.Update(Named(table, summary.status()));
    }
    return worst;
  }

 private:
  std::string Labeled(const std::string& table, absl::string_view text) const {
    return absl::StrCat(arguments_.copies_all ? table + ": " : "", text);
  }

  absl::Status Named(const TableCopy& table, const absl::Status& status) const {
    if (status.ok() || !arguments_.copies_all) return status;
    return MakeError(KindOf(status), Labeled(table.name(), status.message()));
  }

  uint64_t Written() const {
    uint64_t written = 0;
    for (const TableCopy& table : tables_) written += table.written();
    return written;
  }

  absl::Status Copy(client::Connection& connection) {
    ProgressBar bar;
    for (TableCopy& table : tables_) {
      RETURN_IF_ERROR(Named(table, table.Begin(connection)));
      ++begun_;
      while (!arguments_.only_verifies() && !table.is_loaded()) {
        RETURN_IF_ERROR(Named(table, table.Load()));
        bar.Show(Written(), Written() << 10);
        if (arguments_.follows) RETURN_IF_ERROR(FollowForTurn());
      }
    }
    bar.End();
    if (arguments_.only_verifies()) return absl::OkStatus();
    if (arguments_.follows) RETURN_IF_ERROR(FollowUntilIdle());
    for (TableCopy& table : tables_) {
      const absl::StatusOr<std::string> summary = table.Finish();
      RETURN_IF_ERROR(Named(table, summary.status()));
      Print(Labeled(table.name(), *summary) + "\n");
    }
    return absl::OkStatus();
  }

  // Returns the sum of one round of each table.
  absl::StatusOr<StreamFollower::Round> FollowOnce(bool confirms) {
    StreamFollower::Round all{.anchored_through = source_.Now()};
    unanchored_.clear();
    for (size_t i = 0; i < begun_; ++i) {
      const absl::StatusOr<StreamFollower::Round> round = tables_[i].Follow(confirms);
      RETURN_IF_ERROR(Named(tables_[i], round.status()));
      if (round->records > 0) compared_.erase(tables_[i].name());
      if (round->unanchored > 0) unanchored_.push_back(&tables_[i]);
      all.records += round->records;
      all.has_more |= round->has_more;
      all.unanchored += round->unanchored;
      all.anchored_through = std::min(all.anchored_through, round->anchored_through);
    }
    records_ += all.records;
    return all;
  }

  absl::Status FollowForTurn() {
    for (const Instant began = SystemClock().Now();;) {
      ASSIGN_OR_RETURN(const StreamFollower::Round round, FollowOnce(/*confirms=*/false));
      if (!round.has_more || WaiterElapsed(began, SystemClock().Now()) >= kFollowTurn)
        return absl::OkStatus();
    }
  }

  // A copy from an export scans the source only if the user has asked for that.
  bool MayCompare() const { return arguments_.exported.location.empty() || arguments_.verifies; }

  void ReportLag(const StreamFollower::Round& round) {
    if (reported_.has_value() && WaiterElapsed(*reported_, SystemClock().Now()) < kReportLagEvery)
      return;
    reported_ = SystemClock().Now();
    int64_t lag = 0;
    for (const TableCopy& table : tables_)
      lag = std::max(lag, static_cast<int64_t>(source_.Now()) - table.complete_at());
    const std::string doubt = absl::StrCat(" at most; the end of ", round.unanchored,
                                           " shards is unknown until they get a write or close",
                                           MayCompare() ? "" : ", or --verify compares the tables");
    context_.Report("progress",
                    absl::StrCat("following the stream: ", records_, " changes applied, ", lag,
                                 " s behind", round.unanchored > 0 ? doubt : ""));
  }

  // Where the stream cannot show that nothing is missing, equal tables do.
  absl::StatusOr<bool> CompareUnanchored() {
    for (TableCopy* table : unanchored_) {
      if (compared_.contains(table->name())) continue;
      context_.Report(
          "progress",
          Labeled(table->name(), "comparing the tables, because the stream does not show its end"));
      const bool is_last = table->fruitless_searches() == kFruitlessSearchesMax;
      const absl::StatusOr<std::string> summary = table->Compare(is_last);
      if (!summary.ok() && (is_last || KindOf(summary.status()) != ErrorKind::kValidation))
        return Named(*table, summary.status());
      if (!summary.ok()) {
        table->SearchFurther();
        return false;
      }
      compared_[table->name()] = *summary;
    }
    return true;
  }

  // The last step is a confirming round, so that it also sees the writes during a comparison.
  absl::Status FollowUntilIdle() {
    double changed_at = source_.Now();
    for (bool confirms = false;;) {
      ASSIGN_OR_RETURN(const StreamFollower::Round round, FollowOnce(confirms));
      ReportLag(round);
      if (round.records > 0) changed_at = source_.Now();
      const bool is_idle = arguments_.idle_seconds > 0 && !round.has_more &&
                           round.anchored_through >= changed_at + arguments_.idle_seconds;
      const bool is_shown = std::ranges::all_of(unanchored_, [this](const TableCopy* table) {
        return compared_.contains(table->name());
      });
      if (is_idle && is_shown && confirms) return absl::OkStatus();
      if (is_idle && confirms && MayCompare()) {
        ASSIGN_OR_RETURN(confirms, CompareUnanchored());
      } else {
        confirms = is_idle && (is_shown || MayCompare());
      }
      if (!round.has_more && !confirms) BlockFor(kIdleRoundPause);
    }
  }

  const Context& context_;
  const CopyArguments& arguments_;
  SourceEndpoint& source_;
  CopyWorkers workers_;
  std::deque<TableCopy> tables_;
  size_t begun_ = 0;
  uint64_t records_ = 0;
  std::optional<Instant> reported_;
  std::vector<TableCopy*> unanchored_;  // in the last round
  // The summaries of the tables that were found equal and have not changed since.
  std::map<std::string, std::string> compared_;
};

absl::Status RunCopy(const Context& context, const CopyArguments& arguments) {
  if (arguments.verifies && arguments.follows && arguments.idle_seconds == 0) {
    return MakeError(ErrorKind::kValidation,
                     "--verify runs when --follow has ended, so it needs --until-idle too");
  }
  ASSIGN_OR_RETURN(const auto source, SourceEndpoint::Open(arguments.from));
  std::vector<std::string> tables = {arguments.source};
  if (arguments.copies_all) {
    ASSIGN_OR_RETURN(tables, source->ListTables());
    if (tables.empty())
      return MakeError(ErrorKind::kNotFound, "the source has no tables; check its region and keys");
  }
  CopyRun run(context, arguments, *source);
  for (const std::string& table : tables) RETURN_IF_ERROR(run.Add(table));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  return run.Run(*connection);
}

void DefineCopySource(CLI::App& command, CopyArguments& arguments) {
  CLI::Option* all =
      command.add_flag("--all", arguments.copies_all, "Copy every table of the endpoint")
          ->excludes("source");
  command.add_option("--from", arguments.from.endpoint,
                     "The endpoint's URL. Its keys and region are read from SOURCE_AWS_* or else "
                     "AWS_*. Without it, the source is a table of this cluster");
  command.add_flag("--aws-instance-role", arguments.from.aws.uses_instance_role,
                   "Use the EC2 instance's role if no other keys are configured");
  CLI::Option* exported =
      command
          .add_option("--export", arguments.exported.location,
                      "Read the items from an export at s3://BUCKET/PREFIX or in a folder, "
                      "instead of a scan")
          ->excludes(all);
  command
      .add_option("--s3-from", arguments.exported.s3_endpoint,
                  "The URL of the export's S3 server; by default derived from --from")
      ->needs(exported);
  command
      .add_option("--bucket-owner", arguments.exported.protection.owner,
                  "The account that must own the export's bucket")
      ->needs(exported);
}

// It must follow the options of a copy from an endpoint.
void DefineLocalCopy(CLI::App& command, CopyArguments& arguments) {
  for (const char* const name : {"--all", "--aws-instance-role", "--export", "--segments",
                                 "--read-rate", "--follow", "--state", "--verify"})
    command.get_option(name)->needs("--from");
  command
      .add_option("--key", arguments.key,
                  "Within the cluster: the new table's partition key as name:type")
      ->excludes("--from");
  command.add_option("--sort", arguments.sort, "Its sort key as name:type")->needs("--key");
  command
      .add_flag("--no-items", arguments.omits_items,
                "Within the cluster: create the table with the source's settings, but empty")
      ->excludes("--from");
}

}  // namespace

void AddCopyCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("copy",
                                         "Copy a table with its indexes and settings within this "
                                         "cluster, or into it from a DynamoDB endpoint");
  auto arguments = std::make_shared<CopyArguments>();
  command->add_option("source", arguments->source, "The source table's name");
  command->add_option("target", arguments->target,
                      "The new table's name; with --from by default the same");
  DefineCopySource(*command, *arguments);
  command
      ->add_option("--parallel", arguments->parallel,
                   "The most concurrent writes; fewer while they are slow")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  command->add_option("--segments", arguments->segments, "The number of concurrent reads")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  command
      ->add_option("--read-rate", arguments->from.read_rate,
                   "Limit reads of the source to this many read capacity units per second")
      ->check(CLI::Range(1, 10'000'000));
  CLI::Option* follow = command->add_flag("--follow", arguments->follows,
                                          "Also apply the source's stream until interrupted");
  command
      ->add_option("--until-idle", arguments->idle_seconds,
                   "End --follow when the stream has had no change for this many seconds")
      ->check(CLI::Range(1, 86400))
      ->needs(follow);
  command
      ->add_option("--streams-from", arguments->from.streams_endpoint,
                   "The URL of the stream's endpoint; by default derived from --from")
      ->needs(follow);
  command->add_option("--state", arguments->state,
                      "The file from which an interrupted copy resumes; with --follow by default "
                      "TARGET.copy-state. With --all, the folder of these files");
  command->add_flag("--verify", arguments->verifies,
                    "Compare the items of both tables. Without --follow, nothing is copied");
  command->add_flag("--drop-denials", arguments->drops_denials,
                    "Copy even if callers whom the source's policy or tags deny can use the copy");
  DefineLocalCopy(*command, *arguments);
  command->callback([&context, arguments, command] {
    if (arguments->source.empty() && !arguments->copies_all)
      throw CLI::RequiredError("source or --all");
    const bool is_local = command->count("--from") == 0;
    if (is_local && arguments->target.empty()) throw CLI::RequiredError("target or --from");
    context.run = [&context, arguments, is_local] {
      return (is_local ? CopyWithinCluster : RunCopy)(context, *arguments);
    };
  });
}

}  // namespace ringleader::ctl
