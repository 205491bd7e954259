#include "jobs/transfer/load_job.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/history_job.h"
#include "jobs/backup/restore_points.h"
#include "jobs/transfer/existing_tables.h"
#include "jobs/transfer/load_plan.h"
#include "jobs/transfer/table_import.h"
#include "jobs/transfer/transfers.h"

namespace ringleader::backup {
namespace {

constexpr Duration kHistoryPollPause = std::chrono::milliseconds(200);

void AddDeletion(const coordinator::v1::Table& table, JobStoreChange& change) {
  change.other.mutable_delete_table()->set_name(table.name());
  change.other.mutable_delete_table()->set_id(table.id());
}

// Refusals of a request are final for a job, which has no caller to correct it.
absl::Status FinalIfRefused(const absl::Status& status) {
  const bool is_refused = absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status) ||
                          absl::IsNotFound(status);
  return is_refused ? absl::DataLossError(status.message()) : status;
}

absl::StatusOr<std::unique_ptr<ExportFiles>> FilesOfExport(const JobContext& context,
                                                           uint64_t table, const v1::Job& job) {
  const Transfer& transfer = job.transfer();
  if (transfer.from_us() == 0) return FullExportFiles(context.router, table, transfer);
  ASSIGN_OR_RETURN(v1::Manifest manifest, context.backups.ReadStored(job.info().backup()));
  if (manifest.backup().latest_us() < transfer.time_us())
    return absl::DataLossError("the backup does not reach the end of the period");
  return IncrementalExportFiles(context, table, std::move(manifest), transfer);
}

}  // namespace

absl::StatusOr<std::optional<LoadJob::Table>> LoadJob::FindTable() {
  absl::StatusOr<Table> table =
      context_.catalog.Describe(record().load().create().name(), record().table_id());
  if (absl::IsNotFound(table.status())) return std::nullopt;
  RETURN_IF_ERROR(table.status());
  v1::RestoreJob spec;
  if (table->restore().empty() || !spec.ParseFromString(table->restore()) ||
      (record().table_id() == 0 && spec.job() != info().id())) {
    return std::nullopt;
  }
  return *std::move(table);
}

absl::StatusOr<Duration> LoadJob::GoOnWithoutTable() {
  v1::Job next = record();
  next.mutable_info()->set_state(JobInfo::STATE_STOPPING);
  next.mutable_info()->set_error("its table was deleted");
  next.set_canceled(true);
  RETURN_IF_ERROR(Commit(std::move(next)));
  return Duration(0);
}

absl::Status LoadJob::ConfirmEmpty(const Table& table) {
  RETURN_IF_ERROR(context_.catalog.AwaitApplied(table).status());
  RETURN_IF_ERROR(FinalIfRefused(CheckEmpty(context_, table)));
  v1::Job next = record();
  next.mutable_load()->clear_may_have_items();
  return Commit(std::move(next));
}

absl::Status LoadJob::EnableGuardedStream(const Table& table) {
  JobStoreChange change;
  change.other.set_time_ms(info().created_us() / 1000);
  coordinator::v1::UpdateTableRequest& update = *change.other.mutable_update_table();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_fence_restore(true);
  update.set_stream_view(record().load().finish().stream_view());
  v1::Job next = record();
  next.mutable_load()->mutable_finish()->clear_stream_view();
  return FinalIfRefused(Commit(std::move(next), std::move(change)));
}

absl::Status LoadJob::InstallFence(const Table& table) {
  if (!record().load().started()) {
    v1::Job next = record();
    next.set_table_id(table.id());
    next.mutable_load()->set_started(true);
    RETURN_IF_ERROR(Commit(std::move(next)));
    target_ = {table.id(), table.schema_version(), client::SchemaOf(table)};
    return absl::OkStatus();
  }
  // No write has used a fence that some partition still lacks.
  Table fenced = table;
  if (!table.updating()) {
    RARE_BRANCH("jobs: a load raises its fence");
    coordinator::v1::UpdateTableRequest update;
    update.set_fence_restore(true);
    ASSIGN_OR_RETURN(fenced, context_.catalog.Update(table, std::move(update)));
  }
  ASSIGN_OR_RETURN(fenced, context_.catalog.AwaitApplied(std::move(fenced)));
  target_ = {fenced.id(), fenced.schema_version(), client::SchemaOf(fenced)};
  return absl::OkStatus();
}

