#include "jobs/transfer/redis_tables.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/routing/reads/paged_scan.h"
#include "common/base/status.h"
#include "jobs/transfer/load_plan.h"
#include "model/large_items.h"

namespace ringleader::backup {

std::string RedisTableName(uint32_t database) {
  return absl::StrCat(model::kReservedTablePrefix, "redis:", database);
}

absl::Status CheckEmpty(const JobContext& context, const coordinator::v1::Table& table) {
  for (client::PagedScan scan{.table = table.id(), .page_items = 1}; !scan.is_done;) {
    const absl::StatusOr<data::v1::Response> read = context.router.Execute(scan.Next());
    if (!read.ok()) return absl::UnavailableError(read.status().message());
    if (!scan.Take(*read).empty()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "Redis database ", table.name().substr(table.name().rfind(':') + 1),
          " is not empty. Run FLUSHDB there, and wait until its large values have been removed"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckFillable(const JobContext& context, const ClusterView& view,
                           const std::string& name) {
  const auto table = std::ranges::find(view.tables, name, &coordinator::v1::Table::name);
  if (table == view.tables.end()) return absl::OkStatus();
  if (!model::IsReservedTable(name)) {
    return absl::FailedPreconditionError(
        absl::StrCat("Table ", name,
                     " exists already. Restore into an empty cluster before any client uses it, or "
                     "restore single tables by their ARNs"));
  }
  if (!table->restore().empty())
    return absl::FailedPreconditionError(absl::StrCat("Table ", name, " is being restored"));
  return CheckEmpty(context, *table);
}

absl::StatusOr<JobStoreChange> StartOfFill(const JobContext& context, v1::Job job) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.table = job.info().table()}));
  if (view.tables.empty()) return StartOfLoad(std::move(job));
  const coordinator::v1::Table& table = view.tables[0];
  RETURN_IF_ERROR(CheckFillable(context, view, table.name()));
  JobStoreChange change;
  coordinator::v1::UpdateTableRequest& update = *change.other.mutable_update_table();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_fence_restore(true);
  update.set_begin_restore(job.load().create().restore());
  job.set_table_id(table.id());
  job.mutable_load()->set_may_have_items(true);
  change.jobs.push_back({std::move(job)});
  return change;
}

}  // namespace ringleader::backup
