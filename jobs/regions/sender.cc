#include "jobs/regions/sender.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader::regions {
namespace {

using Shard = v1::ReplicaLink::Shard;

// Each page has at most 1 MiB, so this bounds the memory of a batch.
constexpr size_t kBatchShardsMax = 32;
constexpr size_t kCallBytesMax = 2 << 20;
constexpr uint32_t kShardReadTimeoutMs = 2000;
constexpr Duration kWriteCallTimeout = std::chrono::seconds(16);
constexpr Duration kSendRetryPause = std::chrono::milliseconds(250);
constexpr Duration kSendRetryPauseMax = std::chrono::seconds(4);
// A watch ends at the first record, so its shard counts as delivered until its answer is overdue.
constexpr Duration kWatchOverdue = 2 * triggers::StreamWatcher::kPeriod;

void AddShard(uint64_t id, uint64_t first_token, bool is_unplaced, v1::ReplicaLink& link) {
  Shard& shard = *link.add_shards();
  shard.set_id(id);
  shard.set_first_token(first_token);
  shard.set_is_unplaced(is_unplaced);
}

}  // namespace

struct Sender::Batch {
  Duration began{0};
  std::vector<int> shards = {};                    // indexes in the link, ascending
  std::vector<data::v1::Response> responses = {};  // of the shards, and then of the scan
  size_t unanswered = 0;
  v1::ReplicaLink next = {};
  std::map<uint64_t, Mark> marks = {};
  std::vector<std::string> records = {};
  size_t sent = 0;
  std::map<uint64_t, uint64_t> ended = {};  // the next position of the shards read to their end
  bool is_trimmed = false;
  std::string error = {};
};

Sender::Sender(RegionTerm& term, v1::Table table, Member peer, v1::ReplicaLink link)
    : term_(term),
      table_(std::move(table)),
      peer_(std::move(peer)),
      link_(std::move(link)),
      synced_at_(Now()),
      advanced_at_(synced_at_),
      began_(synced_at_) {}

Sender::Mark Sender::MarkOf(uint64_t shard) const {
  const auto mark = marks_.find(shard);
  if (mark != marks_.end()) return mark->second;
  return {.synced_at = synced_at_, .time_due_at = began_ + term_.parts().limits.forget_period / 4};
}

Duration Sender::Lag() const {
  Duration synced_at = link_.is_scanning() || link_.shards().empty() ? synced_at_ : Now();
  for (const Shard& shard : link_.shards()) {
    const auto watch = watched_since_.find(shard.id());
    if (watch == watched_since_.end() || Now() - watch->second > kWatchOverdue)
      synced_at = std::min(synced_at, MarkOf(shard.id()).synced_at);
  }
  return Now() - synced_at;
}

bool Sender::IsDrained() const {
  return !link_.is_scanning() && !link_.shards().empty() &&
         std::ranges::all_of(link_.shards(), [this](const Shard& shard) {
           return marks_.contains(shard.id()) && marks_.at(shard.id()).is_drained;
         });
}

void Sender::Pause(Duration pause) {
  term_.parts().executor.PostAfter(pause, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ReadBatch();
  });
}

// A partition of an old map may have split. Its children are then read from their beginning.
void Sender::PlaceShards() {
  for (const v1::Partition* partition : term_.parts().router.map().partitions())
    AddShard(partition->id(), partition->first_token(), /*is_unplaced=*/true, link_);
  link_.set_is_scanning(true);
  link_.clear_scanned_to();
}

// Takes turns, so that no shard starves when more are due than a batch can read.
std::vector<int> Sender::TakeDueShards() {
  std::vector<int> due;
  for (int i = 0; i < link_.shards_size() && due.size() < kBatchShardsMax; ++i) {
    next_shard_ = (next_shard_ + 1) % link_.shards_size();
    if (!watched_since_.contains(link_.shards(next_shard_).id())) due.push_back(next_shard_);
  }
  std::ranges::sort(due);
  return due;
}

data::v1::Request Sender::ShardRequest(const Shard& shard, const Batch& batch) const {
  data::v1::Request request;
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(table_.id());
  read.set_stream(ReplicationOf(table_).id());
  read.set_shard(shard.id());
  read.set_first_token(shard.first_token());
  read.set_start(shard.is_unplaced() ? data::v1::ReadChanges::START_LATEST
                                     : data::v1::ReadChanges::START_AT);
  read.set_sequence(shard.next());
  read.set_limit(std::max<uint32_t>(1, term_.parts().limits.batch_records / batch.shards.size()));
  read.set_advance_time(batch.began >= MarkOf(shard.id()).time_due_at);
  return request;
}

