#include "jobs/transfer/load_plan.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_replace.h"
#include "access/identity/catalog.h"
#include "client/key_value/bucket_format.h"
#include "common/base/status.h"
#include "jobs/transfer/transfers.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::CreateTableRequest;
using coordinator::v1::Index;
using coordinator::v1::Table;

// Global indexes are built after the items are loaded.
void PlanTable(const Table& source, const google::protobuf::RepeatedPtrField<std::string>& omitted,
               v1::Job& job) {
  v1::Load& load = *job.mutable_load();
  CreateTableRequest& create = *load.mutable_create();
  create.set_name(job.info().table());
  *create.mutable_schema()->mutable_partition_key() = source.schema().partition_key();
  *create.mutable_schema()->mutable_sort_key() = source.schema().sort_key();
  create.mutable_schema()->set_large_items(source.schema().large_items());
  for (const Index& index : source.schema().indexes()) {
    if (index.state() == coordinator::v1::INDEX_STATE_DELETING ||
        absl::c_linear_search(omitted, index.name()))
      continue;
    *(index.global() ? load.mutable_finish()->add_create_indexes()
                     : create.mutable_schema()->add_indexes()) = index;
  }
}

bool HasBucketSchema(const coordinator::v1::TableSchema& schema) {
  const std::string& partition = schema.partition_key().name();
  const std::string& sort = schema.sort_key().name();
  if (schema.expiry_attribute() != key_value::kBucketExpiry) return false;
  return sort.empty() ? partition == key_value::kBucketKey
                      : partition == key_value::kBucketPartition && sort == key_value::kBucketKey;
}

// The description marks the table as being filled, and names its job.
void DescribeInTable(v1::Job& job) {
  v1::RestoreJob spec;
  spec.set_job(job.info().id());
  spec.set_backup(job.info().backup());
  spec.set_time_us(job.load().time_us());
  spec.set_transfer(job.transfer().id());
  *spec.mutable_global_indexes() = job.load().finish().create_indexes();
  job.mutable_load()->mutable_create()->set_restore(spec.SerializeAsString());
}

absl::StatusOr<dynamodb::v1::TableSettings> SettingsOfPlanned(const std::string& bytes,
                                                              const v1::Load& load) {
  dynamodb::v1::TableSettings settings;
  if (!settings.ParseFromString(bytes))
    return absl::InvalidArgumentError("the table settings are malformed");
  auto& indexes = *settings.mutable_indexes();
  for (auto each = indexes.begin(); each != indexes.end();) {
    const bool is_kept =
        std::ranges::count(load.finish().create_indexes(), each->first, &Index::name) +
            std::ranges::count(load.create().schema().indexes(), each->first, &Index::name) >
        0;
    each = is_kept ? std::next(each) : indexes.erase(each);
  }
  return settings;
}

}  // namespace

absl::Status PlanRestore(const coordinator::v1::BackupRequest& request, const Table& source,
                         const std::string& backup, int64_t time_us, v1::Job& job) {
  job.mutable_info()->set_backup(backup);
  v1::Load& load = *job.mutable_load();
  load.set_source_table(source.name());
  load.set_source_table_id(source.id());
  load.set_time_us(time_us);
  PlanTable(source, request.omit_indexes(), job);
  // Lifetimes and kept keys are part of a bucket's contents, and only expiry ends them.
  if (HasBucketSchema(source.schema()))
    load.mutable_finish()->set_expiry_attribute(key_value::kBucketExpiry);
  ASSIGN_OR_RETURN(
      dynamodb::v1::TableSettings settings,
      SettingsOfPlanned(request.has_settings() ? request.settings() : source.settings(), load));
  settings.clear_tags();
  settings.clear_stream_tags();
  settings.clear_policies();
  settings.mutable_restored()->set_source_table(source.name());
  settings.mutable_restored()->set_backup(request.backup());
  settings.mutable_restored()->set_time_us(time_us != 0 ? time_us : job.info().created_us());
  load.mutable_create()->set_settings(settings.SerializeAsString());
  DescribeInTable(job);
  return absl::OkStatus();
}

