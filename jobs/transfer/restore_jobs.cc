#include "jobs/transfer/restore_jobs.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::backup {
namespace {

constexpr size_t kRememberedFailuresMax = 100;

// Expiry, streams, tags and deletion protection are not restored, as in DynamoDB.
absl::StatusOr<coordinator::v1::CreateTableRequest> TargetOf(
    const coordinator::v1::BackupRequest& request, const coordinator::v1::Backup& backup) {
  const coordinator::v1::TableSchema& source = backup.table().schema();
  v1::RestoreJob spec;
  spec.set_backup(backup.id());
  spec.set_time_us(request.time_us() != 0 ? request.time_us() : backup.latest_us());
  dynamodb::v1::TableSettings settings;
  if (!settings.ParseFromString(request.has_settings() ? request.settings()
                                                       : backup.table().settings())) {
    return absl::InvalidArgumentError("the table settings are malformed");
  }
  settings.clear_tags();
  settings.clear_policies();
  settings.mutable_restored()->set_source_table(backup.table().name());
  settings.mutable_restored()->set_backup(request.backup());
  settings.mutable_restored()->set_time_us(spec.time_us());
  coordinator::v1::CreateTableRequest create;
  create.set_name(request.target_table());
  create.set_request_id(request.request_id());
  *create.mutable_schema()->mutable_partition_key() = source.partition_key();
  *create.mutable_schema()->mutable_sort_key() = source.sort_key();
  create.mutable_schema()->set_large_items(source.large_items());
  for (const coordinator::v1::Index& index : source.indexes()) {
    if (index.state() == coordinator::v1::INDEX_STATE_DELETING ||
        absl::c_linear_search(request.omit_indexes(), index.name())) {
      settings.mutable_indexes()->erase(index.name());
    } else {
      *(index.global() ? spec.add_global_indexes() : create.mutable_schema()->add_indexes()) =
          index;
    }
  }
  create.set_settings(settings.SerializeAsString());
  create.set_restore(spec.SerializeAsString());
  return create;
}

}  // namespace

absl::StatusOr<CatalogClient::Table> RestoreJobs::Start(
    const coordinator::v1::BackupRequest& request, const v1::Manifest& manifest) {
  const coordinator::v1::Backup& backup = manifest.backup();
  if (backup.state() != coordinator::v1::Backup::STATE_AVAILABLE) {
    return absl::FailedPreconditionError(absl::StrCat(
        "Backup ", backup.id(), backup.recording() ? " is still being created" : " has failed"));
  }
  if (request.time_us() != 0 &&
      (request.time_us() < backup.time_us() || request.time_us() > backup.latest_us())) {
    return absl::InvalidArgumentError(
        absl::StrCat("Restore time is outside the restorable times of backup ", backup.id(),
                     "; `ringctl backup list` shows them"));
  }
  ASSIGN_OR_RETURN(const coordinator::v1::CreateTableRequest create, TargetOf(request, backup));
  return CreateTarget(create);
}

absl::StatusOr<Transfers::Transfer> RestoreJobs::StartTransfer(Transfers::Transfer transfer,
                                                               const v1::Manifest* source) {
  v1::RestoreJob spec;
  if (source != nullptr) {
    *transfer.mutable_table() = source->backup().table();
    if (transfer.time_us() == 0) transfer.set_time_us(source->backup().latest_us());
    spec.set_backup(source->backup().id());
    spec.set_time_us(transfer.time_us());
  }
  RETURN_IF_ERROR(transfers_.Record(transfer));
  spec.set_transfer(transfer.id());
  const coordinator::v1::TableSchema& schema = transfer.table().schema();
  coordinator::v1::CreateTableRequest create;
  create.set_name(Transfers::TableOf(transfer));
  create.set_request_id(context_.random.Next());
  *create.mutable_schema()->mutable_partition_key() = schema.partition_key();
  *create.mutable_schema()->mutable_sort_key() = schema.sort_key();
  create.mutable_schema()->set_large_items(schema.large_items());
  if (source == nullptr) {
    *spec.mutable_global_indexes() = schema.indexes();
    create.set_settings(transfer.table().settings());
  }
  create.set_restore(spec.SerializeAsString());
  const absl::Status created = CreateTarget(create).status();
  if (absl::IsAlreadyExists(created) || absl::IsInvalidArgument(created))
    context_.files.RemoveTransfer(transfer.id()).IgnoreError();
  RETURN_IF_ERROR(created);
  return transfer;
}

absl::StatusOr<CatalogClient::Table> RestoreJobs::CreateTarget(
    const coordinator::v1::CreateTableRequest& create) {
  // A repeated request may find a table that an earlier leader has written to.
  const absl::Status existed = context_.catalog.Describe(create.name()).status();
  ASSIGN_OR_RETURN(CatalogClient::Table table, context_.catalog.Create(create));
  failures_.erase(table.name());
  if (table.restore().empty()) return table;  // a repeated request
  Job job{.table = table, .starts_again = !absl::IsNotFound(existed)};
  if (job.spec.ParseFromString(table.restore())) jobs_.try_emplace(table.name(), std::move(job));
  return table;
}

absl::StatusOr<coordinator::v1::BackupResponse> RestoreJobs::Describe(const std::string& target) {
  coordinator::v1::BackupResponse response;
  if (const auto job = jobs_.find(target); job != jobs_.end()) {
    *response.mutable_table() = job->second.table;
    response.set_progress(job->second.loader == nullptr ? 0 : job->second.loader->progress());
    return response;
  }
  if (const auto failure = failures_.find(target); failure != failures_.end())
    return absl::DataLossError(failure->second);
  ASSIGN_OR_RETURN(*response.mutable_table(), context_.catalog.Describe(target));
  response.set_progress(response.table().restore().empty() ? 1 : 0);
  return response;
}