absl::StatusOr<bool> LoadJob::ResolveLatest() {
  const v1::Load& load = record().load();
  if (const JobPtr history = context_.job_store.FindHistory(load.source_table_id())) {
    const std::string& id = history->job.info().id();
    if (!ticket_.has_value()) {
      ticket_ = context_.monitor.RequestPass(id);
      context_.job_store.Wake();
    }
    if (!context_.monitor.IsServed(id, *ticket_)) return false;
  }
  const absl::StatusOr<RestorePoint> point =
      FindRestorePoint(context_, load.source_table(), load.source_table_id(), 0);
  // A history that has just broken has every write again after its new scan.
  if (absl::IsFailedPrecondition(point.status()) &&
      context_.job_store.FindHistory(load.source_table_id())) {
    ticket_.reset();
    return absl::UnavailableError(point.status().message());
  }
  RETURN_IF_ERROR(FinalIfRefused(point.status()));
  v1::Job next = record();
  next.mutable_info()->set_backup(point->backup.id());
  next.mutable_load()->set_time_us(point->time_us);
  if (next.has_transfer()) next.mutable_transfer()->set_time_us(point->time_us);
  RETURN_IF_ERROR(Commit(std::move(next)));
  return true;
}

absl::Status LoadJob::OpenSource() {
  if (record().has_transfer() && context_.s3 == nullptr) {
    return absl::UnavailableError(
        "the metadata leader has no S3 server. Start every coordinator with --s3-endpoint");
  }
  if (info().kind() == JobInfo::KIND_IMPORT) {
    source_ = std::make_unique<TableImport>(context_.router, *context_.s3, record());
    return absl::OkStatus();
  }
  absl::StatusOr<v1::Manifest> manifest = context_.backups.ReadStored(info().backup());
  RETURN_IF_ERROR(FinalIfRefused(manifest.status()));
  if (manifest->backup().latest_us() < record().load().time_us())
    return absl::DataLossError("the backup does not reach the restore time");
  source_ = std::make_unique<Loader>(context_, *std::move(manifest), record().load());
  return absl::OkStatus();
}

absl::Status LoadJob::Load(const Table& table) {
  if (source_ == nullptr) RETURN_IF_ERROR(OpenSource());
  if (!target_.has_value()) return InstallFence(table);
  const absl::StatusOr<bool> is_loaded = source_->Step(*target_);
  if (absl::IsUnknown(is_loaded.status())) target_.reset();
  if (!is_loaded.ok() && !absl::IsDataLoss(is_loaded.status())) {
    // An outage may outlast this leader, so the progress before it is saved.
    v1::Job next = record();
    source_->Save(next);
    next.mutable_info()->set_progress(source_->progress());
    if (next.SerializeAsString() != record().SerializeAsString())
      RETURN_IF_ERROR(Commit(std::move(next)));
  }
  RETURN_IF_ERROR(is_loaded.status());
  const double progress = source_->progress() * (info().kind() == JobInfo::KIND_EXPORT ? 0.5 : 1);
  context_.monitor.SetProgress(info().id(), progress);
  const Instant now = context_.clock.Now();
  if (!*is_loaded && WaiterElapsed(checkpointed_, now) < context_.limits.checkpoint_period)
    return absl::OkStatus();
  v1::Job next = record();
  source_->Save(next);
  next.mutable_info()->set_progress(progress);
  next.mutable_load()->set_loaded(*is_loaded);
  RETURN_IF_ERROR(Commit(std::move(next)));
  checkpointed_ = now;
  return absl::OkStatus();
}

absl::Status LoadJob::Export(const Table& table) {
  if (context_.s3 == nullptr) return OpenSource();
  if (!export_.has_value()) {
    ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View());
    auto files = FilesOfExport(context_, table.id(), record());
    RETURN_IF_ERROR(FinalIfRefused(files.status()));
    export_.emplace(*std::move(files), *context_.s3, context_.clock, record().transfer(),
                    view.region);
  }
  ASSIGN_OR_RETURN(const bool is_written, export_->Step());
  if (!is_written) return absl::OkStatus();
  v1::Job next = record();
  *next.mutable_transfer() = export_->transfer();
  return Finish(table, std::move(next));
}