absl::Status PlanExactRestore(const coordinator::v1::Backup& backup, v1::Job& job) {
  const Table& source = backup.table();
  job.mutable_info()->set_backup(backup.id());
  v1::Load& load = *job.mutable_load();
  load.set_time_us(backup.time_us());
  PlanTable(source, {}, job);
  ASSIGN_OR_RETURN(dynamodb::v1::TableSettings settings,
                   SettingsOfPlanned(source.settings(), load));
  // An old stream's id may be that of any stream in this cluster.
  const coordinator::v1::StreamSetting& stream = source.schema().stream();
  std::optional<dynamodb::v1::ResourcePolicy> stream_policy;
  for (const auto& policy : std::exchange(*settings.mutable_policies(), {})) {
    if (policy.stream_id() == 0) {
      *settings.add_policies() = policy;
    } else if (policy.stream_id() == stream.id() &&
               stream.view() != coordinator::v1::STREAM_VIEW_NONE) {
      stream_policy = policy;
    }
  }
  const auto stream_tags = std::exchange(*settings.mutable_stream_tags(), {});
  load.mutable_create()->set_settings(settings.SerializeAsString());
  coordinator::v1::UpdateTableRequest& finish = *load.mutable_finish();
  for (const dynamodb::v1::StreamTags& tags : stream_tags) {
    if (tags.stream_id() == stream.id() && stream.view() != coordinator::v1::STREAM_VIEW_NONE)
      *settings.add_stream_tags() = tags;
  }
  if (stream_policy.has_value()) {
    stream_policy->set_text(
        WithRestoredStream(stream_policy->text(), source, job.info().created_us()));
    *settings.add_policies() = *stream_policy;
  }
  if (stream_policy.has_value() || !settings.stream_tags().empty()) {
    finish.set_settings(settings.SerializeAsString());
    load.set_has_stream_policy(true);
  }
  finish.set_expiry_attribute(source.schema().expiry_attribute());
  finish.set_bytes_max(source.schema().bytes_max());
  finish.set_deletion_protection(source.deletion_protection());
  if (source.schema().stream().view() != coordinator::v1::STREAM_VIEW_NONE)
    finish.set_stream_view(source.schema().stream().view());
  DescribeInTable(job);
  return absl::OkStatus();
}

std::string WithRestoredStream(const std::string& policy, const Table& source, int64_t created_us) {
  const auto label = [](int64_t time_ms) {
    access::v1::Catalog::Stream stream;
    stream.set_created_ms(time_ms);
    const std::string path = access::StreamResource(stream).path;
    return path.substr(path.rfind('/'));
  };
  if (source.schema().stream().view() == coordinator::v1::STREAM_VIEW_NONE) return policy;
  return absl::StrReplaceAll(
      policy, {{label(source.schema().stream().created_ms()), label(created_us / 1000)}});
}

absl::StatusOr<std::string> WithStreamPolicyOf(uint64_t stream, const std::string& settings) {
  dynamodb::v1::TableSettings parsed;
  if (!parsed.ParseFromString(settings))
    return absl::DataLossError("the table settings are malformed");
  for (dynamodb::v1::ResourcePolicy& policy : *parsed.mutable_policies()) {
    if (policy.stream_id() != 0) policy.set_stream_id(stream);
  }
  for (dynamodb::v1::StreamTags& tags : *parsed.mutable_stream_tags()) tags.set_stream_id(stream);
  return parsed.SerializeAsString();
}

void PlanTransfer(const std::string& backup, v1::Job& job) {
  const Transfer& transfer = job.transfer();
  job.mutable_info()->set_backup(backup);
  v1::Load& load = *job.mutable_load();
  load.set_source_table(transfer.table().name());
  load.set_source_table_id(transfer.table().id());
  load.set_time_us(transfer.from_us() != 0 ? transfer.from_us() - 1 : transfer.time_us());
  Table definition = transfer.table();
  if (!transfer.imports()) definition.mutable_schema()->clear_indexes();
  PlanTable(definition, {}, job);
  load.mutable_create()->set_name(TableOfTransfer(transfer));
  if (transfer.imports()) load.mutable_create()->set_settings(transfer.table().settings());
  DescribeInTable(job);
}

absl::StatusOr<v1::Job> JobOfTable(const Table& table) {
  v1::RestoreJob spec;
  if (!spec.ParseFromString(table.restore()))
    return absl::DataLossError("the description of the restore cannot be read");
  const JobInfo::Kind kind = spec.transfer().empty() ? JobInfo::KIND_RESTORE
                             : spec.backup().empty() ? JobInfo::KIND_IMPORT
                                                     : JobInfo::KIND_EXPORT;
  v1::Job job = NewJob(kind, table.name(), table.created_ms() * 1000, table.id());
  if (IsBackupId(spec.job())) job.mutable_info()->set_id(spec.job());
  if (IsBackupId(spec.transfer())) job.mutable_info()->set_id(spec.transfer());
  job.mutable_info()->set_backup(spec.backup());
  job.set_table_id(table.id());
  job.set_request_id(table.last_request());
  v1::Load& load = *job.mutable_load();
  load.set_time_us(spec.time_us());
  load.set_started(true);
  *load.mutable_finish()->mutable_create_indexes() = spec.global_indexes();
  CreateTableRequest& create = *load.mutable_create();
  create.set_name(table.name());
  *create.mutable_schema() = table.schema();
  create.set_settings(table.settings());
  spec.set_job(job.info().id());
  create.set_restore(spec.SerializeAsString());
  return job;
}

JobStoreChange StartOfLoad(v1::Job job) {
  JobStoreChange change;
  job.mutable_load()->mutable_create()->set_request_id(job.request_id());
  *change.other.mutable_create_table() = job.load().create();
  change.jobs.push_back({std::move(job)});
  return change;
}

}  // namespace ringleader::backup
