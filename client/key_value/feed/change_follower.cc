#include "client/key_value/feed/change_follower.h"

#include <algorithm>

#include "client/calls/errors.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/open_table.h"
#include "client/routing/reads/shards.h"
#include "client/routing/reads/stream_follower.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/item_codec.h"

namespace ringleader::key_value {
namespace {

constexpr uint32_t kBatchChangesMax = 1000;
constexpr int kBusyShardsMax = 8;
constexpr uint32_t kFeedPageBytes = 512 << 10;
// A feed reports a dead partition before the packages take its server for dead.
constexpr uint32_t kFeedReadTimeoutMs = 3000;
constexpr Duration kReaderPauseMax = std::chrono::seconds(1);
constexpr Duration kFailedReadPause = std::chrono::milliseconds(100);
// A read with this many records shows a busy shard, whose next records are gathered for a moment.
constexpr size_t kBusyShardRecords = 3;
constexpr Duration kGatheringPause = std::chrono::milliseconds(5);
// The records of other prefixes send no notice, but a position must pass them before they are
// trimmed.
constexpr Duration kFeedRefreshPeriod = std::chrono::minutes(1);
constexpr int64_t kPositionRenewalSeconds = 3600;

absl::StatusOr<FeedPosition> PositionToOpen(const OpenedTable& bucket, const BucketPrefix& prefix,
                                            const FeedOptions& options) {
  const client::ClusterMap& map = bucket.runtime().router().map();
  RETURN_IF_ERROR(RequirePrefixes(map, "feeds of changes"));
  if (options.limit == 0 || options.limit > kBatchChangesMax)
    return InvalidForBucket("the limit of a batch must be from 1 to 1,000");
  const client::MapTable* const table = map.FindTable(bucket.name());
  if (table == nullptr) return MakeError(ErrorKind::kTableNotFound, "");
  if (!options.after.empty()) {
    ASSIGN_OR_RETURN(FeedPosition position, ParsePosition(options.after, prefix));
    RETURN_IF_ERROR(CheckPosition(position, map, table->schema));
    return position;
  }
  const model::StreamSchema& stream = table->schema.stream;
  if (!stream.enabled()) return MakeError(ErrorKind::kNotFound, "");
  if (stream.view != StreamView::kNewAndOldImages) return InvalidForBucket(kStreamLacksValues);
  FeedPosition position = FirstPosition(prefix, map, table->schema);
  position.set_delivered_s(bucket.runtime().clock().WallMicros() / 1'000'000);
  return position;
}

// The map may be older than the call that has turned the history on.
void ExplainMissingHistory(const OpenedTable& bucket, Callback<ChangeFollower::Pointer> done) {
  coordinator::v1::TableRequest request;
  request.set_name(bucket.name());
  auto explain = [bucket, reply = std::move(done)](
                     const absl::StatusOr<coordinator::v1::TableResponse>& described) mutable {
    const bool is_behind = described.ok() ? described->table().schema().stream().view() !=
                                                coordinator::v1::STREAM_VIEW_NONE
                                          : client::IsTransient(described.status());
    reply(InBucket(bucket, is_behind ? MakeError(ErrorKind::kUnavailable,
                                                 "its history is not known yet; try again")
                                     : InvalidForBucket("it records no changes; open it with the "
                                                        "option `history` first")));
  };
  bucket.sender().CallOnTable("DescribeTable", bucket.name(), /*sets_expiry=*/false, request,
                              std::move(explain));
}

// Returns nothing for a write that a bucket cannot see, such as the renewal of a kept key.
absl::StatusOr<std::optional<BucketChange>> ChangeOfRecord(const data::v1::ChangeRecord& record,
                                                           const Clock& clock) {
  const bool has_old = !record.old_item().empty();
  const bool has_new = !record.new_item().empty();
  ASSIGN_OR_RETURN(StoredEntry now,
                   DecodeStoredEntry(has_new ? record.new_item() : record.key(), clock));
  BucketChange change{.key = std::move(now.first), .expired = record.expired()};
  if (has_old) {
    ASSIGN_OR_RETURN(StoredEntry old, DecodeStoredEntry(record.old_item(), clock));
    if (has_new && old.second == now.second) return std::nullopt;
    change.old_value = std::move(old.second.value);
  }
  if (has_new) {
    change.expires_at = now.second.expires_at();
    change.value = std::move(now.second.value);
  }
  return change;
}

// Returns the sequence of the first change that the page lacks.
uint64_t SequenceAfterPage(const data::v1::Response& response) {
  return client::FirstSequenceAfter(response.page().position().index());
}

}  // namespace

void ChangeFollower::Open(const OpenedTable& bucket, absl::string_view prefix,
                          const FeedOptions& options, Callback<Pointer> done) {
  absl::StatusOr<BucketPrefix> named = BucketPrefix::Of(bucket, prefix);
  if (!named.ok()) return done(named.status());
  absl::StatusOr<FeedPosition> position = PositionToOpen(bucket, *named, options);
  if (KindOf(position.status()) == ErrorKind::kNotFound)
    return ExplainMissingHistory(bucket, std::move(done));
  if (!position.ok()) return done(InBucket(bucket, position.status()));
  const auto follower = std::make_shared<ChangeFollower>(bucket, *std::move(named),
                                                         *std::move(position), options.limit);
  bucket.runtime().AddCloser(follower->id_, [follower] { follower->Close(); });
  follower->RefreshLater();
  done(follower);
}

ChangeFollower::ChangeFollower(OpenedTable bucket, BucketPrefix prefix, FeedPosition position,
                               uint32_t limit)
    : bucket_(std::move(bucket)),
      prefix_(std::move(prefix)),
      limit_(limit),
      position_(std::move(position)) {
  for (const FeedPosition::Shard& at : position_.shards()) shards_[at.id()] = {at};
  position_.clear_shards();
}

void ChangeFollower::Next(Duration wait, Callback<FeedStep> done) {
  if (is_closed_) return done(Runtime::ClosedError());
  if (waiter_) return done(InvalidForBucket("another call of the feed is under way"));
  waiter_ = std::move(done);
  is_paused_ = false;
  SetTimer(wait);
  Pump();
}

// The timers hold the follower weakly, and need no cancellation.
void ChangeFollower::Close() {
  if (std::exchange(is_closed_, true)) return;
  const Pointer self = shared_from_this();
  runtime_.RemoveCloser(id_);
  for (const auto& [id, shard] : std::exchange(shards_, {})) {
    if (shard.notice != nullptr) shard.notice->Cancel();
  }
  ready_.clear();
  if (waiter_) std::exchange(waiter_, nullptr)(Runtime::ClosedError());
}

// --- Delivering ---------------------------------------------------------------------------------

// The waiter may call Next or Close, so this function can be entered again.
void ChangeFollower::Pump() {
  const Pointer self = shared_from_this();
  while (waiter_ && !ready_.empty()) {
    auto [id, response] = std::move(ready_.front());
    ready_.pop_front();
    absl::StatusOr<Changes> changes = Take(shards_.at(id), std::move(response));
    if (!changes.ok() || !changes->empty()) Answer(std::move(changes));
  }
  if (!is_paused_ && !is_closed_) StartReads();
}

void ChangeFollower::Answer(absl::StatusOr<Changes> changes) {
  SetTimer(kReaderPauseMax);
  Callback<FeedStep> done = std::exchange(waiter_, nullptr);
  if (!changes.ok()) return done(InBucket(bucket_, runtime_.Explain(changes.status())));
  const int64_t now_s = runtime_.clock().WallMicros() / 1'000'000;
  const bool renews =
      changes->empty() && now_s - position_.delivered_s() >= kPositionRenewalSeconds;
  if (renews || !changes->empty()) position_.set_delivered_s(now_s);
  FeedPosition position = position_;
  for (const auto& [id, shard] : shards_) *position.add_shards() = shard.at;
  done(FeedStep{{*std::move(changes), TextOfPosition(position)}, renews});
}

void ChangeFollower::SetTimer(Duration delay) {
  runtime_.executor().Cancel(timer_);
  timer_ = runtime_.executor().PostAfter(delay, [weak = weak_from_this()] {
    if (const Pointer self = weak.lock(); self != nullptr && !self->is_closed_) self->OnTimer();
  });
}

void ChangeFollower::OnTimer() {
  if (waiter_) return Answer(Changes());
  is_paused_ = true;
  for (auto& [id, response] : std::exchange(ready_, {})) Receive(id, std::move(response));
}

void ChangeFollower::RefreshLater() {
  runtime_.executor().PostAfter(kFeedRefreshPeriod, [weak = weak_from_this()] {
    const Pointer self = weak.lock();
    if (self == nullptr || self->is_closed_) return;
    for (auto& [id, shard] : self->shards_) shard.is_due = true;
    self->RefreshLater();
    self->Pump();
  });
}

// --- Reading ------------------------------------------------------------------------------------

// One shard loads at a time, so that a position has few cursors.
void ChangeFollower::StartReads() {
  int busy = 0;
  const Shard* loading = nullptr;
  for (const auto& [id, shard] : shards_) {
    busy += shard.is_busy ? 1 : 0;
    if (!shard.is_loaded() &&
        (loading == nullptr || (loading->at.next() == 0 && shard.at.next() != 0)))
      loading = &shard;
  }
  std::vector<uint64_t> due;
  for (const auto& [id, shard] : shards_) {
    if (shard.is_due && !shard.is_busy && !shard.is_resting &&
        (shard.is_loaded() || &shard == loading))
      due.push_back(id);
  }
  std::rotate(due.begin(), std::ranges::upper_bound(due, last_started_), due.end());
  due.resize(std::min<size_t>(due.size(), std::max(kBusyShardsMax - busy, 0)));
  for (const uint64_t id : due) shards_.at(id).is_busy = true;
  for (const uint64_t id : due) {
    last_started_ = id;
    if (!is_closed_) StartRead(shards_.at(id));
  }
}

// A shard that has split reads its changes to their end, and its children read the pages.
void ChangeFollower::StartRead(Shard& shard) {
  const uint64_t id = shard.at.id();
  if (shard.is_loaded() && shard.wants_notice) return ArmAndRead(shard);
  shard.is_due = false;
  const coordinator::v1::Split* const split = runtime_.router().map().FindSplit(id);
  if (split != nullptr && shard.at.next() == 0) {
    Split(shard, *split);
    return StartReads();
  }
  const bool reads_page = !shard.is_loaded() && !shard.page.has_value() && split == nullptr;
  Send(id, reads_page ? ReadOfPage(shard.at) : ReadOfChanges(shard.at));
}

// The read reports any error.
void ChangeFollower::ArmAndRead(Shard& shard) {
  const uint64_t id = shard.at.id();
  if (shard.notice == nullptr) {
    shard.notice = std::make_shared<PrefixNotice>(runtime_.reads().cache(), prefix_,
                                                  shard.at.first_token(), id_, [this, id] {
                                                    Shard& woken = shards_.at(id);
                                                    woken.is_due = true;
                                                    woken.wants_notice = false;
                                                    if (!is_paused_) StartReads();
                                                  });
  }
  shard.notice->Arm([self = shared_from_this(), id](const absl::Status&) {
    if (self->is_closed_) return;
    Shard& armed = self->shards_.at(id);
    armed.is_due = false;
    self->Send(id, self->ReadOfChanges(armed.at));
  });
}

// The response comes in a task of its own, because a refusal may come at once.
void ChangeFollower::Send(uint64_t id, data::v1::Request request) {
  request.set_timeout_ms(kFeedReadTimeoutMs);
  bucket_.Execute(
      std::move(request), [self = shared_from_this(), id](data::v1::Response&& response) {
        if (self->is_closed_) return;
        self->runtime_.executor().Post([self, id, arrived = std::move(response)]() mutable {
          if (self->is_closed_) return;
          self->Receive(id, std::move(arrived));
          self->Pump();
        });
      });
}

// A newer page would have further changes before it, so a slow reader would never get one.
void ChangeFollower::Receive(uint64_t id, data::v1::Response response) {
  if (!is_paused_ || response.has_page()) {
    ready_.emplace_back(id, std::move(response));
    return;
  }
  Shard& shard = shards_.at(id);
  shard.is_busy = false;
  shard.is_due = true;
}

data::v1::Request ChangeFollower::ReadOfPage(const FeedPosition::Shard& at) const {
  data::v1::Request request = prefix_.Query(at.first_token());
  request.set_wants_time(true);  // so that no cache answers it
  data::v1::Query& query = *request.mutable_query();
  query.set_limit(limit_);
  query.mutable_prefix()->set_stream(position_.stream());
  query.mutable_prefix()->set_bytes_max(kFeedPageBytes);
  if (!at.cursor().empty())
    query.set_exclusive_start_key(model::EncodeItem(BucketItem(bucket_, at.cursor())));
  request.set_table_id(position_.table());
  return request;
}

data::v1::Request ChangeFollower::ReadOfChanges(const FeedPosition::Shard& at) const {
  const client::StreamFollower stream{
      .table = position_.table(), .stream = position_.stream(), .is_background = false};
  data::v1::Request request = stream.Read(client::ShardPosition::Of(at), limit_);
  request.mutable_read_changes()->set_prefix(prefix_.text);
  return request;
}

// --- Taking responses ---------------------------------------------------------------------------

absl::StatusOr<ChangeFollower::Changes> ChangeFollower::Take(Shard& shard,
                                                             data::v1::Response response) {
  shard.is_busy = false;
  absl::Status status = client::StatusOfResponse(response);
  if (KindOf(status) == ErrorKind::kTrimmed) status = PositionIsLost("it is too old");
  if (KindOf(status) == ErrorKind::kTableNotFound)
    status = PositionIsLost("the bucket was deleted");
  if (const absl::Status kept = CheckEpoch(shard.at, runtime_.router().map()); !kept.ok())
    status = kept;
  if (status.ok())
    return response.has_page() ? TakePage(shard, std::move(response))
                               : TakeChanges(shard, response);
  Rest(shard, kFailedReadPause);
  return status;
}

// A value that has expired is delivered too, because its deletion will be.
absl::StatusOr<ChangeFollower::Changes> ChangeFollower::TakePage(Shard& shard,
                                                                 data::v1::Response response) {
  const client::ClusterMap& map = runtime_.router().map();
  const data::v1::Page& page = response.page();
  const coordinator::v1::Partition* const last = map.FindByToken(page.last_token());
  shard.is_due = true;
  const bool is_whole =
      prefix_.is_ordered ||
      (last->id() == shard.at.id() &&
       (page.last_token() == UINT64_MAX || map.FindByToken(page.last_token() + 1) != last));
  if (!is_whole && !MUTANT("feed-takes-page-of-child")) {
    RARE_BRANCH("feed: a page meets a split");
    Rest(shard, kSplitPause);
    RETURN_IF_ERROR(CheckShard(shard.at, map));
    return Changes();
  }
  const uint64_t after_page = SequenceAfterPage(response);
  if (after_page < shard.at.next()) return PositionIsLost("a recovery has undone its changes");
  if (shard.at.next() != 0 && shard.at.next() < after_page && !MUTANT("feed-skips-to-page")) {
    shard.page = std::move(response);
    return Changes();
  }
  Changes changes;
  for (const std::string& item : page.items()) {
    ASSIGN_OR_RETURN(StoredEntry entry, DecodeStoredEntry(item, runtime_.clock()));
    const std::optional<ExpiryTime> expires_at = entry.second.expires_at();
    changes.push_back({.key = std::move(entry.first),
                       .value = std::move(entry.second.value),
                       .expires_at = expires_at});
  }
  shard.at.set_next(after_page);
  shard.at.set_cursor(page.last_evaluated_key().empty() ? "" : changes.back().key);
  shard.wants_notice = true;
  return changes;
}

absl::StatusOr<ChangeFollower::Changes> ChangeFollower::TakeChanges(
    Shard& shard, const data::v1::Response& response) {
  const client::ClusterMap& map = runtime_.router().map();
  const coordinator::v1::Split* const split = map.FindSplit(shard.at.id());
  const client::ShardStep::State state =
      client::StepAfter(client::ShardPosition::Of(shard.at), response, split).state;
  const uint64_t end = shard.page.has_value() ? SequenceAfterPage(*shard.page) : UINT64_MAX;
  Changes changes;
  changes.reserve(static_cast<size_t>(response.changes().records_size()));
  for (const data::v1::ChangeRecord& record : response.changes().records()) {
    if (record.sequence() >= end && !MUTANT("feed-passes-page")) break;
    ASSIGN_OR_RETURN(std::optional<BucketChange> change, ChangeOfRecord(record, runtime_.clock()));
    if (change.has_value() &&
        (shard.is_loaded() || change->key <= shard.at.cursor() || MUTANT("feed-ignores-cursor")))
      changes.push_back(*std::move(change));
  }
  if (state == client::ShardStep::kClosed && changes.empty()) {
    Rest(shard, kFailedReadPause);
    return PositionIsLost("the bucket was deleted, or its history was turned off");
  }
  if (state == client::ShardStep::kSplitting) {
    Rest(shard, kSplitPause);
    RETURN_IF_ERROR(CheckShard(shard.at, map));
  }
  const bool is_at_end = state == client::ShardStep::kAtEnd;
  shard.at.set_next(std::min(response.changes().next(), end));
  if (shard.page.has_value() && (is_at_end || shard.at.next() == end)) {
    RARE_BRANCH("feed: changes precede a page");
    shard.at.set_next(end);
    shard.is_busy = true;
    ready_.emplace_front(shard.at.id(), *std::exchange(shard.page, std::nullopt));
  } else if (state == client::ShardStep::kSplit) {
    Split(shard, *split);
  } else if (is_at_end && shard.is_loaded()) {
    AwaitChanges(shard, response.changes().records_size());
  } else {
    shard.is_due = true;
  }
  return changes;
}

// A shard without a lease polls.
void ChangeFollower::AwaitChanges(Shard& shard, size_t records) {
  const bool has_asked = std::exchange(shard.wants_notice, records < kBusyShardRecords);
  if (records >= kBusyShardRecords) return Rest(shard, kGatheringPause);
  if (shard.notice != nullptr && shard.notice->is_armed()) {
    shard.poll_pause = Duration(0);
  } else if (has_asked && !shard.is_due) {
    shard.poll_pause = PauseOfWatch(shard.poll_pause, /*has_failed=*/false, records > 0, {});
    Rest(shard, shard.poll_pause);
  } else if (!MUTANT("feed-waits-without-notice")) {
    shard.is_due = true;
  }
}

void ChangeFollower::Rest(Shard& shard, Duration pause) {
  shard.is_resting = shard.is_due = true;
  runtime_.executor().PostAfter(pause, [weak = weak_from_this(), id = shard.at.id()] {
    const Pointer self = weak.lock();
    if (self == nullptr || !self->shards_.contains(id)) return;
    self->shards_.at(id).is_resting = false;
    self->Pump();
  });
}

// The children keep the cursor. The page of an ordered bucket may have come from a child already,
// which puts the parent's next sequence beyond the split.
void ChangeFollower::Split(Shard& parent, const coordinator::v1::Split& split) {
  RARE_BRANCH("feed: a shard splits");
  FeedPosition::Shard at = parent.at;
  if (parent.notice != nullptr) parent.notice->Cancel();
  shards_.erase(at.id());
  if (at.next() != 0) at.set_next(std::max(at.next(), client::FirstSequenceAfter(split)));
  at.clear_epoch();
  if (MUTANT("feed-children-lose-cursor")) at.clear_cursor();
  const bool is_in_lower = TokenOfOrderedKeys(position_) < split.token();
  at.set_id(split.lower());
  if (!prefix_.is_ordered || is_in_lower) shards_[at.id()] = {at};
  at.set_id(split.upper());
  at.set_first_token(split.token());
  if (!prefix_.is_ordered || !is_in_lower) shards_[at.id()] = {at};
}

}  // namespace ringleader::key_value
