#include "ctl/repair/bulk_change.h"

#include <cstdio>
#include <filesystem>
#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/repair/bulk_writer.h"
#include "ctl/repair/plan_reader.h"
#include "ctl/transfer/import_files.h"
#include "ctl/transfer/patience.h"
#include "dynamodb/statement_page.h"
#include "model/item_codec.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

using model::partiql::Plan;
using model::partiql::Statement;

constexpr size_t kShownItemsMax = 5;
constexpr size_t kShownItemBytesMax = 300;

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
                                              const model::TableSchema& schema, bool saves) {
  Plan plan;
  plan.operation = statement.kind == Statement::Kind::kUpdate ? Plan::Operation::kUpdate
                                                              : Plan::Operation::kDelete;
  plan.keys.emplace_back();
  if (saves) plan.returning = model::partiql::Returning::kAllOld;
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

// The errors of files have no ErrorKind.
absl::Status AsStateError(const absl::Status& status) {
  if (KindOf(status) != ErrorKind::kInternal) return status;
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat(status.message(), ". Nothing was changed; --state names the folder ",
                   "for the progress, and --save the file for the old items"));
}

// One run of the command.
class BulkChange {
 public:
  BulkChange(const Context& context, client::Connection& connection, const BulkArguments& arguments,
             const Statement& statement, model::TableSchema schema)
      : context_(context),
        connection_(connection),
        arguments_(arguments),
        statement_(statement),
        schema_(std::move(schema)),
        is_update_(statement.kind == Statement::Kind::kUpdate),
        state_(PosixFileSystem(),
               arguments.state.empty() ? schema_.name + kBulkStateSuffix : arguments.state) {}

  absl::Status Run(const std::string& text) {
    RETURN_IF_ERROR(CheckBulkStatement(statement_, schema_.key));
    RETURN_IF_ERROR(BulkWriteOf(statement_, schema_, /*saves=*/false).status());
    if (arguments_.is_dry_run) return FindMatches();
    BulkProgress wanted;
    wanted.statement = text;
    connection_.RunAndWait([&](client::RequestSender& router) {
      wanted.identity =
          absl::StrCat(router.map().formation(), " ", schema_.id, " ", statement_.checksum);
    });
    std::error_code ignored;
    if (!arguments_.save.empty())
      wanted.save_path = std::filesystem::absolute(arguments_.save, ignored).lexically_normal();
    const absl::StatusOr<bool> resumes = state_.Resume();
    RETURN_IF_ERROR(AsStateError(resumes.status()));
    RETURN_IF_ERROR(*resumes ? Continue(wanted) : Begin(std::move(wanted)));
    return progress_.matched == 0 ? Summarize() : Write();
  }

 private:
  absl::Status Continue(const BulkProgress& wanted) {
    if (progress_.identity != wanted.identity) {
      return MakeError(
          ErrorKind::kConflict,
          absl::StrCat("the folder ", state_.folder(), " belongs to the unfinished change `",
                       progress_.statement,
                       "`, with its parameters, table and cluster. Repeat that ",
                       "command to finish it, delete the folder to abandon it, or name another ",
                       "folder with --state"));
    }
    if (!wanted.save_path.empty() && wanted.save_path != progress_.save_path) {
      return MakeError(
          ErrorKind::kValidation,
          "the unfinished change did not begin with this --save; leave the option out");
    }
    context_.Report("progress",
                    absl::StrCat("continuing from ", state_.folder(), " after ", progress_.ended(),
                                 " of ", progress_.matched, " items"));
    return Confirm(progress_.matched - progress_.ended());
  }

  absl::Status Begin(BulkProgress wanted) {
    progress_ = std::move(wanted);
    if (!progress_.save_path.empty() &&
        PosixFileSystem().Exists(progress_.save_path).value_or(false)) {
      return MakeError(
          ErrorKind::kValidation,
          arguments_.save + " exists, and may hold earlier items; --save needs a new file");
    }
    RETURN_IF_ERROR(FindMatches());
    if (progress_.matched == 0) return absl::OkStatus();
    RETURN_IF_ERROR(Confirm(progress_.matched));
    progress_.session = Random(SystemEntropy()).Next() >> 12 | 1;
    return AsStateError(state_.Create(keys_));
  }

