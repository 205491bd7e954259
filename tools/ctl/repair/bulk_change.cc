#include "ctl/repair/bulk_change.h"

#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/repair/bulk_writer.h"
#include "ctl/repair/matches.h"
#include "ctl/repair/statement_text.h"
#include "ctl/transfer/import_files.h"
#include "dynamodb/statement_page.h"
#include "model/item_codec.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

using model::partiql::Plan;
using model::partiql::Statement;

constexpr size_t kShownItemBytesMax = 300;
constexpr size_t kRecordedStatementBytesMax = 2000;
constexpr size_t kChangeIdDigits = 12;

absl::Status CheckBulkStatement(const Statement& statement, const KeySchema& key) {
  const auto refuse = [](absl::string_view cause) {
    return MakeError(ErrorKind::kValidation, cause);
  };
  if (statement.kind != Statement::Kind::kUpdate && statement.kind != Statement::Kind::kDelete)
    return refuse("--many takes an UPDATE or a DELETE");
  if (statement.returning != model::partiql::Returning::kNone)
    return refuse("--many takes no RETURNING; --save keeps the old items");
  std::vector<model::Path> targets = statement.removals;
  for (const auto& assignment : statement.assignments) targets.push_back(assignment.path);
  for (const model::Path& target : targets) {
    if (!key.Contains(target.front().name)) continue;
    return refuse(absl::StrCat("the attribute ", target.front().name,
                               " is part of the key, which no UPDATE can change; `ringctl copy "
                               "--key` makes a table with another key"));
  }
  return absl::OkStatus();
}

// Returns the write without its key. An item that was deleted meanwhile must not come back.
absl::StatusOr<data::v1::Request> BulkWriteOf(const Statement& statement,
                                              const model::TableSchema& schema) {
  Plan plan;
  plan.operation = statement.kind == Statement::Kind::kUpdate ? Plan::Operation::kUpdate
                                                              : Plan::Operation::kDelete;
  plan.keys.emplace_back();
  model::partiql::ExpressionWriter writer(plan.expressions);
  ASSIGN_OR_RETURN(const std::string where,
                   writer.Condition(model::partiql::ConjunctionOf(statement)));
  plan.expressions.condition =
      absl::StrCat("attribute_exists(", writer.Name(schema.key.partition.name), ")",
                   where.empty() ? "" : " AND ", where);
  ASSIGN_OR_RETURN(plan.expressions.update, writer.Update(statement));
  RETURN_IF_ERROR(plan.expressions.Validate());
  data::v1::Request write = dynamodb::RequestOfPlan(plan, 0);
  write.set_table_id(schema.id);
  return write;
}

std::string DigestText(const std::string& text) {
  return absl::BytesToHexString(crypto::Sha256(text));
}

// A retry may have other parameters, such as the time of day. Updates that must not run twice
// therefore share a record if they write the same attributes.
std::string ChangeIdOf(const Statement& statement, bool keeps_list) {
  std::set<std::string> written;
  for (const auto& assignment : statement.assignments) written.insert(assignment.path.front().name);
  for (const model::Path& path : statement.removals) written.insert(path.front().name);
  return DigestText(keeps_list ? absl::StrJoin(written, ",") : StatementText(statement))
      .substr(0, kChangeIdDigits);
}

BulkProgress NewProgress(client::Connection& connection, const BulkArguments& arguments,
                         const BulkCondition& condition, const model::TableSchema& schema) {
  BulkProgress progress;
  const std::string text = StatementText(condition.statement());
  progress.table = schema.name;
  progress.change = ChangeIdOf(condition.statement(), !condition.EndsItsMatch());
  progress.statement = model::Readable(text.substr(0, kRecordedStatementBytesMax));
  connection.RunAndWait([&](client::RequestSender& router) {
    progress.identity =
        absl::StrCat(router.map().formation(), " ", schema.id, " ", DigestText(text));
  });
  std::error_code ignored;
  if (!arguments.save.empty()) {
    progress.save_path = model::Readable(
        std::filesystem::absolute(arguments.save, ignored).lexically_normal().string());
  }
  progress.began_s = static_cast<uint64_t>(ClusterMicros(connection) / 1'000'000);
  progress.session = Random(SystemEntropy()).Next() >> 12 | 1;
  return progress;
}

// One run of the command.
class BulkChange {
 public:
  BulkChange(const Context& context, client::Connection& connection, const BulkArguments& arguments,
             const BulkCondition& condition, const coordinator::v1::Table& table)
      : context_(context),
        connection_(connection),
        arguments_(arguments),
        condition_(condition),
        schema_(client::SchemaOf(table)),
        is_update_(condition.statement().kind == Statement::Kind::kUpdate),
        must_leave_items_(!is_update_ && table.deletion_protection()),
        journal_(context, connection, NewProgress(connection, arguments, condition, schema_),
                 /*keeps_list=*/!condition.EndsItsMatch()) {}