data::v1::Request Sender::ScanRequest() const {
  data::v1::Request request;
  request.set_table_id(table_.id());
  data::v1::Scan& scan = *request.mutable_scan();
  scan.set_limit(term_.parts().limits.batch_records);
  scan.set_exclusive_start_key(link_.scanned_to());
  scan.mutable_stamped()->set_replication(ReplicationOf(table_).id());
  if (link_.has_all()) scan.mutable_stamped()->set_region(SelfOf(ReplicationOf(table_)).region());
  return request;
}

void Sender::ReadBatch() {
  if (link_.shards().empty()) PlaceShards();
  if (link_.shards().empty()) return Pause(kSendRetryPause);
  const auto batch = std::make_shared<Batch>(Batch{Now(), TakeDueShards()});
  std::vector<data::v1::Request> requests;
  requests.reserve(batch->shards.size() + 1);
  for (const int index : batch->shards)
    requests.push_back(ShardRequest(link_.shards(index), *batch));
  if (link_.is_scanning() && std::ranges::none_of(link_.shards(), &Shard::is_unplaced))
    requests.push_back(ScanRequest());
  is_idle_ = requests.empty();
  batch->responses.resize(requests.size());
  batch->unanswered = requests.size();
  for (size_t i = 0; i < requests.size(); ++i) {
    requests[i].set_timeout_ms(kShardReadTimeoutMs);
    requests[i].set_unmetered(true);
    term_.parts().router.Execute(std::move(requests[i]),
                                 [weak = weak_from_this(), batch, i](data::v1::Response response) {
                                   batch->responses[i] = std::move(response);
                                   const auto self = weak.lock();
                                   if (--batch->unanswered == 0 && self) self->TakeReads(batch);
                                 });
  }
}

// Adds the shard's successors in the link to `batch.next`.
void Sender::TakeShard(const Shard& shard, data::v1::Response& response, Batch& batch) {
  data::v1::Changes& changes = *response.mutable_changes();
  const bool has_ended = changes.closed() && !changes.split();
  if (response.error() != data::v1::ERROR_NONE || has_ended) {
    batch.is_trimmed |= response.error() == data::v1::ERROR_TRIMMED;
    batch.error = has_ended ? "the change log has ended" : response.message();
    *batch.next.add_shards() = shard;
    return;
  }
  const auto time_of = [&](int64_t time_us) {
    return batch.began -
           std::chrono::microseconds(std::max<int64_t>(0, changes.clock_us() - time_us));
  };
  // The scan may have begun under an earlier leader.
  if (link_.is_scanning() && link_.sent_through_us() != 0)
    synced_at_ = std::min(synced_at_, time_of(link_.sent_through_us()));
  const bool is_at_end = changes.next() >= changes.end();
  Mark before = MarkOf(shard.id());
  Mark mark{.synced_at = batch.began,
            .through_us = changes.complete_through_us(),
            .time_due_at = batch.began < before.time_due_at
                               ? before.time_due_at
                               : batch.began + term_.parts().limits.forget_period / 4};
  mark.is_drained = !changes.split() && is_at_end && mark.through_us >= response.time_us();
  if (!changes.records().empty()) {
    before.synced_at = time_of(changes.records(0).time_us());
    marks_[shard.id()] = before;
    if (!is_at_end) mark.synced_at = time_of(changes.records().rbegin()->time_us());
  }
  for (const data::v1::ChangeRecord& record : changes.records())
    batch.records.push_back(record.SerializeAsString());
  const v1::Split* const split =
      changes.split() ? term_.parts().router.map().FindSplit(shard.id()) : nullptr;
  if (split != nullptr) {
    RARE_BRANCH("regions: a sender follows a split");
    AddShard(split->lower(), split->first_token(), /*is_unplaced=*/false, batch.next);
    AddShard(split->upper(), split->token(), /*is_unplaced=*/false, batch.next);
    for (const uint64_t child : {split->lower(), split->upper()})
      batch.marks[child] = {.synced_at = before.synced_at, .time_due_at = before.time_due_at};
    return;
  }
  AddShard(shard.id(), shard.first_token(), /*is_unplaced=*/false, batch.next);
  batch.next.mutable_shards()->rbegin()->set_next(changes.next());
  // The time in the answer is that of the child, whose records come later.
  if (!changes.split()) batch.marks[shard.id()] = mark;
  if (is_at_end || changes.split()) batch.ended[shard.id()] = changes.next();
}