  // It reads whole items until it has enough to show.
  absl::Status FindMatches() {
    Statement select = SelectOfKeys(statement_, schema_.key);
    ASSIGN_OR_RETURN(const Plan of_keys, model::partiql::PlanStatement(select, schema_));
    select.columns.clear();
    ASSIGN_OR_RETURN(const Plan of_items, model::partiql::PlanStatement(select, schema_));
    ProgressBar bar(0, "items read");
    PlanReader reader(connection_, of_keys, schema_.id, kOutageMax);
    std::vector<Item> shown;
    while (!reader.done()) {
      ASSIGN_OR_RETURN(const std::vector<Item> rows,
                       reader.Next(shown.size() < kShownItemsMax ? of_items : of_keys));
      for (const Item& row : rows) {
        if (shown.size() < kShownItemsMax) shown.push_back(row);
        if (arguments_.is_dry_run) continue;
        RETURN_IF_ERROR(keys_.Append(model::EncodeItem(schema_.CopyKey(schema_.KeyOf(row)))));
      }
      if (!reader.done()) bar.Show(reader.scanned(), reader.scanned() << 10);
    }
    bar.End();
    progress_.matched = reader.rows();
    ShowMatches(shown);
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

  // The destructor of Interruption ends the process, so its message is printed here.
  absl::Status Write() {
    ASSIGN_OR_RETURN(data::v1::Request write,
                     BulkWriteOf(statement_, schema_, !progress_.save_path.empty()));
    const Interruption interruption;
    absl::Status status =
        BulkWriter(context_, connection_, state_, std::move(write), arguments_.rate).Run();
    status.Update(state_.Save());
    const bool is_open = progress_.round.find(kWriteOpen) != std::string::npos;
    status.Update(Interruption::Check());
    if (status.ok()) {
      // Whoever has not seen the summary may repeat the command, which must then find the state.
      status = Summarize();
      static_cast<void>(std::fflush(stdout));
      status.Update(state_.Remove());
      return status;
    }
    if (progress_.changed + progress_.unknown == 0 && !is_open) {
      RETURN_IF_ERROR(state_.Remove());
      if (!progress_.save_path.empty())
        PosixFileSystem().RemoveFile(progress_.save_path).IgnoreError();
      return MakeError(KindOf(status), absl::StrCat(status.message(), ". Nothing was changed"));
    }
    const std::string advice = absl::StrCat(
        "The change has stopped after ", progress_.ended(), " of ", progress_.matched,
        " items. Repeat the command",
        is_open ? absl::StrCat(" within ", kOpenWriteLifetime.count(), " minutes") : "",
        " to continue from ", state_.folder());
    if (!Interruption::Check().ok()) context_.Report("interrupted", advice);
    return MakeError(KindOf(status), absl::StrCat(status.message(), ". ", advice));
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
  const Statement& statement_;
  const model::TableSchema schema_;
  const bool is_update_;
  BulkState state_;
  BulkProgress& progress_ = state_.progress();
  records::ScratchFile keys_;  // until the user has agreed, so that a refusal leaves no file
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
                           "The folder from which an interrupted change continues; by default "
                           "TABLE.bulk-state"),
        command.add_option("--rate", arguments.rate, "Change at most this many items per second")
            ->check(CLI::Range(1, 10'000'000))}) {
    if (needed != nullptr) option->needs(needed);
  }
}

absl::Status RunBulkChange(const Context& context, client::Connection& connection,
                           const BulkArguments& arguments, const Statement& statement,
                           const std::string& text) {
  ASSIGN_OR_RETURN(const coordinator::v1::Table table, FindTable(connection, statement.table));
  return BulkChange(context, connection, arguments, statement, client::SchemaOf(table)).Run(text);
}

}  // namespace ringleader::ctl
