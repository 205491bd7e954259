#include "node/partition/partition.h"

#include <utility>

#include "client/serving/activity/table_metrics.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "node/execution/reads.h"
#include "node/partition/state/stream_reads.h"

namespace ringleader {
namespace {

constexpr Duration kSpacePeriod = std::chrono::seconds(1);
// A large child first compacts the files that it has inherited, and may split again meanwhile.
constexpr Duration kForeignPurgeAfter = std::chrono::seconds(10);
constexpr uint64_t kPromptlyPurgedBytesMax = 64 << 20;
// A partition with more of the ring is likely to split, and each child rewrites the files at its
// edges.
constexpr uint64_t kWideTokens = UINT64_MAX / 5;
constexpr Duration kPurgeStepMax = std::chrono::milliseconds(10);

bool IsWrite(const data::v1::Request& request) {
  return request.has_put() || request.has_delete_() || request.has_update() ||
         request.has_deliver_index() || request.has_transact_write() || request.has_internal();
}

// The write of another region is ordered by its stamp alone.
bool MayRequireUnchanged(const data::v1::Request& request) {
  return (request.has_put() || request.has_delete_() || request.has_update()) &&
         !request.has_stamp();
}

bool IsRead(const data::v1::Request& request) {
  return serving::TableAccessOf(request) == serving::TableAccess::kRead;
}

}  // namespace

Partition::Partition(const PartitionPlace& place, replication::GroupId group,
                     std::unique_ptr<Store> store)
    : place_(place),
      group_(group),
      state_(place_, group, std::move(store)),
      requests_(place_, state_),
      context_{place_, group, state_, requests_, waiters_},
      hasher_(context_),
      usage_(context_),
      reads_(context_, usage_,
             [this] { return leader_ == nullptr ? nullptr : &leader_->reservations(); }),
      orphans_(std::make_shared<OrphanedBatches>(context_)) {}

absl::StatusOr<std::unique_ptr<Partition>> Partition::Open(
    const PartitionPlace& place, replication::GroupId group, absl::string_view directory,
    const replication::AppliedState& initial, const std::optional<model::TokenRange>& range) {
  StoreState first{.applied = initial, .previous = initial.last.index};
  // Without a first position it is a learner that waits for a snapshot, which brings the range.
  if (initial.last.index > 0) first.range = range;
  StorePlace store_place = place.store;
  store_place.keeps_files_small = range.has_value() && range->last - range->first > kWideTokens;
  ASSIGN_OR_RETURN(std::unique_ptr<Store> store, Store::Open(store_place, directory, first));
  std::unique_ptr<Partition> partition(new Partition(place, group, std::move(store)));
  RETURN_IF_ERROR(partition->state_.Load());
  partition->hasher_.LoadCursor();
  place.registry.Opened(group, partition.get(), partition->state().range);
  place.registry.TablesLoaded(group, partition->tables());
  if (const std::optional<Seal>& seal = partition->state_.seal())
    place.registry.Sealed(group, *seal);
  place.registry.SetBoundary(group, partition->state_.boundary());
  partition->integrity_.Publish();
  return partition;
}

Partition::~Partition() {
  place_.registry.Closed(group_, this);
  if (place_.store.metrics != nullptr) place_.store.metrics->Closed(this);
  // An unanswered fill would end its session.
  for (auto& [load, fill] : loading_fills_) {
    if (fill.has_value()) held_fills_.push_back(*std::move(fill));
  }
  for (const CacheFill& fill : held_fills_) {
    place_.cache_sessions->Send(fill.session, 0,
                                FilledEvent(fill.number, ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                                                       "the replica was closed")));
  }
  if (leader_ == nullptr) return;
  const data::v1::Response unknown = ClosedBeforeOutcome();
  leader_->End(ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the replica was closed"), &unknown);
}

void Partition::LeadershipBegan(replication::Term term, const Instant& quiet_since) {
  CHECK(leader_ == nullptr) << "two terms at once";
  ReportSoon();
  if (state_.seal().has_value()) return;
  leader_ = std::make_unique<PartitionLeader>(context_, term, quiet_since, orphans_);
}

void Partition::ReportSoon() const {
  if (place_.background != nullptr) place_.background->report_soon();
}

void Partition::LeadershipEnded(replication::Term term) {
  if (leader_ == nullptr) return;
  CHECK_EQ(leader_->term(), term);
  leader_->End(ErrorResponse(data::v1::ERROR_UNAVAILABLE, "leadership of the partition ended"),
               nullptr);
  leader_ = nullptr;
  state_.redis_key_counts().Clear();  // a follower's counters would read the disk for each write
}

// Refuses a request that this replica cannot serve in any state. Returns true if the request may go
// on.
bool Partition::CheckRequest(const ReplicaPointer& replica, PendingRequest& pending) {
  const data::v1::Request& request = pending.request;
  if (requests_.IsPastItsTime(pending)) {
    RefuseRequest(pending, PastItsTime());
  } else if (!IsWrite(request) && !IsRead(request)) {
    RefuseRequest(pending,
                  ErrorResponse(data::v1::ERROR_VALIDATION, "the request has no operation"));
  } else if (request.has_unchanged() && !MayRequireUnchanged(request)) {
    RefuseRequest(pending, ErrorResponse(data::v1::ERROR_VALIDATION,
                                         "`unchanged` is valid only in a put, a delete, an update "
                                         "or a part of a transaction"));
  } else if (state_.seal().has_value()) {
    RefuseRequest(pending, PartitionHasSplit());
  } else if (state_.store().damage().is_outvoted()) {
    RefuseRequest(pending, StorageDamaged());
  } else if (!state().range.has_value() || (IsWrite(request) && leader_ == nullptr)) {
    RefuseRequest(pending, context_.WrongRoute(replica));
  } else {
    return true;
  }
  return false;
}

void Partition::Execute(const ReplicaPointer& replica, std::vector<PendingRequest> requests) {
  const Turn turn = BeginTurn(replica);
  std::vector<PendingRequest> reads;
  for (PendingRequest& pending : requests) {
    if (!CheckRequest(replica, pending)) continue;
    usage_.Count(pending.request, IsWrite(pending.request));
    if (IsWrite(pending.request)) {
      leader_->Write(turn, std::move(pending));
    } else {
      const data::v1::ReadChanges& read = pending.request.read_changes();
      if (read.advance_time() && leader_ != nullptr && requests_.TakesDeletes()) {
        if (ReadsArchive(read, state_)) leader_->pipeline(turn).RaiseTime(read.raise_time_us());
        leader_->pipeline(turn).Building();
      }
      if (pending.request.query().has_prefix() && leader_ != nullptr)
        leader_->ChangeHold(turn, pending.request);
      reads.push_back(std::move(pending));
    }
  }
  if (!reads.empty()) reads_.Execute(replica, leader_ != nullptr, std::move(reads));
  if (leader_ != nullptr) leader_->FollowWrites(turn);
}

void Partition::ProposeTable(const ReplicaPointer& replica, const TableRecord& table) {
  if (leader_ != nullptr) leader_->ProposeTable(BeginTurn(replica), table);
}

void Partition::HandOver(const ReplicaPointer& replica, replication::ReplicaId to) {
  if (leader_ != nullptr) return leader_->HandOver(BeginTurn(replica), to);
  // A split waits for a move that removes this replica, and the move for this transfer. No cache
  // lease outlives the seal.
  if (state_.seal().has_value()) replica->Transfer(to, [](const absl::Status&) {});
}

// The range serves nothing while its replicas flush for the children, so all of them flush a large
// memtable before the seal. Returns true if they have had time for that.
bool Partition::FlushForSplit() {
  constexpr uint64_t kSmallBytes = 8 << 20;
  constexpr Duration kFlushTime = std::chrono::milliseconds(500);
  constexpr Duration kFlushAgainAfter = std::chrono::seconds(10);
  if (snapshot_bytes() + replay_bytes() < kSmallBytes) return true;
  const Instant now = context_.Now();
  if (!flushed_for_split_.has_value() ||
      WaiterElapsed(*flushed_for_split_, now) > kFlushAgainAfter) {
    flushed_for_split_ = now;
    state_.store().StartFlush();
  }
  return WaiterElapsed(*flushed_for_split_, now) >= kFlushTime;
}

// The files of level 0 span all tokens, so both children would keep them, and then purge them key
// by key. Each replica empties that level once for a split, if it holds much.
bool Partition::IsEmptyingLevelZero() {
  constexpr uint64_t kSharedBytesMax = 8 << 20;
  Store& store = state_.store();
  if (store.reclaimer() == nullptr || IsDiskTight()) return false;
  if (emptied_for_split_ != split_awaits_compaction_) {
    if (store.Measure().bytes[0] + replay_bytes() <= kSharedBytesMax) return false;
    emptied_for_split_ = split_awaits_compaction_;
    store.reclaimer()->RequestLevelZero();
  }
  return !store.reclaimer()->IsIdle();
}

// A split adds three files to level 0, which both children inherit. With too many, their writes
// would be paced, and their creation would wait for a compaction while the range serves nothing.
// Compactions that always lag must not prevent the split that would cure them.
bool Partition::IsCompactedForSplit() {
  constexpr int kCalmFilesMax = 4;
  constexpr int kFilesMax = 8;
  constexpr Duration kCalmAwaitedFor = std::chrono::seconds(10);
  const Instant now = context_.Now();
  if (!split_awaits_compaction_.has_value() ||
      WaiterElapsed(*split_awaits_compaction_, now) > 6 * kCalmAwaitedFor)
    split_awaits_compaction_ = now;
  const bool has_waited = WaiterElapsed(*split_awaits_compaction_, now) >= kCalmAwaitedFor;
  if (!has_waited && IsEmptyingLevelZero()) return false;
  const int own_flushes = flushed_for_split_.has_value() ? 1 : 0;
  return state_.store().LevelZeroFiles() <= (has_waited ? kFilesMax : kCalmFilesMax) + own_flushes;
}

void Partition::BeginSeal(const ReplicaPointer& replica, model::Token token, bool by_load) {
  if (!IsCompactedForSplit() || !FlushForSplit() || leader_ == nullptr) return;
  const model::TokenRange range = *state().range;
  if (token == 0) {
    const auto median = by_load ? usage_.MedianOfLoad() : usage_.MedianOfBytes();
    token = median.value_or(range.first + (range.last - range.first) / 2 + 1);
  }
  if (token > range.first && token <= range.last) leader_->BeginSeal(BeginTurn(replica), token);
}

void Partition::CloseShard(const ReplicaPointer& replica, uint64_t after) {
  if (leader_ != nullptr && state_.boundary() <= after && requests_.TakesWrites())
    leader_->ProposeBoundary(BeginTurn(replica));
}

// The pipeline has proposed nothing after the seal, so the waiting writes were not executed.
void Partition::EndForSplit() {
  place_.registry.Sealed(group_, *state_.seal());
  state_.store().StopCompacting();
  ReportSoon();
  if (leader_ == nullptr) return;
  RARE_BRANCH("split: a partition is sealed");
  leader_->End(PartitionHasSplit(), nullptr);
  leader_ = nullptr;
}

absl::Status Partition::Apply(absl::Span<const replication::Entry> entries) {
  if (place_.options.before_apply) place_.options.before_apply(group_, entries);
  const uint64_t boundary = state_.boundary();
  const Instant began = context_.Now();
  for (auto rest = entries; !rest.empty();) {
    ASSIGN_OR_RETURN(const std::optional<model::KeyRange> to_hash, state_.ApplySome(&rest));
    if (to_hash.has_value()) RETURN_IF_ERROR(Hash(*to_hash));
  }
  for (const replication::Entry& entry : entries) {
    if (leader_ != nullptr) leader_->Resolve(entry);
    orphans_->Resolve(entry);
  }
  usage_.AddTimes(WaiterElapsed(began, context_.Now()), Duration(0));
  if (state_.boundary() != boundary) {
    // The readers of the closed shards wait until the map has the boundary.
    place_.registry.SetBoundary(group_, state_.boundary());
    if (leader_ != nullptr) ReportSoon();
  }
  if (state_.seal().has_value()) EndForSplit();
  if (leader_ != nullptr) leader_->replies().Release();
  reads_.ReleaseLocked();
  reads_.ReleaseReads();
  if (leader_ == nullptr) return absl::OkStatus();
  const Turn turn = BeginTurn(nullptr);
  ExpireSessions(turn);
  leader_->Applied(turn);
  RetryHeldFills();
  return absl::OkStatus();
}

// A replica that cannot read the range reports no hash for it.
absl::Status Partition::Hash(const model::KeyRange& range) {
  if (range.start == kMergeMark) {
    integrity_.MarkApplied();
    return absl::OkStatus();
  }
  const absl::Status hashed = hasher_.HashRange(range);
  return IsUnreadable(hashed) ? absl::OkStatus() : Annotate(hashed, "hashing a range");
}

void Partition::ProposeMergeMark(const ReplicaPointer& replica) {
  if (leader_ == nullptr) return;
  const Turn turn = BeginTurn(replica);
  leader_->pipeline(turn).Building().effects.Hash(kMergeMark, kMergeMark);
}

bool Partition::RecordDamage(const absl::Status& why) {
  state_.store().damage().NoteUnreadable(why);
  return true;
}

absl::StatusOr<replication::AppliedState> Partition::TryCapture(absl::string_view directory,
                                                                replication::Index index_min) {
  RETURN_IF_ERROR(integrity_.CheckSource());
  return state_.store().TryCapture(directory, index_min);
}

absl::StatusOr<replication::AppliedState> Partition::Capture(absl::string_view directory) {
  RETURN_IF_ERROR(integrity_.CheckSource());
  RETURN_IF_ERROR(state_.store().Capture(directory));
  return state().applied;
}

void Partition::Maintain(const ReplicaPointer& replica) {
  const Instant now = context_.Now();
  orphans_->Expire(now);
  reads_.searches().Maintain(/*leads=*/leader_ != nullptr);
  reads_.ReleaseLocked();
  GiveUpSlowLoads(replica);
  RetryHeldFills();
  if (state_.seal().has_value()) {
    state_.store().StopCompacting();
  } else {
    if (const absl::Status begun = state_.SortBuckets(); !begun.ok())
      LogWarning("partition ", group_, ": sorting a bucket's keys: ", begun.ToString());
    Purge(replica);
    MaintainReceipts(now);
    state_.store().Reclaim();
  }
  state_.store().Maintain(/*leads=*/leader_ != nullptr);
  for (const RequestTimes& times :
       {reads_.TakeTimes(), leader_ == nullptr ? RequestTimes() : leader_->TakeWriteTimes()})
    usage_.AddTimes(times.evaluated, times.parked);
  usage_.Maintain(now, leader_ != nullptr);
  MeasureStore(now);
  const Turn turn = BeginTurn(replica);
  if (leader_ != nullptr) MaintainLeader(turn);
  TendFailure(replica, now);
  integrity_.Maintain();
  if (const auto successor = integrity_.TakeSuccessor(*replica)) HandOver(replica, successor);
  if (leader_ != nullptr) leader_->Maintain(turn);
}

bool Partition::IsDiskTight() const {
  return place_.store.budgets != nullptr && place_.store.budgets->memtables.IsDiskTight();
}

void Partition::MaintainReceipts(const Instant& now) {
  if (!state_.store().failure().ok() || state_.store().damage().is_damaged() || IsCongested())
    return;
  const absl::Status status = state_.receipts().Maintain(now, IsDiskTight());
  if (!status.ok()) LogWarning("partition ", group_, ": keeping receipts: ", status.ToString());
}

// Each step is a task of its own, so requests are served in between. A step that has waited for the
// disk ends early, and the next one leaves the applier alone for as long. The keys of buckets are
// sorted in the same steps, once nothing is left to purge.
void Partition::Purge(const ReplicaPointer& replica) {
  const bool sorts =
      state_.key_order().has_work() && !state_.seal().has_value() && requests_.TakesWrites();
  if (is_purge_posted_ || (state_.tables_to_purge() == 0 && !sorts) || IsCongested()) return;
  if (WaiterElapsed(opened_, context_.Now()) >= kForeignPurgeAfter ||
      state_.store().ApproximateBytes() <= kPromptlyPurgedBytesMax || IsDiskTight())
    state_.purger().EndPostponement();
  BackgroundScheduler* const scheduler =
      place_.background == nullptr ? nullptr : &place_.background->scheduler;
  if (scheduler != nullptr && !scheduler->Admit(Budget::kPurging, {group_, 0})) return;
  int keys_max = place_.options.purge_keys_max;
  if (scheduler != nullptr)
    keys_max = static_cast<int>(scheduler->Scaled(Budget::kPurging, keys_max));
  const auto elapsed = [&, began = context_.Now()] { return WaiterElapsed(began, context_.Now()); };
  const auto is_late = [&] { return elapsed() >= kPurgeStepMax; };
  absl::StatusOr<int> keys = state_.purger().Step(keys_max, is_late);
  if (keys.value_or(1) == 0 && sorts) keys = state_.key_order().Step(keys_max, is_late);
  if (!keys.ok()) LogWarning("partition ", group_, ": purging: ", keys.status().ToString());
  if (scheduler == nullptr || keys.value_or(0) == 0) return;
  scheduler->Charge(Budget::kPurging, {group_, 0}, *keys);
  is_purge_posted_ = true;
  auto next = [&registry = place_.registry, replica] {
    Partition* const partition = registry.Open(replica->group());
    if (partition == nullptr) return;
    partition->is_purge_posted_ = false;
    partition->Purge(replica);
  };
  if (const Duration time = elapsed(); time >= kPurgeStepMax) {
    replica->applier().PostAfter(time, std::move(next));
  } else {
    replica->applier().Post(std::move(next));
  }
}

// Write sessions expire only when entries advance the replicated time, and only a few in each
// entry. A partition that has many therefore proposes empty entries.
void Partition::ExpireSessions(const Turn& turn) {
  if (sessions() >= place_.options.sessions_crowded && state_.store().failure().ok() &&
      state_.sessions().AnyExpired(leader_->pipeline(turn).ElapsedMicros())) {
    leader_->pipeline(turn).Building();
  }
}

void Partition::MaintainLeader(const Turn& turn) {
  WritePipeline& pipeline = leader_->pipeline(turn);
  ExpireSessions(turn);
  const auto range = hasher_.NextRange(leader_->term(), pipeline.ElapsedMicros());
  if (!range.ok()) {
    LogWarning("partition ", group_, ": choosing a range to hash: ", range.status().ToString());
  } else if (range->has_value()) {
    pipeline.Building().effects.Hash((*range)->start, (*range)->limit);
  }
}

// A store that failed is closed and opened again: there may be no entry whose application would
// tell. One that found no space can be read, and could not be opened without: it waits for some.
// Meanwhile its leader makes no entry that it could not apply, and the node counts as full.
void Partition::TendFailure(const ReplicaPointer& replica, const Instant& now) {
  const absl::Status& failure = state_.store().failure();
  if (failure.ok()) return;
  if (absl::IsResourceExhausted(failure)) {
    if (space_sought_.has_value() && WaiterElapsed(*space_sought_, now) < kSpacePeriod) return;
    const bool is_first = !space_sought_.has_value();
    space_sought_ = now;
    if (const absl::Status found = state_.store().FindSpace(); absl::IsResourceExhausted(found)) {
      RARE_BRANCH("store: without space it is read");
      if (!is_first) return;
      LogWarning("partition ", group_, " is only read until there is space: ", failure.ToString(),
                 "; ", found.message());
      waits_for_space_.emplace(place_.admission);
      return;
    }
  }
  replica->StateFailed(failure);
}

void Partition::MeasureStore(const Instant& now) {
  StorageMetrics* const metrics = place_.store.metrics;
  if (metrics == nullptr || !state_.store().failure().ok()) return;
  const bool due = HolderElapsed(measured_, now) >= StorageMetrics::kMeasurePeriod;
  if (std::exchange(ever_measured_, true) && !due) return;
  measured_ = now;
  metrics->Measured(this, state_.store().Measure());
}

}  // namespace ringleader