void Sender::TakeReads(const std::shared_ptr<Batch>& batch) {
  batch->next = link_;
  batch->next.clear_shards();
  size_t read = 0;
  for (int i = 0; i < link_.shards_size(); ++i) {
    if (read < batch->shards.size() && batch->shards[read] == i) {
      TakeShard(link_.shards(i), batch->responses[read++], *batch);
    } else {
      *batch->next.add_shards() = link_.shards(i);
    }
  }
  if (batch->responses.size() > read) {
    data::v1::Response& scan = batch->responses.back();
    if (scan.error() == data::v1::ERROR_NONE) {
      for (std::string& record : *scan.mutable_page()->mutable_items())
        batch->records.push_back(std::move(record));
      batch->next.set_scanned_to(scan.page().last_evaluated_key());
      batch->next.set_is_scanning(!batch->next.scanned_to().empty());
      if (!batch->next.is_scanning()) batch->next.set_has_all(true);
    } else {
      batch->error = scan.message();
    }
  }
  batch->responses.clear();
  if (!batch->is_trimmed) return SendNext(batch);
  RARE_BRANCH("regions: a trimmed log starts a scan");
  synced_at_ = Now() - Lag();
  marks_.clear();
  watched_since_.clear();
  link_.clear_shards();
  if (MUTANT("skips-trimmed")) {
    PlaceShards();
    link_.set_is_scanning(!link_.has_all());
  }
  Pause(kSendRetryPause);
}

void Sender::SendNext(const std::shared_ptr<Batch>& batch) {
  if (batch->sent == batch->records.size()) return Finish(*batch);
  v1::RegionRequest request;
  request.set_region(peer_.region());
  request.set_table(table_.name());
  request.set_from_member(ReplicationOf(table_).self());
  request.set_to_member(peer_.id());
  request.set_incarnation(link_.incarnation());
  for (size_t bytes = 0; batch->sent < batch->records.size() && bytes < kCallBytesMax;) {
    bytes += batch->records[batch->sent].size();
    request.add_records(std::move(batch->records[batch->sent++]));
  }
  term_.CallPeer("WriteReplica", std::move(request), kWriteCallTimeout,
                 [weak = weak_from_this(), batch](const absl::StatusOr<v1::RegionResponse>& sent) {
                   const auto self = weak.lock();
                   if (self == nullptr) return;
                   if (sent.ok()) return self->SendNext(batch);
                   self->error_ = std::string(sent.status().message());
                   self->retry_pause_ =
                       std::clamp(2 * self->retry_pause_, kSendRetryPause, kSendRetryPauseMax);
                   self->Pause(self->retry_pause_);
                 });
}

void Sender::Finish(Batch& batch) {
  retry_pause_ = Duration(0);
  link_ = std::move(batch.next);
  int64_t through_us = INT64_MAX;
  std::map<uint64_t, Mark> marks = std::move(batch.marks);
  for (const Shard& shard : link_.shards()) {
    const Mark before = MarkOf(shard.id());
    Mark& mark = marks.try_emplace(shard.id(), before).first->second;
    mark.through_us = std::max(mark.through_us, before.through_us);
    through_us = std::min(through_us, mark.through_us);
  }
  marks_ = std::move(marks);
  if (!link_.is_scanning())
    link_.set_sent_through_us(std::max(link_.sent_through_us(), through_us));
  error_ = std::move(batch.error);
  if (error_.empty()) advanced_at_ = Now();
  for (const auto& [shard, next] : batch.ended) Watch(shard, next);
  Pause(error_.empty() ? Duration(0) : kSendRetryPause);
}

void Sender::Watch(uint64_t shard, uint64_t next) {
  v1::Stream log;
  log.set_table_id(table_.id());
  log.set_id(ReplicationOf(table_).id());
  const Duration since = watched_since_[shard] = Now();
  term_.parts().watcher.Await(log, shard, next,
                              [weak = weak_from_this(), shard, next, since](bool is_quiet) {
                                const auto self = weak.lock();
                                if (self == nullptr) return;
                                const auto watch = self->watched_since_.find(shard);
                                if (watch != self->watched_since_.end() && watch->second == since)
                                  self->EndWatch(shard, next, is_quiet);
                              });
}

// A quiet shard is still read if only a read can show that it is drained, or advance its time.
void Sender::EndWatch(uint64_t shard, uint64_t next, bool is_quiet) {
  Mark mark = MarkOf(shard);
  if (is_quiet) {
    mark.synced_at = Now();
    marks_[shard] = mark;
    if (is_idle_) advanced_at_ = Now();
    if (mark.is_drained && Now() < mark.time_due_at) return Watch(shard, next);
  }
  watched_since_.erase(shard);
  if (std::exchange(is_idle_, false)) Pause(Duration(0));
}

}  // namespace ringleader::regions
