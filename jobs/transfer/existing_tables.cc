#include "jobs/transfer/existing_tables.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/routing/reads/paged_scan.h"
#include "common/base/status.h"
#include "jobs/transfer/load_plan.h"
#include "model/item_codec.h"
#include "model/kept_key.h"
#include "model/large_items.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Table;
using coordinator::v1::TableSchema;

// Ringleader's own programs create these for their locks and their unfinished bulk changes.
constexpr std::array kOwnTables = {"ringleader-locks", "ringleader-bulk-changes"};
constexpr uint32_t kInspectedPageItems = 64;

// Returns the number of items, or nothing if one of them is not accepted.
absl::StatusOr<std::optional<uint64_t>> CountIfAll(
    const JobContext& context, const Table& table,
    absl::FunctionRef<bool(const model::Item&)> accepts) {
  uint64_t count = 0;
  for (client::PagedScan scan{.table = table.id(), .page_items = kInspectedPageItems};
       !scan.is_done;) {
    const absl::StatusOr<data::v1::Response> read = context.router.Execute(scan.Next());
    if (!read.ok()) return absl::UnavailableError(read.status().message());
    for (const std::string& encoded : scan.Take(*read)) {
      const absl::StatusOr<model::Item> item = model::DecodeItem(encoded);
      if (!item.ok() || !accepts(*item)) return std::nullopt;
      ++count;
    }
  }
  return count;
}

// client/key_value/locks/lock_records.h defines these items.
bool IsOfLock(const model::Item& item) {
  const model::AttributeValue* const name = item.Find("name");
  return name != nullptr && name->is_string() &&
         (absl::StartsWith(name->string(), "ringleader:") ||
          (item.Find("fence") != nullptr && item.Find("term_ms") != nullptr));
}

// A restore adds global indexes, a stream and expiry when it ends, but it cannot take any away.
bool CanBecome(const TableSchema& schema, const TableSchema& source) {
  const auto is_same = [](const auto& key, const auto& other) {
    return key.name() == other.name() && key.type() == other.type();
  };
  return is_same(schema.partition_key(), source.partition_key()) &&
         is_same(schema.sort_key(), source.sort_key()) && schema.indexes().empty() &&
         std::ranges::all_of(source.indexes(), &coordinator::v1::Index::global) &&
         schema.stream().view() == coordinator::v1::STREAM_VIEW_NONE &&
         schema.archive().view() == coordinator::v1::STREAM_VIEW_NONE &&
         schema.replication().id() == 0 &&
         (schema.expiry_attribute().empty() ||
          schema.expiry_attribute() == source.expiry_attribute());
}

absl::Status ExistsAlready(const Table& table, absl::string_view obstacle) {
  return absl::FailedPreconditionError(
      absl::StrCat("Table ", table.name(), " exists already, and ", obstacle,
                   ". Delete it, or restore single tables by their ARNs"));
}

}  // namespace

std::string RedisTableName(uint32_t database) {
  return absl::StrCat(model::kReservedTablePrefix, "redis:", database);
}

absl::Status CheckEmpty(const JobContext& context, const Table& table) {
  const auto is_kept = [](const model::Item& item) { return model::KeptTermOf(item).has_value(); };
  ASSIGN_OR_RETURN(const std::optional<uint64_t> kept, CountIfAll(context, table, is_kept));
  if (kept.has_value()) return absl::OkStatus();
  if (!model::IsReservedTable(table.name())) return ExistsAlready(table, "has items");
  return absl::FailedPreconditionError(absl::StrCat(
      "Redis database ", table.name().substr(table.name().rfind(':') + 1),
      " is not empty. Run FLUSHDB there, and wait until its large values have been removed"));
}

absl::StatusOr<bool> HoldsOnlyLiveState(const JobContext& context, const Table& table) {
  if (std::ranges::count(kOwnTables, table.name()) > 0) return true;
  // Gateways fill the tables of scripts and messages by themselves. An empty one is restored.
  if (model::IsReservedTable(table.name())) {
    if (IsRedisDatabase(table.name())) return false;
    const absl::Status empty = CheckEmpty(context, table);
    if (absl::IsUnavailable(empty)) return empty;
    return !empty.ok();
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> locks, CountIfAll(context, table, IsOfLock));
  return locks.value_or(0) > 0;
}

absl::Status CheckFillable(const JobContext& context, const Table& table,
                           const TableSchema& source) {
  if (!table.restore().empty())
    return absl::FailedPreconditionError(
        absl::StrCat("Table ", table.name(), " is being restored"));
  if (!model::IsReservedTable(table.name()) && !CanBecome(table.schema(), source))
    return ExistsAlready(table, "has other keys, indexes, streams or expiry than a new one");
  return CheckEmpty(context, table);
}

absl::StatusOr<JobStoreChange> StartOfFill(const JobContext& context, v1::Job job,
                                           const TableSchema& source) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.table = job.info().table()}));
  if (view.tables.empty()) return StartOfLoad(std::move(job));
  const Table& table = view.tables[0];
  RETURN_IF_ERROR(CheckFillable(context, table, source));
  JobStoreChange change;
  coordinator::v1::UpdateTableRequest& update = *change.other.mutable_update_table();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_fence_restore(true);
  update.set_begin_restore(job.load().create().restore());
  job.set_table_id(table.id());
  v1::Load& load = *job.mutable_load();
  load.set_may_have_items(true);
  // The settings hold the resource policy. The table serves nothing until it has them.
  if (!model::IsReservedTable(table.name()) && !load.finish().has_settings())
    load.mutable_finish()->set_settings(load.create().settings());
  change.jobs.push_back({std::move(job)});
  return change;
}

}  // namespace ringleader::backup
