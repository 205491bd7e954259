#include "coordinator/metadata/metadata_store.h"

#include <utility>

#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "jobs/runner/record_keys.h"

namespace ringleader::coordinator {

using replication::Entry;
using replication::EntryKind;
using replication::Index;
using replication::LogPosition;
using replication::Replica;
using replication::Term;

namespace {

CommandOutcome UnknownOutcome() {
  return {.error = v1::ERROR_UNAVAILABLE,
          .message = "leadership ended; outcome unknown",
          .may_have_happened = true};
}

bool OpensOrRepairs(const v1::Command& command) {
  const auto& records = command.change_jobs().records();
  return command.has_register_node() || command.has_describe_coordinator() ||
         command.has_raise_version() || command.has_set_node_state() ||
         command.has_set_node_alive() || command.has_rejoin_coordinator() ||
         command.has_change_roster() || command.has_recover_coordinators() ||
         command.has_restore_metadata() ||
         (!records.empty() && records[0].key() == jobs::kMovedKey);
}

}  // namespace

std::shared_ptr<Replica> MetadataStore::replica() const {
  return runtime_ == nullptr ? nullptr : runtime_->Find(kMetadataGroup);
}

uint64_t MetadataStore::leader() const {
  const auto open = replica();
  return open == nullptr ? 0 : open->view().leader.node;
}

bool MetadataStore::follows(const Instant& now) const {
  if (leads()) return true;
  const auto open = replica();
  if (open == nullptr) return false;
  const replication::LogProgress log = runtime_->log_progress();
  const replication::ReplicaView view = open->view();
  const bool applies =
      open->is_in_touch() && log.Stalled(now) < replication::ReplicaOptions().disk_stall_max;
  return !log.out_of_space && view.failure.ok() && view.leader.node != 0 &&
         (applies || MUTANT("stalled-coordinator-follows"));
}

// --- Proposals and reads ------------------------------------------------------------------------

void MetadataStore::Propose(v1::Command command, Proposed done) {
  const auto open = replica();
  if (term_ == 0 || open == nullptr) return done({v1::ERROR_NOT_LEADER, "not the metadata leader"});
  if (is_outdated() && !OpensOrRepairs(command))
    return done(
        {v1::ERROR_UNAVAILABLE, "the cluster has not opened yet; `ringctl health` says why"});
  if (proposing_ + waiting_.size() >= kWaitingMax) {
    return done({v1::ERROR_UNAVAILABLE, "too many changes of the metadata wait"});
  }
  ++proposing_;
  std::vector<replication::Payload> payloads;
  payloads.push_back(std::make_shared<const std::string>(EncodeCommand(std::move(command))));
  open->Propose(
      term_, std::move(payloads),
      [this, term = term_, done = std::move(done)](absl::StatusOr<LogPosition> position) {
        control_.Post([this, term, done, position] {
          --proposing_;
          if (!position.ok()) {
            return done({v1::ERROR_UNAVAILABLE, std::string(position.status().message())});
          }
          if (term_ != term) {
            return done(UnknownOutcome());
          }
          waiting_[position->index] = {position->term, done};
        });
      });
}

void MetadataStore::ReadBarrier(Read done) {
  const auto open = replica();
  if (term_ == 0 || open == nullptr) {
    return done(absl::FailedPreconditionError("not the metadata leader"));
  }
  const auto finish = [this, done = std::move(done)](const absl::Status& status) {
    control_.Post([done, status] { done(status); });
  };
  const absl::StatusOr<Index> index = open->LeaseRead();
  if (index.ok()) return open->WhenApplied(*index, finish);
  open->QuorumRead([open, finish](absl::StatusOr<Index> confirmed) {
    if (!confirmed.ok()) return finish(confirmed.status());
    open->WhenApplied(*confirmed, finish);
  });
}

// --- Following the state machine ----------------------------------------------------------------

void MetadataStore::OnOpened(std::shared_ptr<const Metadata> metadata) {
  control_.Post([this, metadata = std::move(metadata)] {
    metadata_ = *metadata;
    DropWaiting();
  });
}

void MetadataStore::OnApplied(std::vector<Entry> entries) {
  control_.Post([this, entries = std::move(entries)] {
    const uint64_t version = metadata_.version();
    for (const Entry& entry : entries) Follow(entry);
    if (on_map_change_ && metadata_.version() != version) on_map_change_();
  });
}

void MetadataStore::Follow(const Entry& entry) {
  CommandOutcome outcome;
  if (entry.kind == EntryKind::kCommand) {
    const uint64_t before = metadata_.Stamp().revision();
    const auto applied = metadata_.Apply(absl::string_view(*entry.payload));
    CHECK_OK(applied);  // the state machine has applied the same bytes
    outcome = *applied;
    if (on_revision_ && metadata_.Stamp().revision() != before)
      on_revision_(before, *entry.payload);
  }
  const auto found = waiting_.find(entry.index);
  if (found == waiting_.end()) return;
  const Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  if (waiting.term != entry.term) {
    outcome = {v1::ERROR_UNAVAILABLE, "leadership ended before the change was committed"};
  }
  waiting.done(outcome);
}

void MetadataStore::OnLeadershipBegan(Term term) {
  control_.Post([this, term] {
    term_ = term;
    for (const auto& told : on_leadership_) told(true);
  });
}

void MetadataStore::OnLeadershipEnded(Term term) {
  control_.Post([this, term] {
    if (term_ != term) return;
    term_ = 0;
    DropWaiting();
    for (const auto& told : on_leadership_) told(false);
  });
}

void MetadataStore::DropWaiting() {
  auto dropped = std::exchange(waiting_, {});
  for (auto& [index, waiting] : dropped) {
    waiting.done(UnknownOutcome());
  }
}

}  // namespace ringleader::coordinator