  absl::Status Run() {
    const Statement& statement = condition_.statement();
    RETURN_IF_ERROR(CheckBulkStatement(statement, schema_.key));
    RETURN_IF_ERROR(BulkWriteOf(statement, schema_).status());
    if (must_leave_items_ && !statement.where.has_value())
      return ProtectedFromEmptying(schema_.name);
    if (arguments_.is_dry_run) return ListKeys();
    RETURN_IF_ERROR(CheckNoStateFolder());
    RETURN_IF_ERROR(journal_.Open());
    const bool saves = !arguments_.save.empty();
    if (saves && !journal_.continues_file()) RETURN_IF_ERROR(SaveFile::CheckIsNew(arguments_.save));
    if (!journal_.resumes()) RETURN_IF_ERROR(ListKeys());
    if (progress_.matched == 0) return End();
    RETURN_IF_ERROR(Confirm(progress_.matched - progress_.ended()));
    if (saves) {
      auto opened = SaveFile::Open(arguments_.save, journal_.continues_file());
      if (!opened.ok()) return Adding(opened.status(), "Nothing was changed");
      save_file_ = *std::move(opened);
    }
    return Write();
  }

 private:
  static absl::Status Adding(const absl::Status& status, absl::string_view sentence) {
    return MakeError(KindOf(status), absl::StrCat(status.message(), ". ", sentence));
  }

  // The cluster does not know of a change that ringctl 0.13 has left unfinished.
  absl::Status CheckNoStateFolder() const {
    const std::string folder =
        arguments_.state.empty() ? schema_.name + kBulkStateSuffix : arguments_.state;
    if (!PosixFileSystem().Exists(JoinPath(folder, "progress")).value_or(false))
      return absl::OkStatus();
    return MakeError(ErrorKind::kConflict,
                     absl::StrCat("the folder ", folder, " has an unfinished change of ringctl ",
                                  "0.13; finish it with that release, or delete the folder"));
  }

  absl::Status ListKeys() {
    ASSIGN_OR_RETURN(const Matches matches, FindMatches(connection_, condition_, schema_,
                                                        arguments_.is_dry_run ? nullptr : &keys_));
    if (must_leave_items_ && matches.count > 0) {
      ASSIGN_OR_RETURN(const bool empties, AreAllItems(connection_, matches, schema_));
      if (empties) return ProtectedFromEmptying(schema_.name);
    }
    progress_.matched = matches.count;
    ShowMatches(matches.examples);
    return absl::OkStatus();
  }

  void ShowMatches(const std::vector<Item>& shown) const {
    if (context_.is_json() && arguments_.is_dry_run) {
      auto json = model::JsonWriter::Spaced();
      json.Integer("matched", static_cast<int64_t>(progress_.matched)).Array("examples");
      for (const Item& item : shown) json.Raw(ItemText(item, false));
      return Print(json.Line());
    }
    if (context_.is_json() && arguments_.is_confirmed) return;
    std::string text = absl::StrCat(progress_.matched, " items match",
                                    shown.size() < progress_.matched ? ", such as:\n"
                                    : shown.empty()                  ? "\n"
                                                                     : ":\n");
    for (const Item& item : shown) {
      const std::string json = ItemText(WithTextValue(schema_, item), false);
      absl::StrAppend(&text, "  ", model::Readable(json.substr(0, kShownItemBytesMax)),
                      json.size() > kShownItemBytesMax ? "...\n" : "\n");
    }
    (arguments_.is_dry_run ? std::cout : std::cerr) << text;
  }

  absl::Status Confirm(uint64_t items) const {
    if (arguments_.is_confirmed) return absl::OkStatus();
    std::cerr << (is_update_ ? "Update " : "Delete ") << items << " items of " << schema_.name
              << "? [y/N] " << std::flush;
    std::string answer;
    if (!std::getline(std::cin, answer)) std::cerr << "\n";
    answer = absl::AsciiStrToLower(absl::StripAsciiWhitespace(answer));
    if (answer == "y" || answer == "yes") return absl::OkStatus();
    return MakeError(ErrorKind::kValidation,
                     "nothing was changed, because the answer was not yes; --yes does not ask");
  }

  // The tests of the types can make the leader's condition too long. The writer then judges the
  // items, as it does when it reads them to save them.
  absl::StatusOr<BulkWrite> PlanWrite() const {
    BulkWrite write{.request = {}, .save_file = save_file_.get(), .rate = arguments_.rate};
    Statement statement = condition_.Certain();
    if (save_file_ != nullptr || !BulkWriteOf(statement, schema_).ok()) {
      write.condition = &condition_;
      statement.where.reset();
    }
    ASSIGN_OR_RETURN(write.request, BulkWriteOf(statement, schema_));
    return write;
  }

