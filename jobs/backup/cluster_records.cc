#include "jobs/backup/cluster_records.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/runner/record_keys.h"
#include "ringleader/coordinator/v1/regions.pb.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::JobRecord;

// One record in the form in which it is restored. Exactly one of the messages is set.
struct PausedRecord {
  std::string subject;     // empty: it has ended, or is another kind of job
  std::string resumed_by;  // the words of the ringctl command
  std::optional<v1::Job> schedule;
  std::optional<coordinator::v1::StoredTrigger> trigger;
  std::optional<coordinator::v1::RegionPeer> peer;

  std::string Value() const {
    if (schedule.has_value()) return schedule->SerializeAsString();
    return trigger.has_value() ? trigger->SerializeAsString() : peer->SerializeAsString();
  }
  bool HasSecret() const {
    return (trigger.has_value() && !trigger->definition().secret().empty()) ||
           (peer.has_value() && !peer->secret_access_key().empty());
  }
};

absl::StatusOr<PausedRecord> Paused(const JobRecord& record) {
  PausedRecord paused;
  const std::string& key = record.key();
  const std::string name = key.substr(key.rfind('/') + 1);
  if (key.starts_with(jobs::kJobKeyPrefix) &&
      paused.schedule.emplace().ParseFromString(record.value())) {
    JobInfo& info = *paused.schedule->mutable_info();
    if (info.kind() != JobInfo::KIND_SCHEDULE || info.state() != JobInfo::STATE_RUNNING)
      return paused;
    info.set_paused(true);
    info.clear_backup();
    info.clear_error();
    paused.schedule->clear_children();
    paused.schedule->clear_due_us();
    paused.subject = absl::StrCat("schedule ", info.schedule().name(), " of ",
                                  info.table().empty() ? "the cluster" : "table ", info.table());
    paused.resumed_by = "job resume " + name;
  } else if (key.starts_with(jobs::kTriggerKeyPrefix) &&
             paused.trigger.emplace().ParseFromString(record.value())) {
    if (paused.trigger->progress().shards().empty() && !paused.trigger->is_unplaced())
      return paused;
    paused.trigger->set_paused(true);
    paused.trigger->set_is_unplaced(true);
    paused.trigger->clear_progress();  // its last error may quote an item
    paused.subject = "trigger " + name;
    paused.resumed_by = "trigger resume " + name;
  } else if (key.starts_with(jobs::kPeerKeyPrefix) &&
             paused.peer.emplace().ParseFromString(record.value())) {
    paused.peer->set_paused(true);
    paused.subject = "region " + name;
    paused.resumed_by = "region resume " + name;
  } else {
    return absl::DataLossError(absl::StrCat("the record ", key, " cannot be read"));
  }
  return paused;
}

// Returns false if the restored table has no stream.
bool FollowRestoredStream(const ClusterView& view, coordinator::v1::Stream& stream) {
  const auto table =
      std::ranges::find(view.tables, stream.table_name(), &coordinator::v1::Table::name);
  if (table == view.tables.end()) return false;
  const coordinator::v1::StreamSetting& setting = table->schema().stream();
  stream.set_id(setting.id());
  stream.set_table_id(table->id());
  stream.set_view(setting.view());
  stream.set_created_ms(setting.created_ms());
  return setting.view() != coordinator::v1::STREAM_VIEW_NONE;
}

}  // namespace

absl::Status BackUpRecords(const ClusterView& view, bool is_encrypted, v1::Manifest& manifest) {
  manifest.set_lists_records(true);
  for (const JobRecord& record : view.records) {
    const jobs::RecordKind* const kind = jobs::FindRecordKind(record.key());
    if (kind != nullptr && !kind->left_out_because.empty()) continue;
    ASSIGN_OR_RETURN(const PausedRecord paused, Paused(record));
    if (paused.subject.empty()) continue;
    if (paused.HasSecret() && !is_encrypted) {
      manifest.add_omissions(
          paused.subject +
          " is not restored, because it has a secret and the backup is not encrypted");
      continue;
    }
    JobRecord& kept = *manifest.add_records();
    kept.set_key(record.key());
    kept.set_value(paused.Value());
  }
  return absl::OkStatus();
}

absl::StatusOr<JobStoreChange> RestoreRecords(const v1::Manifest& manifest, const ClusterView& view,
                                              JobInfo& restore) {
  if (!manifest.lists_records()) {
    restore.add_notes(
        "no schedule, trigger or region is restored, because the backup predates cluster version "
        "8");
  }
  restore.mutable_notes()->MergeFrom(manifest.omissions());
  std::set<std::string> present;
  for (const JobRecord& record : view.records) {
    present.insert(record.key());
    if (const absl::StatusOr<PausedRecord> own = Paused(record); own.ok())
      present.insert(own->subject);
  }
  JobStoreChange change;
  for (const JobRecord& record : manifest.records()) {
    ASSIGN_OR_RETURN(PausedRecord paused, Paused(record));
    const char* obstacle = nullptr;
    if (paused.trigger.has_value() &&
        !FollowRestoredStream(view, *paused.trigger->mutable_stream()))
      obstacle = "its table has no stream";
    if (present.contains(record.key()) || present.contains(paused.subject))
      obstacle = "this cluster has one of that name";
    if (obstacle != nullptr) {
      restore.add_notes(absl::StrCat(paused.subject, " is not restored, because ", obstacle));
      continue;
    }
    restore.add_notes(absl::StrCat(paused.subject, " is paused; continue with `ringctl ",
                                   paused.resumed_by, "`"));
    if (paused.schedule.has_value()) {
      change.jobs.push_back({*paused.schedule});
    } else {
      jobs::AddRecord(record.key(), 0, paused.Value(), change.other);
    }
  }
  return change;
}

}  // namespace ringleader::backup
