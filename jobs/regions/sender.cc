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
constexpr int kBatchShardsMax = 32;
constexpr size_t kCallBytesMax = 2 << 20;
constexpr uint32_t kShardReadTimeoutMs = 2000;
constexpr Duration kWriteCallTimeout = std::chrono::seconds(16);
constexpr Duration kSendRetryPause = std::chrono::milliseconds(250);
// The pause between reads is a part of the time since the last record, within these bounds.
constexpr int kIdleTimePerPause = 16;
constexpr Duration kReadPauseMin = std::chrono::milliseconds(2);
constexpr Duration kReadPauseMax = std::chrono::milliseconds(200);

void AddShard(uint64_t id, uint64_t first_token, bool is_unplaced, v1::ReplicaLink& link) {
  Shard& shard = *link.add_shards();
  shard.set_id(id);
  shard.set_first_token(first_token);
  shard.set_is_unplaced(is_unplaced);
}

}  // namespace

struct Sender::Batch {
  Duration began{0};
  int first_shard = 0;
  int shards = 0;
  std::vector<data::v1::Response> responses = {};  // of the shards, and then of the scan
  size_t unanswered = 0;
  v1::ReplicaLink next = {};
  std::map<uint64_t, Mark> marks = {};
  std::vector<std::string> records = {};
  size_t sent = 0;
  bool has_more = false;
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
      sent_at_(synced_at_),
      next_time_at_(synced_at_ + term.parts().limits.forget_period / 4) {}

Duration Sender::Lag() const {
  Duration synced_at = link_.is_scanning() || link_.shards().empty() ? synced_at_ : Now();
  for (const Shard& shard : link_.shards()) {
    const auto mark = marks_.find(shard.id());
    synced_at = std::min(synced_at, mark == marks_.end() ? synced_at_ : mark->second.synced_at);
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

data::v1::Request Sender::ShardRequest(const Shard& shard, size_t shards) const {
  data::v1::Request request;
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(table_.id());
  read.set_stream(ReplicationOf(table_).id());
  read.set_shard(shard.id());
  read.set_first_token(shard.first_token());
  read.set_start(shard.is_unplaced() ? data::v1::ReadChanges::START_LATEST
                                     : data::v1::ReadChanges::START_AT);
  read.set_sequence(shard.next());
  read.set_limit(std::max<uint32_t>(1, term_.parts().limits.batch_records / shards));
  read.set_advance_time(advances_time_);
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
  if (next_shard_ >= link_.shards_size()) next_shard_ = 0;
  if (next_shard_ == 0) {
    advances_time_ = Now() >= next_time_at_;
    if (advances_time_) next_time_at_ = Now() + term_.parts().limits.forget_period / 4;
  }
  const auto batch = std::make_shared<Batch>(
      Batch{Now(), next_shard_, std::min(kBatchShardsMax, link_.shards_size() - next_shard_)});
  std::vector<data::v1::Request> requests;
  requests.reserve(batch->shards + 1);
  for (int i = 0; i < batch->shards; ++i)
    requests.push_back(ShardRequest(link_.shards(next_shard_ + i), batch->shards));
  if (link_.is_scanning() && std::ranges::none_of(link_.shards(), &Shard::is_unplaced))
    requests.push_back(ScanRequest());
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
  const auto time_of = [&](const data::v1::ChangeRecord& record) {
    return batch.began -
           std::chrono::microseconds(std::max<int64_t>(0, changes.clock_us() - record.time_us()));
  };
  const bool is_at_end = changes.next() >= changes.end();
  Mark mark{.synced_at = batch.began, .through_us = changes.complete_through_us()};
  mark.is_drained = !changes.split() && is_at_end && mark.through_us >= response.time_us();
  if (!changes.records().empty()) {
    marks_[shard.id()].synced_at = time_of(changes.records(0));
    if (!is_at_end) mark.synced_at = time_of(*changes.records().rbegin());
  }
  batch.has_more |= !is_at_end;
  for (const data::v1::ChangeRecord& record : changes.records())
    batch.records.push_back(record.SerializeAsString());
  const v1::Split* const split =
      changes.split() ? term_.parts().router.map().FindSplit(shard.id()) : nullptr;
  if (split != nullptr) {
    RARE_BRANCH("regions: a sender follows a split");
    AddShard(split->lower(), split->first_token(), /*is_unplaced=*/false, batch.next);
    AddShard(split->upper(), split->token(), /*is_unplaced=*/false, batch.next);
    for (const uint64_t child : {split->lower(), split->upper()})
      batch.marks[child].synced_at =
          marks_.contains(shard.id()) ? marks_[shard.id()].synced_at : synced_at_;
    return;
  }
  AddShard(shard.id(), shard.first_token(), /*is_unplaced=*/false, batch.next);
  batch.next.mutable_shards()->rbegin()->set_next(changes.next());
  // The time in the answer is that of the child, whose records come later.
  if (!changes.split()) batch.marks[shard.id()] = mark;
}

void Sender::TakeReads(const std::shared_ptr<Batch>& batch) {
  batch->next = link_;
  batch->next.clear_shards();
  for (int i = 0; i < link_.shards_size(); ++i) {
    const int read = i - batch->first_shard;
    if (read >= 0 && read < batch->shards) {
      TakeShard(link_.shards(i), batch->responses[read], *batch);
    } else {
      *batch->next.add_shards() = link_.shards(i);
    }
  }
  if (std::ssize(batch->responses) > batch->shards) {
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
                   self->Pause(kSendRetryPause);
                 });
}

void Sender::Finish(Batch& batch) {
  next_shard_ = batch.first_shard + batch.shards + batch.next.shards_size() - link_.shards_size();
  link_ = std::move(batch.next);
  int64_t through_us = INT64_MAX;
  std::map<uint64_t, Mark> marks = std::move(batch.marks);
  for (const Shard& shard : link_.shards()) {
    const auto known = marks_.find(shard.id());
    const Mark before = known == marks_.end() ? Mark{synced_at_} : known->second;
    Mark& mark = marks.try_emplace(shard.id(), before).first->second;
    mark.through_us = std::max(mark.through_us, before.through_us);
    through_us = std::min(through_us, mark.through_us);
  }
  marks_ = std::move(marks);
  if (!link_.is_scanning())
    link_.set_sent_through_us(std::max(link_.sent_through_us(), through_us));
  error_ = std::move(batch.error);
  if (error_.empty()) advanced_at_ = Now();
  if (!batch.records.empty()) sent_at_ = Now();
  const bool goes_on = batch.has_more || link_.is_scanning() || next_shard_ < link_.shards_size();
  Pause(!error_.empty() ? kSendRetryPause
        : goes_on
            ? Duration(0)
            : std::clamp((Now() - sent_at_) / kIdleTimePerPause, kReadPauseMin, kReadPauseMax));
}

}  // namespace ringleader::regions