bool RestoreJobs::Reads(const std::string& backup) const {
  return std::ranges::any_of(
      jobs_, [&backup](const auto& job) { return job.second.spec.backup() == backup; });
}

void RestoreJobs::AdoptOrphans() {
  context_.router.ReadMap([this](const client::ClusterMap& map) {
    for (const auto& [id, table] : map.tables()) {
      if (table->description.restore().empty() || ended_.contains(id)) continue;
      Job job{.table = table->description, .starts_again = true};
      if (job.spec.ParseFromString(job.table.restore()))
        jobs_.try_emplace(table->description.name(), std::move(job));
    }
    std::erase_if(ended_, [&map](uint64_t id) {
      return id <= map.highest_table() &&
             (map.FindTable(id) == nullptr || map.FindTable(id)->description.restore().empty());
    });
  });
}

// The update raises the table's revision, after which the earlier writer cannot activate it.
absl::Status RestoreJobs::StartAgain(Job& job) {
  job.loader = nullptr;
  if (!job.is_deleted) {
    ASSIGN_OR_RETURN(const CatalogClient::Table fenced, context_.catalog.Update(job.table, {}));
    if (fenced.restore().empty()) return absl::NotFoundError("the restore has ended");
    job.is_deleted = true;
    ended_.insert(job.table.id());
  }
  if (const absl::Status deleted = context_.catalog.Delete(job.table);
      !deleted.ok() && !absl::IsNotFound(deleted))
    return deleted;
  coordinator::v1::CreateTableRequest create;
  create.set_name(job.table.name());
  create.set_request_id(job.table.id());
  *create.mutable_schema() = job.table.schema();
  create.set_settings(job.table.settings());
  create.set_restore(job.table.restore());
  absl::StatusOr<CatalogClient::Table> created = context_.catalog.Create(create);
  if (absl::IsAlreadyExists(created.status())) {
    const absl::StatusOr<CatalogClient::Table> other = context_.catalog.Describe(create.name());
    if (other.ok() && other->id() != job.table.id())
      return absl::NotFoundError("another table has taken the name");
  }
  ASSIGN_OR_RETURN(job.table, std::move(created));
  job.starts_again = job.is_deleted = false;
  return absl::OkStatus();
}

absl::Status RestoreJobs::Activate(Job& job) {
  if (!job.spec.backup().empty() &&
      !job.spec.transfer().empty()) {  // an export needs its table no longer
    RETURN_IF_ERROR(context_.catalog.Delete(job.table));
    job.is_over = true;
    return absl::OkStatus();
  }
  coordinator::v1::UpdateTableRequest update;
  update.set_request_id(~job.table.id());
  update.set_finish_restore(true);
  update.set_expected_revision(job.table.revision());
  *update.mutable_create_indexes() = job.spec.global_indexes();
  const absl::Status activated = context_.catalog.Update(job.table, update).status();
  job.is_over = activated.ok();
  job.starts_again = absl::IsAborted(activated);
  return activated;
}

absl::StatusOr<bool> RestoreJobs::MoveData(Job& job) {
  if (job.spec.backup().empty()) return transfers_.Step(job.spec.transfer(), job.table);
  if (job.loader == nullptr) {
    absl::StatusOr<v1::Manifest> manifest = context_.files.ReadManifest(job.spec.backup());
    if (absl::IsNotFound(manifest.status()))
      return absl::DataLossError(manifest.status().message());
    RETURN_IF_ERROR(manifest.status());
    if (manifest->backup().latest_us() < job.spec.time_us())
      return absl::DataLossError("the backup does not reach the restore time");
    job.loader = std::make_unique<Loader>(context_.router, context_.files, *std::move(manifest),
                                          job.spec.time_us(), job.table.id());
  }
  ASSIGN_OR_RETURN(const bool is_loaded, job.loader->Step());
  if (!is_loaded || job.spec.transfer().empty()) return is_loaded;
  return transfers_.Step(job.spec.transfer(), job.table);
}

absl::Status RestoreJobs::Step(Job& job) {
  if (job.starts_again) return StartAgain(job);
  const absl::StatusOr<bool> is_loaded = MoveData(job);
  if (is_loaded.ok()) return *is_loaded ? Activate(job) : absl::OkStatus();
  job.starts_again = absl::IsUnknown(is_loaded.status());
  if (job.starts_again || absl::IsDataLoss(is_loaded.status())) return is_loaded.status();
  // The partitions may not have the new table yet, or a user may have deleted it.
  ASSIGN_OR_RETURN(const CatalogClient::Table now, context_.catalog.Describe(job.table.name()));
  if (now.id() != job.table.id() || now.restore().empty())
    return absl::NotFoundError("the table was deleted");
  return absl::UnavailableError(is_loaded.status().message());
}

bool RestoreJobs::Advance() {
  AdoptOrphans();
  bool has_more = false;
  for (auto& [target, job] : jobs_) {
    const absl::Status status = Step(job);
    has_more |= status.ok();
    job.is_over |= absl::IsNotFound(status);
    if (absl::IsDataLoss(status) && context_.catalog.Delete(job.table).ok()) {
      if (failures_.size() >= kRememberedFailuresMax) failures_.erase(failures_.begin());
      failures_[target] =
          absl::StrCat("the restore of table ", target, " has failed: ", status.message());
      context_.on_failure(failures_[target]);
      job.is_over = true;
    }
    if (!job.is_over) continue;
    ended_.insert(job.table.id());
    if (!job.spec.transfer().empty()) transfers_.End(job.spec.transfer(), status.message());
  }
  std::erase_if(jobs_, [](const auto& job) { return job.second.is_over; });
  return has_more;
}

}  // namespace ringleader::backup
