#include "coordinator/control/job_port.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/calls/errors.h"
#include "common/probes/mutants.h"
#include "coordinator/metadata/table_definition.h"
#include "jobs/runner/record_keys.h"

namespace ringleader::coordinator {
namespace {

using jobs::ChangeResult;
using jobs::ClusterView;
using jobs::Fence;
using jobs::Waits;

absl::Status Deposed() {
  return absl::UnavailableError("this coordinator is no longer the metadata leader");
}

absl::Status StatusOfCommand(const CommandOutcome& outcome) {
  v1::Outcome wire;
  wire.set_error(outcome.error);
  wire.set_message(outcome.message);
  return client::StatusOf(wire);
}

absl::Status ValidateCreation(const v1::CreateTableRequest& request) {
  absl::Status valid =
      ValidateTableDefinition(request.name(), WithoutAssignedFields(request.schema()));
  valid.Update(ValidateTableSettings(request.settings()));
  return valid;
}

// A node that reports no free space and is not full cannot measure it.
std::vector<jobs::NodeDisk> DisksOfNodes(const Metadata& metadata,
                                         const Observations& observations) {
  std::vector<jobs::NodeDisk> disks;
  for (const auto& [id, seen] : observations) {
    const v1::NodeRecord* const record = metadata.FindNode(id);
    if (record == nullptr || !record->node().alive() || (seen.free_bytes == 0 && !seen.disk_full))
      continue;
    disks.push_back({id, seen.free_bytes - std::min(seen.free_bytes, seen.free_bytes_min)});
    for (const v1::StreamUse& stream : seen.streams)
      disks.back().stream_bytes[stream.id()] = stream.bytes();
  }
  return disks;
}

class JobPort : public jobs::MetadataPort, public std::enable_shared_from_this<JobPort> {
 public:
  JobPort(Executor& control, Director& director, Clock& clock)
      : control_(control), director_(director), store_(director.store()), clock_(clock) {}

  void Read(Fence fence, jobs::ViewQuery query, Waits::Done<ClusterView> done) override {
    const auto reply = std::make_shared<Waits::Done<ClusterView>>(std::move(done));
    control_.Post([self = shared_from_this(), fence, query = std::move(query), reply] {
      self->store_.ReadBarrier([self, fence, query, reply](const absl::Status& status) {
        const bool is_confirmed = status.ok() || MUTANT("records-unfenced");
        (*reply)(is_confirmed && self->Admits(fence) ? self->ViewOf(query)
                                                     : absl::StatusOr<ClusterView>(Deposed()));
      });
    });
  }

  void Change(Fence fence, v1::ChangeJobs change, Waits::Done<ChangeResult> done) override {
    const auto reply = std::make_shared<Waits::Done<ChangeResult>>(std::move(done));
    control_.Post([self = shared_from_this(), fence, change = std::move(change), reply] {
      if (!self->Admits(fence)) return (*reply)(Deposed());
      for (const v1::JobRecord& record : change.records()) {
        if (jobs::FindRecordKind(record.key()) != nullptr) continue;
        return (*reply)(
            absl::InternalError("the record " + record.key() + " has no row in kRecordKinds"));
      }
      if (change.has_create_table()) {
        if (absl::Status valid = ValidateCreation(change.create_table()); !valid.ok())
          return (*reply)(std::move(valid));
      }
      v1::Command command;
      command.set_time_ms(change.time_ms() != 0 ? change.time_ms()
                                                : self->clock_.WallMicros() / 1000);
      *command.mutable_change_jobs() = change;
      command.mutable_change_jobs()->clear_time_ms();
      self->store_.Propose(std::move(command),
                           [self, change, reply](const CommandOutcome& outcome) {
                             (*reply)(self->ResultOf(outcome, change));
                           });
    });
  }

  void SetExpiryLimits(std::map<uint64_t, int64_t> limits_us) override {
    v1::ExpiryLimits limits;
    limits.mutable_tables_us()->insert(limits_us.begin(), limits_us.end());
    control_.Post([self = shared_from_this(), limits] { self->director_.SetExpiryLimits(limits); });
  }

 private:
  bool Admits(const Fence& fence) const {
    return fence.term != 0 && (fence == CurrentFence(store_) || MUTANT("records-unfenced"));
  }

  ClusterView ViewOf(const jobs::ViewQuery& query) const {
    const Metadata& metadata = store_.metadata();
    const Instant now = clock_.Now();
    const int64_t wall_us = clock_.WallMicros();
    ClusterView view{.formation = metadata.plan().formation(),
                     .cluster_version = metadata.cluster_version(),
                     .has_had_tables = metadata.has_had_tables(),
                     .now_us = wall_us + director_.clocks().MajorityMicros(now)};
    view.nodes_us = director_.clocks().ConfirmedMicros(now);
    if (view.nodes_us.has_value()) view.confirmed_us = std::min(wall_us, *view.nodes_us);
    const auto region = metadata.jobs().records().find(jobs::kRegionNameKey);
    if (region != metadata.jobs().records().end()) view.region = region->second.value();
    if (query.all_tables || query.replicated_tables) {
      for (const auto& [id, record] : metadata.tables()) {
        if (query.all_tables || record.table().schema().has_replication())
          view.tables.push_back(record.table());
      }
    } else if (const v1::TableRecord* const named = metadata.FindTable(query.table)) {
      view.tables.push_back(named->table());
    }
    view.leader = director_.members().own_address();
    if (query.partitions) {
      view.coordinators = director_.members().AddressList();
      for (const auto& [id, record] : metadata.partitions()) {
        view.partitions.push_back(record.partition());
        view.is_recovering |= record.has_recovery();
      }
      for (const auto& [parent, split] : metadata.splits()) view.splits.push_back(split);
    }
    if (query.records) {
      const auto& records = metadata.jobs().records();
      for (auto each = records.lower_bound(query.key_prefix);
           each != records.end() && each->first.starts_with(query.key_prefix); ++each) {
        view.records.push_back(each->second);
      }
    }
    if (query.access) view.access = metadata.access().Image();
    if (query.disks) view.disks = DisksOfNodes(metadata, director_.observations());
    return view;
  }

  absl::StatusOr<ChangeResult> ResultOf(const CommandOutcome& outcome,
                                        const v1::ChangeJobs& change) const {
    if (!outcome.ok()) return StatusOfCommand(outcome);
    const JobTable& jobs = store_.metadata().jobs();
    ChangeResult result;
    for (const v1::JobRecord& record : change.records()) {
      if (!record.value().empty()) result.revision = jobs.records().at(record.key()).revision();
    }
    const auto table = store_.metadata().tables().find(outcome.id);
    if (table != store_.metadata().tables().end()) result.table = table->second.table();
    return result;
  }

  Executor& control_;
  Director& director_;
  MetadataStore& store_;
  Clock& clock_;
};

}  // namespace

Fence CurrentFence(const MetadataStore& store) {
  if (!store.leads() || store.metadata().partitions().empty() || !store.suspension().empty() ||
      !store.is_settled() || store.may_be_copied() || store.is_outdated() ||
      store.metadata().jobs().records().contains(jobs::kMovedKey))
    return {};
  return {store.leading_term() + store.metadata().fence_offset()};
}

std::shared_ptr<jobs::MetadataPort> NewJobPort(Executor& control, Director& director,
                                               Clock& clock) {
  return std::make_shared<JobPort>(control, director, clock);
}

}  // namespace ringleader::coordinator
