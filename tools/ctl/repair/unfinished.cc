#include "ctl/repair/unfinished.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/frame/output.h"
#include "ctl/repair/bulk_record.h"

namespace ringleader::ctl {
namespace {

absl::Status ListBulkChanges(const Context& context) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const std::vector<BulkProgress> changes, BulkRecord::List(*connection));
  const auto time = [](uint64_t seconds) {
    return MillisecondTimeText(static_cast<int64_t>(seconds) * 1'000'000);
  };
  Table rows({"table", "change", "done", "matched", "began", "updated", "save", "statement"});
  for (const BulkProgress& each : changes) {
    rows.Add({each.table, each.change, absl::StrCat(each.ended()), absl::StrCat(each.matched),
              time(each.began_s), time(each.updated_s), each.save_path, each.statement});
  }
  if (!context.is_json()) rows.DropIfEmpty("save");
  Print(context.is_json() ? rows.Json() : rows.Text());
  return absl::OkStatus();
}

// It only deletes, so it works on full disks. A damaged record can be abandoned too.
absl::Status AbandonBulkChange(const Context& context, const std::string& table,
                               const std::string& change) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  BulkRecord record(*connection, table, change);
  const absl::StatusOr<std::optional<BulkProgress>> read = record.Read();
  if (KindOf(read.status()) != ErrorKind::kValidation) RETURN_IF_ERROR(read.status());
  if (read.ok() && !read->has_value()) {
    return MakeError(ErrorKind::kNotFound,
                     absl::StrCat("table ", table, " has no unfinished change ", change,
                                  "; `ringctl bulk list` shows them"));
  }
  RETURN_IF_ERROR(record.RemoveKeys());
  return record.Remove(/*is_forced=*/true);
}

}  // namespace

void AddBulkCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("bulk", "List and abandon unfinished changes of many items");
  group->require_subcommand(1);
  group->add_subcommand("list", "List the unfinished runs of `sql --many` and `empty`")
      ->callback([&context] { context.run = [&context] { return ListBulkChanges(context); }; });
  CLI::App* abandon = group->add_subcommand(
      "abandon",
      "Forget an unfinished change, and stop its command. The changed items stay as they are, and "
      "a repetition begins with all items again");
  const auto names = std::make_shared<std::pair<std::string, std::string>>();
  abandon->add_option("table", names->first, "The table's name")->required();
  abandon->add_option("change", names->second, "The change's id, from `bulk list`")->required();
  abandon->callback([&context, names] {
    context.run = [&context, names] {
      return AbandonBulkChange(context, names->first, names->second);
    };
  });
}

}  // namespace ringleader::ctl