absl::Status LoadJob::Finish(const Table& table, v1::Job next) {
  if (next.has_transfer()) {
    Transfer& transfer = *next.mutable_transfer();
    transfer.set_state(transfer.errors() == 0 ? Transfer::STATE_COMPLETED : Transfer::STATE_FAILED);
    transfer.set_end_us(context_.clock.WallMicros());
    RETURN_IF_ERROR(context_.files.WriteTransfer(transfer));
  }
  JobStoreChange change;
  if (info().kind() == JobInfo::KIND_EXPORT) {
    AddDeletion(table, change);
    return Succeed(std::move(next), std::move(change));
  }
  coordinator::v1::UpdateTableRequest& update = *change.other.mutable_update_table();
  update = next.load().finish();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_finish_restore(true);
  if (update.has_stream_view()) change.other.set_time_ms(info().created_us() / 1000);
  if (next.load().has_stream_policy()) {
    ASSIGN_OR_RETURN(*update.mutable_settings(),
                     WithStreamPolicyOf(table.schema().stream().id(), update.settings()));
  }
  if (const uint32_t days = next.load().history_days(); days != 0) {
    change.jobs.push_back(
        {NewHistoryJob(table, days, context_.clock.WallMicros(), crc32c::Value(info().id()))});
  }
  if (next.transfer().errors() == 0)
    return FinalIfRefused(Succeed(std::move(next), std::move(change)));
  // As in DynamoDB, the table keeps the valid records.
  next.mutable_info()->set_state(JobInfo::STATE_FAILED);
  next.mutable_info()->set_error(absl::StrCat(
      next.transfer().errors(), " records were skipped; the first is ", next.transfer().failure()));
  next.mutable_info()->set_ended_us(context_.clock.WallMicros());
  next.clear_load();
  return FinalIfRefused(Commit(std::move(next), std::move(change)));
}

absl::StatusOr<Duration> LoadJob::Step() {
  ASSIGN_OR_RETURN(const std::optional<Table> table, FindTable());
  if (!table.has_value()) return GoOnWithoutTable();
  if (info().kind() != JobInfo::KIND_IMPORT && info().backup().empty()) {
    ASSIGN_OR_RETURN(const bool is_resolved, ResolveLatest());
    return is_resolved ? Duration(0) : kHistoryPollPause;  // the history has its own alarm
  }
  if (record().load().may_have_items()) {
    RETURN_IF_ERROR(ConfirmEmpty(*table));
  } else if (!record().load().loaded()) {
    RETURN_IF_ERROR(Load(*table));
  } else if (record().load().has_stream_policy() && record().load().finish().has_stream_view()) {
    RETURN_IF_ERROR(EnableGuardedStream(*table));
  } else if (info().kind() == JobInfo::KIND_EXPORT) {
    RETURN_IF_ERROR(Export(*table));
  } else {
    RETURN_IF_ERROR(Finish(*table, record()));
  }
  return Duration(0);
}

absl::Status LoadJob::CleanUp(JobStoreChange& last) {
  ASSIGN_OR_RETURN(const std::optional<Table> table, FindTable());
  if (table.has_value() && record().load().may_have_items()) {
    coordinator::v1::UpdateTableRequest& reopen = *last.other.mutable_update_table();
    reopen.set_name(table->name());
    reopen.set_id(table->id());
    reopen.set_finish_restore(true);
  } else if (table.has_value()) {
    if (table->deletion_protection()) {
      coordinator::v1::UpdateTableRequest update;
      update.set_deletion_protection(false);
      RETURN_IF_ERROR(context_.catalog.Update(*table, std::move(update)).status());
    }
    AddDeletion(*table, last);
  }
  if (!record().has_transfer()) return absl::OkStatus();
  Transfer transfer = record().transfer();
  transfer.set_state(Transfer::STATE_FAILED);
  transfer.set_failure(info().error().empty() ? "it was canceled" : info().error());
  transfer.set_end_us(context_.clock.WallMicros());
  context_.files.WriteTransfer(transfer).IgnoreError();  // a transfer without a job has failed too
  return absl::OkStatus();
}

}  // namespace ringleader::backup
