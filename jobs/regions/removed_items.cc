#include "jobs/regions/removed_items.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::regions {
namespace {

// A table's name is that of its source, this mark, and the last digits of the repair's id.
constexpr absl::string_view kRemovedMark = "-removed-by-repair-";
constexpr size_t kRepairDigits = 8;
constexpr size_t kSourceNameBytesMax = 255 - kRemovedMark.size() - kRepairDigits;
constexpr uint32_t kKeepTimeoutMs = 3000;

std::string RemovedItemsName(const v1::Table& table) {
  return absl::StrCat(table.name().substr(0, kSourceNameBytesMax), kRemovedMark,
                      absl::Hex(ReplicationOf(table).repair() & UINT32_MAX, absl::kZeroPad8));
}

}  // namespace

v1::CreateTableRequest TableOfRemovedItems(const v1::Table& table) {
  v1::CreateTableRequest create;
  create.set_name(RemovedItemsName(table));
  *create.mutable_schema()->mutable_partition_key() = table.schema().partition_key();
  if (table.schema().has_sort_key())
    *create.mutable_schema()->mutable_sort_key() = table.schema().sort_key();
  dynamodb::v1::TableSettings source;
  dynamodb::v1::TableSettings settings;
  if (!source.ParseFromString(table.settings())) {
    create.set_settings(table.settings());  // their readers then treat both tables alike
    return create;
  }
  for (dynamodb::v1::ResourcePolicy& policy : *source.mutable_policies()) {
    if (policy.stream_id() != 0) continue;
    policy.set_text(absl::StrReplaceAll(policy.text(),
                                        {{":table/" + table.name(), ":table/" + create.name()}}));
    *settings.add_policies() = std::move(policy);
  }
  create.set_settings(settings.SerializeAsString());
  return create;
}

async::Task<absl::Status> KeepRemovedItems(jobs::Runtime& runtime, const v1::Table& table,
                                           const Records& records, const RecordIndexes& indexes) {
  std::vector<data::v1::Request> puts;
  puts.reserve(indexes.size());
  for (const uint32_t index : indexes) {
    data::v1::ChangeRecord record;
    if (std::cmp_greater_equal(index, records.size()) ||
        !record.ParseFromString(records[static_cast<int>(index)]))
      co_return absl::InvalidArgumentError("The answer names a record that was not sent");
    data::v1::Request& put = puts.emplace_back();
    put.set_table_name(RemovedItemsName(table));
    put.set_unmetered(true);
    put.set_timeout_ms(kKeepTimeoutMs);
    put.mutable_put()->set_item(std::move(*record.mutable_new_item()));
  }
  const std::vector<data::v1::Response> responses = co_await runtime.ExecuteAll(std::move(puts));
  if (std::ranges::count(responses, data::v1::ERROR_TABLE_NOT_FOUND, &data::v1::Response::error) >
      0)
    co_return absl::NotFoundError("the repair waits for the table " + RemovedItemsName(table));
  co_return jobs::FirstError(responses);
}

std::string RemovedItemsWarning(const v1::Table& table) {
  const absl::string_view name = table.name();
  const size_t mark = name.rfind(kRemovedMark);
  if (mark == absl::string_view::npos ||
      name.size() - mark != kRemovedMark.size() + kRepairDigits ||
      table.state() == v1::TABLE_STATE_DELETING)
    return "";
  return absl::StrCat("The repair of table ", name.substr(0, mark),
                      " has removed items that the other regions lack. They were probably deleted "
                      "there, but some may have been written here since the reset. The table ",
                      name, " has them: put back those that you need, and then delete it");
}

}  // namespace ringleader::regions