  // The destructor of Interruption ends the process, so its message is printed here.
  absl::Status Write() {
    ASSIGN_OR_RETURN(BulkWrite write, PlanWrite());
    const Interruption interruption;
    absl::Status status = journal_.Begin(keys_);
    if (status.ok())
      status = BulkWriter(context_, connection_, journal_, std::move(write)).Run(keys_);
    status.Update(Interruption::Check());
    const bool is_open = progress_.round.find(kWriteOpen) != std::string::npos;
    const bool has_changed = progress_.changed + progress_.unknown > 0 || is_open;
    const absl::Status recorded = journal_.Stop(/*is_void=*/!status.ok() && !has_changed);
    CloseSaveFile(/*keeps_empty=*/status.ok());
    status.Update(recorded);
    if (status.ok()) return End();
    if (!has_changed) return Adding(status, "Nothing was changed");
    std::string advice = absl::StrCat("The change has stopped after ", progress_.ended(), " of ",
                                      progress_.matched, " items");
    if (KindOf(status) != ErrorKind::kConflict && KindOf(recorded) != ErrorKind::kConflict) {
      const bool is_urgent = journal_.keeps_list() && (is_open || !recorded.ok());
      absl::StrAppend(
          &advice, ". Repeat the command",
          is_urgent ? absl::StrCat(" within ", kOpenWriteLifetime.count(), " minutes") : "",
          " to continue");
    }
    if (!Interruption::Check().ok()) context_.Report("interrupted", advice);
    return Adding(status, advice);
  }

  void CloseSaveFile(bool keeps_empty) {
    if (save_file_ == nullptr) return;
    if (keeps_empty) save_file_->Keep();
    if (const absl::Status tidied = save_file_->Finish(); !tidied.ok()) {
      context_.Warn(absl::StrCat(arguments_.save,
                                 " also has some items that were not changed: ", tidied.message()));
    }
    save_file_.reset();
  }

  // Whoever has not seen the summary may repeat the command, which must then find the record.
  absl::Status End() {
    absl::Status status = Summarize();
    static_cast<void>(std::fflush(stdout));
    status.Update(journal_.End());
    return status;
  }

  absl::Status Summarize() const {
    std::string summary =
        absl::StrCat(progress_.changed, " items ", is_update_ ? "updated" : "deleted");
    if (progress_.skipped > 0)
      absl::StrAppend(&summary, ", ", progress_.skipped, " no longer matched");
    if (progress_.failed > 0) absl::StrAppend(&summary, ", ", progress_.failed, " refused");
    if (progress_.unknown > 0)
      absl::StrAppend(&summary, ", ", progress_.unknown, " with an unknown outcome");
    if (progress_.failed + progress_.unknown > 0) {
      return MakeError(
          progress_.unknown > 0 ? ErrorKind::kUnknownOutcome : ErrorKind::kValidation,
          summary + ". The change has ended; repeating the command would begin a new one");
    }
    auto json = model::JsonWriter::Spaced();
    json.Integer("matched", static_cast<int64_t>(progress_.matched))
        .Integer("changed", static_cast<int64_t>(progress_.changed))
        .Integer("skipped", static_cast<int64_t>(progress_.skipped));
    Print(context_.is_json() ? json.Line() : summary + "\n");
    return absl::OkStatus();
  }

  const Context& context_;
  client::Connection& connection_;
  const BulkArguments& arguments_;
  const BulkCondition& condition_;
  const model::TableSchema schema_;
  const bool is_update_;
  const bool must_leave_items_;
  BulkJournal journal_;
  BulkProgress& progress_ = journal_.progress();
  std::unique_ptr<SaveFile> save_file_;
  records::ScratchFile keys_;
};

}  // namespace

void AddBulkOptions(CLI::App& command, BulkArguments& arguments, CLI::Option* needed) {
  for (CLI::Option* option :
       {command.add_flag("--dry-run", arguments.is_dry_run,
                         "Show the number of matching items and some of them, and change nothing"),
        command.add_flag("--yes", arguments.is_confirmed, "Do not ask before the change"),
        command.add_option("--save", arguments.save,
                           "Save the old items in this new file, which `ringctl import` loads"),
        command.add_option("--state", arguments.state,
                           "Refuse to run if ringctl 0.13 has left a change unfinished in this "
                           "folder; by default TABLE.bulk-state"),
        command.add_option("--rate", arguments.rate, "Change at most this many items per second")
            ->check(CLI::Range(1, 10'000'000))}) {
    if (needed != nullptr) option->needs(needed);
  }
}

absl::Status RunBulkChange(const Context& context, client::Connection& connection,
                           const BulkArguments& arguments, const Statement& statement) {
  ASSIGN_OR_RETURN(const coordinator::v1::Table table, FindTable(connection, statement.table));
  ASSIGN_OR_RETURN(const BulkCondition condition, BulkCondition::Of(statement));
  return BulkChange(context, connection, arguments, condition, table).Run();
}

}  // namespace ringleader::ctl
