#include "jobs/regions/sender.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/routing/reads/paged_scan.h"
#include "client/routing/reads/stream_follower.h"
#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "jobs/regions/backdated.h"
#include "jobs/regions/removed_items.h"
#include "model/item_codec.h"

namespace ringleader::regions {
namespace {

using Shard = v1::ReplicaLink::Shard;

// Each page has at most 1 MiB, so this bounds the memory of a batch.
constexpr size_t kBatchShardsMax = 32;
constexpr size_t kCallBytesMax = 2 << 20;
constexpr size_t kCallBytesFirst = 256 << 10;
constexpr size_t kCallBytesMin = 8 << 10;
// Calls grow while they take less than this, and shrink when they take twice as long. Reports share
// the link, and must not wait behind them for long.
constexpr Duration kQuickCall = std::chrono::seconds(1);
// A single record cannot shrink, so its call gets a second more for this many bytes.
constexpr size_t kSlowBytesPerSecond = 8 << 10;
constexpr uint32_t kShardReadTimeoutMs = 2000;
constexpr Duration kWriteCallTimeout = std::chrono::seconds(16);
constexpr Duration kSendRetryPause = std::chrono::milliseconds(250);
// A watch ends at the first record, so its shard counts as delivered until its answer is overdue.
constexpr Duration kWatchOverdue = 2 * jobs::StreamWatcher::kPeriod;

}  // namespace

struct Sender::Batch {
  Duration began{0};
  std::vector<int> shards = {};  // indexes in the link, ascending
  v1::ReplicaLink next = {};
  std::map<uint64_t, Mark> marks = {};
  std::vector<std::string> records = {};
  size_t sent = 0;
  std::map<uint64_t, uint64_t> ended = {};  // the next position of the shards read to their end
  bool is_trimmed = false;
  std::string error = {};
};

Sender::Sender(const jobs::WorkContext& context, const RegionLimits& limits, PeerClient& client,
               const v1::SenderDefinition& definition, v1::ReplicaLink link)
    : context_(context),
      runtime_(context.runtime),
      limits_(limits),
      client_(client),
      table_(definition.table()),
      peer_{definition.peer(), definition.peer_revision()},
      is_part_(definition.is_part()),
      backdated_(definition.backdated()),
      link_(std::move(link)),
      synced_at_(Now()),
      advanced_at_(synced_at_),
      began_(synced_at_),
      call_bytes_(kCallBytesFirst) {
  scope_.Spawn(Run());
}

v1::WorkReport Sender::Report(bool /*needs_state*/) {
  v1::WorkReport report;
  report.set_state(link_.SerializeAsString());
  report.set_records(sent_records_);
  report.set_lag_ms(jobs::MillisOf(Lag()));
  report.set_stall_ms(jobs::MillisOf(Now() - advanced_at_));
  report.set_error(model::Readable(error_));
  report.set_is_drained(IsDrained());
  report.set_awaits_table(awaits_table_);
  // The clock catches up while an idle shard is not read.
  for (const auto& [shard, mark] : marks_)
    report.set_ahead_ms(std::max(report.ahead_ms(), jobs::MillisOf(mark.ahead_until - Now())));
  return report;
}

Sender::Mark Sender::MarkOf(uint64_t shard) const {
  const auto mark = marks_.find(shard);
  if (mark != marks_.end()) return mark->second;
  return {.synced_at = synced_at_, .time_due_at = began_ + limits_.forget_period / 4};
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

async::Task<> Sender::Run() {
  while (true) {
    const Duration pause = co_await Step();
    co_await runtime_.Sleep(pause);
  }
}

// A partition of an old map may have split. Its children are then read from their beginning.
void Sender::PlaceShards() {
  for (const v1::Partition* partition : runtime_.Map().partitions()) {
    Shard& shard = *link_.add_shards();
    client::ShardPosition{partition->id(), partition->first_token()}.StoreIn(shard);
    shard.set_is_unplaced(true);
  }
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
  const client::StreamFollower log{table_.id(), ReplicationOf(table_).id()};
  const auto position = client::ShardPosition::Of(shard);
  const auto limit = std::max<uint32_t>(1, limits_.batch_records / batch.shards.size());
  data::v1::Request request =
      shard.is_unplaced() ? log.ReadEnd(position) : log.Read(position, limit);
  request.mutable_read_changes()->set_advance_time(batch.began >= MarkOf(shard.id()).time_due_at);
  return request;
}

data::v1::Request Sender::ScanRequest() const {
  data::v1::Request request =
      client::PagedScan{table_.id(), link_.scanned_to(), limits_.batch_records}.Next();
  data::v1::Scan& scan = *request.mutable_scan();
  scan.mutable_stamped()->set_replication(ReplicationOf(table_).id());
  if (link_.has_all()) scan.mutable_stamped()->set_region(SelfOf(ReplicationOf(table_)).region());
  return request;
}

async::Task<Duration> Sender::Step() {
  if (link_.shards().empty() && !is_part_) PlaceShards();
  if (link_.shards().empty() || !context_.MayCall()) co_return kSendRetryPause;
  Batch batch{Now(), TakeDueShards()};
  std::vector<data::v1::Request> requests;
  requests.reserve(batch.shards.size() + 1);
  for (const int index : batch.shards) requests.push_back(ShardRequest(link_.shards(index), batch));
  if (link_.is_scanning() && std::ranges::none_of(link_.shards(), &Shard::is_unplaced))
    requests.push_back(ScanRequest());
  is_idle_ = requests.empty();
  if (is_idle_) {
    co_await readable_.Wait();
    co_return Duration(0);
  }
  for (data::v1::Request& request : requests) request.set_timeout_ms(kShardReadTimeoutMs);
  std::vector<data::v1::Response> responses = co_await runtime_.ExecuteAll(std::move(requests));
  TakeReads(std::move(responses), batch);
  if (batch.is_trimmed) {
    RestartWithScan();
    co_return kSendRetryPause;
  }
  while (batch.sent < batch.records.size()) {
    const absl::Status sent = co_await SendNext(batch);
    error_ = sent.ok() ? batch.error : std::string(sent.message());
    if (sent.ok()) continue;
    // On a thin link a batch takes many calls, so one that has begun is kept.
    const Duration pause = backoff_.Next(runtime_.random());
    if (batch.sent == 0) co_return pause;
    co_await runtime_.Sleep(pause);
  }
  Finish(batch);
  co_return error_.empty() ? Duration(0) : kSendRetryPause;
}

// Adds the shard's successors in the link to `batch.next`.
void Sender::TakeShard(const Shard& shard, data::v1::Response& response, Batch& batch) {
  data::v1::Changes& changes = *response.mutable_changes();
  const client::ShardStep step = client::StepAfter(client::ShardPosition::Of(shard), response,
                                                   runtime_.Map().FindSplit(shard.id()));
  const bool has_ended = step.state == client::ShardStep::kClosed;
  if (response.error() != data::v1::ERROR_NONE || has_ended) {
    batch.is_trimmed |= step.state == client::ShardStep::kTrimmed;
    batch.error = has_ended ? "the change log has ended" : response.message();
    *batch.next.add_shards() = shard;
    return;
  }
  Mark before = MarkOf(shard.id());
  // A time that is far ahead of the clock says nothing about a record's age.
  const auto time_of = [&](int64_t time_us) {
    const Duration age = std::chrono::microseconds(changes.clock_us() - time_us);
    return age < -std::chrono::seconds(1) ? before.synced_at
                                          : batch.began - std::max(age, Duration(0));
  };
  // The scan may have begun under an earlier leader.
  if (link_.is_scanning() && link_.sent_through_us() != 0)
    synced_at_ = std::min(synced_at_, time_of(link_.sent_through_us()));
  const bool is_at_end = step.state != client::ShardStep::kHasMore;
  Mark mark{.synced_at = batch.began,
            .through_us = changes.complete_through_us(),
            .time_due_at = batch.began < before.time_due_at
                               ? before.time_due_at
                               : batch.began + limits_.forget_period / 4};
  mark.ahead_until =
      batch.began + std::chrono::microseconds(response.time_us() - changes.clock_us());
  mark.is_drained = !changes.split() && is_at_end && mark.through_us >= response.time_us();
  if (!changes.records().empty()) {
    if (!std::exchange(before.is_waiting, true))
      before.synced_at = time_of(changes.records(0).time_us());
    marks_[shard.id()] = before;
    if (!is_at_end) mark.synced_at = time_of(changes.records().rbegin()->time_us());
  }
  for (const data::v1::ChangeRecord& record : changes.records())
    batch.records.push_back(record.SerializeAsString());
  for (const client::ShardPosition& next : step.next) next.StoreIn(*batch.next.add_shards());
  if (step.state == client::ShardStep::kSplit) {
    RARE_BRANCH("regions: a sender follows a split");
    for (const client::ShardPosition& child : step.next)
      batch.marks[child.id] = {.synced_at = before.synced_at, .time_due_at = before.time_due_at};
    return;
  }
  // The time in the answer is that of the child, whose records come later.
  if (!changes.split()) batch.marks[shard.id()] = mark;
  if (is_at_end) batch.ended[shard.id()] = changes.next();
}

void Sender::TakeReads(std::vector<data::v1::Response> responses, Batch& batch) {
  batch.next = link_;
  batch.next.clear_shards();
  size_t read = 0;
  for (int i = 0; i < link_.shards_size(); ++i) {
    if (read < batch.shards.size() && batch.shards[read] == i) {
      TakeShard(link_.shards(i), responses[read++], batch);
    } else {
      *batch.next.add_shards() = link_.shards(i);
    }
  }
  if (responses.size() > read) {
    data::v1::Response& scan = responses.back();
    if (scan.error() == data::v1::ERROR_NONE) {
      for (std::string& record : *scan.mutable_page()->mutable_items())
        batch.records.push_back(std::move(record));
      batch.next.set_scanned_to(scan.page().last_evaluated_key());
      batch.next.set_is_scanning(!batch.next.scanned_to().empty());
      if (!batch.next.is_scanning()) batch.next.set_has_all(true);
    } else {
      batch.error = scan.message();
    }
  }
}

void Sender::RestartWithScan() {
  RARE_BRANCH("regions: a trimmed log starts a scan");
  synced_at_ = Now() - Lag();
  marks_.clear();
  watched_since_.clear();
  watches_.emplace();
  link_.clear_shards();
  if (!is_part_ && MUTANT("skips-trimmed")) {
    PlaceShards();
    link_.set_is_scanning(!link_.has_all());
  }
}

async::Task<absl::Status> Sender::SendNext(Batch& batch) {
  v1::RegionRequest request;
  request.set_region(peer_.peer.name());
  request.set_from_region(SelfOf(ReplicationOf(table_)).region());
  request.set_table(table_.name());
  request.set_from_member(ReplicationOf(table_).self());
  request.set_to_member(link_.member());
  request.set_incarnation(link_.incarnation());
  request.set_finds_deleted(ReplicationOf(table_).is_repairing());
  size_t bytes = 0;
  size_t end = batch.sent;
  do {
    bytes += batch.records[end].size();
    request.add_records(batch.records[end++]);
  } while (end < batch.records.size() && bytes + batch.records[end].size() <= call_bytes_);
  for (std::string& record : *request.mutable_records())
    Redate(backdated_, request.from_region(), record);
  const Duration began = Now();
  const Duration timeout =
      kWriteCallTimeout +
      std::chrono::seconds(bytes > call_bytes_ ? bytes / kSlowBytesPerSecond : 0);
  const absl::StatusOr<v1::RegionResponse> answer =
      co_await client_.Call(runtime_, peer_, "WriteReplica", request, timeout);
  if (Now() - began > 2 * kQuickCall) {
    call_bytes_ = std::max(std::min(call_bytes_, bytes) / (answer.ok() ? 2 : 4), kCallBytesMin);
  } else if (answer.ok() && Now() - began < kQuickCall) {
    call_bytes_ = std::clamp(2 * bytes, call_bytes_, kCallBytesMax);
  }
  CO_RETURN_IF_ERROR(answer.status());
  if (request.finds_deleted() && !answer->deleted().empty())
    CO_RETURN_IF_ERROR(co_await RemoveItems(request.records(), answer->deleted()));
  sent_records_ += end - std::exchange(batch.sent, end);
  backoff_.Reset();
  if (batch.error.empty()) advanced_at_ = Now();
  co_return absl::OkStatus();
}

async::Task<absl::Status> Sender::RemoveItems(const Records& records,
                                              const RecordIndexes& indexes) {
  CO_ASSIGN_OR_RETURN(const Records tombstones, TombstonesOf(table_, records, indexes));
  if (!MUTANT("repair-keeps-no-copy")) {
    const absl::Status kept = co_await KeepRemovedItems(runtime_, table_, records, indexes);
    awaits_table_ = absl::IsNotFound(kept);
    CO_RETURN_IF_ERROR(kept);
  }
  LogInfo("the repair of table ", table_.name(), " removes ", indexes.size(), " items that ",
          peer_.peer.name(), " lacks");
  co_return co_await ApplyRecords(runtime_, table_, tombstones);
}

void Sender::Finish(Batch& batch) {
  CHECK_EQ(batch.sent, batch.records.size()) << "the link would pass undelivered records";
  CHECK(!batch.next.shards().empty());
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
  for (const auto& [shard, next] : batch.ended) watches_->Spawn(Watch(shard, next));
}

// A quiet shard is still read if only a read can show that it is drained, or advance its time.
async::Task<> Sender::Watch(uint64_t shard, uint64_t next) {
  CHECK(!watched_since_.contains(shard));
  v1::Stream log;
  log.set_table_id(table_.id());
  log.set_id(ReplicationOf(table_).id());
  while (true) {
    watched_since_[shard] = Now();
    const bool is_quiet = co_await runtime_.StaysQuiet(log, shard, next);
    if (!is_quiet) break;
    Mark& mark = marks_.at(shard);
    mark.synced_at = Now();
    if (is_idle_) advanced_at_ = Now();
    if (!mark.is_drained || Now() >= mark.time_due_at) break;
  }
  watched_since_.erase(shard);
  readable_.Notify();
}

}  // namespace ringleader::regions
