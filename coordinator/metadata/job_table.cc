#include "coordinator/metadata/job_table.h"

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/table_definition.h"

namespace ringleader::coordinator {

JobTable::JobTable(const v1::MetadataImage& image) : revision_(image.job_revision()) {
  for (const v1::JobRecord& record : image.job_records()) {
    records_[record.key()] = record;
    bytes_ += record.value().size();
  }
}

// Existing records may always grow, so that a full table never keeps a job from ending.
CommandOutcome JobTable::Check(const v1::ChangeJobs& change) const {
  size_t added_bytes = 0;
  for (const v1::JobRecord& record : change.records()) {
    const auto found = records_.find(record.key());
    if (record.revision() != (found == records_.end() ? 0 : found->second.revision()))
      return {v1::ERROR_CONFLICT, absl::StrCat("the record ", record.key(), " has changed")};
    if (found == records_.end() && record.key().starts_with("job/"))
      added_bytes += record.value().size();
  }
  if (added_bytes == 0 || bytes_ + added_bytes <= kJobRecordsBytesMax) return {};
  return {v1::ERROR_INVALID, "There are too many jobs and backups. Cancel or delete some"};
}

void JobTable::Apply(const v1::ChangeJobs& change) {
  ++revision_;
  for (const v1::JobRecord& record : change.records()) {
    v1::JobRecord& stored = records_[record.key()];
    bytes_ = bytes_ - stored.value().size() + record.value().size();
    stored = record;
    stored.set_revision(revision_);
    if (record.value().empty()) records_.erase(record.key());
  }
}

void JobTable::AddToImage(v1::MetadataImage& image) const {
  image.set_job_revision(revision_);
  for (const auto& [key, record] : records_) *image.add_job_records() = record;
}

std::optional<v1::Command> OtherCommandOf(const v1::ChangeJobs& change, int64_t time_ms) {
  v1::Command command;
  command.set_time_ms(time_ms);
  switch (change.other_case()) {
    case v1::ChangeJobs::kCreateTable: {
      const v1::CreateTableRequest& request = change.create_table();
      v1::AddTable& added = *command.mutable_create_table();
      added.set_name(request.name());
      *added.mutable_schema() = WithoutAssignedFields(request.schema());
      if (request.has_replication())
        *added.mutable_schema()->mutable_replication() = request.replication();
      added.set_created_ms(time_ms);
      added.set_settings(request.settings());
      added.set_request_id(request.request_id());
      added.set_restore(request.restore());
      return command;
    }
    case v1::ChangeJobs::kUpdateTable:
      *command.mutable_update_table() = change.update_table();
      return command;
    case v1::ChangeJobs::kDeleteTable:
      command.set_delete_table(change.delete_table().name());
      return command;
    case v1::ChangeJobs::kChangeAccess:
      *command.mutable_change_access() = change.change_access();
      return command;
    case v1::ChangeJobs::OTHER_NOT_SET:
      break;
  }
  return std::nullopt;
}

}  // namespace ringleader::coordinator
