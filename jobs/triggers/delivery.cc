#include "jobs/triggers/delivery.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "client/routing/shards.h"
#include "model/item_codec.h"

namespace ringleader::triggers {
namespace {

// An empty shard is read again after this share of the time since its last record.
constexpr int kIdleShare = 16;
constexpr Duration kPollPauseMin = std::chrono::milliseconds(10);
constexpr Duration kPollPauseMax = std::chrono::seconds(1);
constexpr Duration kFirstRetryPause = std::chrono::milliseconds(100);
constexpr int kRetryDoublingsMax = 6;
constexpr size_t kErrorBytesMax = 400;

}  // namespace

data::v1::Request ShardRead(const v1::Stream& stream, const v1::TriggerProgress::Shard& shard) {
  data::v1::Request request;
  request.set_unmetered(true);
  request.set_timeout_ms(3000);
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(stream.table_id());
  read.set_stream(stream.id());
  read.set_shard(shard.id());
  read.set_first_token(shard.first_token());
  read.set_sequence(shard.next());
  if (shard.next() != 0) read.set_start(data::v1::ReadChanges::START_AT);
  return request;
}

Delivery::Delivery(DeliveryContext& context, const v1::StoredTrigger& trigger)
    : context_(context),
      definition_(trigger.definition()),
      stream_(trigger.stream()),
      progress_(trigger.progress()) {}

void Delivery::Start() {
  for (const v1::TriggerProgress::Shard& position : progress_.shards()) Open(position);
  progress_.clear_shards();
  StartTurns();
}

void Delivery::Open(const v1::TriggerProgress::Shard& position) {
  const Duration now = context_.router.Now();
  shards_[position.id()] = {.position = position, .advanced = now, .active = now};
  ready_.push_back(position.id());
}

v1::TriggerProgress Delivery::Progress() const {
  v1::TriggerProgress progress = progress_;
  for (const auto& [id, shard] : shards_) *progress.add_shards() = shard.position;
  return progress;
}

Duration Delivery::Lag() const {
  Duration lag = Stall() > 2 * kPollPauseMax ? Stall() : Duration(0);
  for (const auto& [id, shard] : shards_) {
    if (shard.waiting_us == 0) continue;
    lag = std::max<Duration>(lag, std::chrono::microseconds(context_.now_us - shard.waiting_us));
  }
  return lag;
}

Duration Delivery::Stall() const {
  const Duration now = context_.router.Now();
  Duration stall(0);
  for (const auto& [id, shard] : shards_) stall = std::max(stall, now - shard.advanced);
  return stall;
}

bool Delivery::IsRetrying() const {
  return std::ranges::any_of(shards_, [](const auto& each) { return each.second.failures > 0; });
}

void Delivery::StartTurns() {
  for (; turns_ < kTurnsMax && !ready_.empty(); ready_.pop_front()) {
    ++turns_;
    const uint64_t id = ready_.front();
    data::v1::Request request = ShardRead(stream_, shards_.at(id).position);
    request.mutable_read_changes()->set_limit(definition_.batch_size());
    // The router may answer at once, and this loop is not reentrant.
    context_.router.Execute(
        std::move(request),
        [weak = weak_from_this(), mailbox = context_.mailbox, id](data::v1::Response response) {
          mailbox->Post([weak, id, response = std::move(response)]() mutable {
            if (const auto self = weak.lock())
              self->TakePage(self->shards_.at(id), std::move(response));
          });
        });
  }
}

void Delivery::EndTurn(uint64_t shard, Duration pause) {
  --turns_;
  context_.executor.PostAfter(pause, [weak = weak_from_this(), shard] {
    if (const auto self = weak.lock()) {
      self->ready_.push_back(shard);
      self->StartTurns();
    }
  });
  StartTurns();
}

void Delivery::Retry(Shard& shard, absl::string_view error) {
  progress_.set_last_error(model::Readable(error.substr(0, kErrorBytesMax)));
  const int doublings = std::min(shard.failures++, kRetryDoublingsMax);
  EndTurn(shard.position.id(), kFirstRetryPause * (1 << doublings));
}

void Delivery::Advance(Shard& shard, uint64_t next) {
  shard.position.set_next(next);
  shard.advanced = context_.router.Now();
  shard.failures = 0;
  shard.failed_calls = 0;
  if (next > shard.batch_last) shard.batch_last = 0;
}

void Delivery::Discard(size_t records) {
  progress_.set_discarded(progress_.discarded() + records);
  progress_.set_has_new_loss(true);
}

void Delivery::TakePage(Shard& shard, data::v1::Response response) {
  const Duration now = context_.router.Now();
  if (response.error() == data::v1::ERROR_TRIMMED) {
    progress_.set_gaps(progress_.gaps() + 1);
    progress_.set_has_new_loss(true);
    shard.batch_last = 0;
    Advance(shard, 0);
    return Retry(shard, "the stream dropped records before their delivery");
  }
  if (response.error() != data::v1::ERROR_NONE) {
    return Retry(shard, absl::StrCat("shard ", shard.position.id(), " cannot be read: ",
                                     client::StatusOfResponse(response).message()));
  }
  const data::v1::Changes& changes = response.changes();
  ChangeRecords& records = *response.mutable_changes()->mutable_records();
  if (records.empty()) return TakeEmptyPage(shard, changes);
  // An explicit position makes the shard report it if these records are trimmed.
  shard.position.set_next(records[0].sequence());
  shard.active = now;
  shard.waiting_us = records[0].time_us();
  if (SkipRecords(shard, records)) return EndTurn(shard.position.id(), Duration(0));
  if (!shard.window_end)
    shard.window_end = now + std::chrono::seconds(definition_.batch_window_s());
  const bool may_grow = static_cast<uint32_t>(records.size()) < definition_.batch_size() &&
                        changes.next() >= changes.end() && !changes.closed();
  if (may_grow && shard.batch_last == 0 && now < *shard.window_end)
    return EndTurn(shard.position.id(), std::min(*shard.window_end - now, kPollPauseMax / 4));
  if (now >= context_.leads_until) return EndTurn(shard.position.id(), kPollPauseMax / 4);
  while (shard.batch_last != 0 && records.size() > 1 &&
         records.rbegin()->sequence() > shard.batch_last) {
    records.RemoveLast();
  }
  Send(shard, records);
}

void Delivery::TakeEmptyPage(Shard& shard, const data::v1::Changes& changes) {
  const uint64_t id = shard.position.id();
  shard.waiting_us = 0;
  if (!changes.closed()) {
    Advance(shard, changes.next());
    const Duration idle = context_.router.Now() - shard.active;
    return EndTurn(id, std::clamp(idle / kIdleShare, kPollPauseMin, kPollPauseMax));
  }
  if (changes.split()) {
    std::vector<v1::TriggerProgress::Shard> children;
    for (const auto& [child_id, child] :
         client::ShardsOfStream(context_.router.map(), stream_.id())) {
      if (child.parent != id) continue;
      v1::TriggerProgress::Shard& position = children.emplace_back();
      position.set_id(child_id);
      position.set_first_token(child.first_token);
      position.set_next(shard.position.next() == 0 ? 0 : child.first_sequence);
    }
    // The map shows the children soon. If it never does, the stall raises an alarm.
    if (children.size() != 2) return EndTurn(id, kFirstRetryPause);
    for (const v1::TriggerProgress::Shard& position : children) Open(position);
  }
  shards_.erase(id);
  --turns_;
  StartTurns();
}

bool Delivery::SkipRecords(Shard& shard, const ChangeRecords& records) {
  const int64_t age_max_us = int64_t{definition_.record_age_max_s()} * 1'000'000;
  bool has_skipped = false;
  for (const data::v1::ChangeRecord& record : records) {
    if (record.time_us() >= progress_.skip_before_us()) {
      if (age_max_us == 0 || record.time_us() >= context_.confirmed_us - age_max_us) break;
      Discard(1);
    }
    Advance(shard, record.sequence() + 1);
    has_skipped = true;
  }
  return has_skipped;
}

void Delivery::Send(Shard& shard, const ChangeRecords& records) {
  const uint64_t id = shard.position.id();
  absl::StatusOr<std::string> event = LambdaEvent(stream_, id, records);
  if (!event.ok()) return Retry(shard, event.status().message());
  std::vector<uint64_t> sequences;
  for (const data::v1::ChangeRecord& record : records) sequences.push_back(record.sequence());
  context_.targets.Call(definition_, *std::move(event),
                        [weak = weak_from_this(), mailbox = context_.mailbox, id,
                         sequences = std::move(sequences)](absl::StatusOr<std::string> answer) {
                          mailbox->Post([weak, id, sequences, answer = std::move(answer)] {
                            if (const auto self = weak.lock())
                              self->TakeAnswer(self->shards_.at(id), sequences, answer);
                          });
                        });
}

void Delivery::TakeAnswer(Shard& shard, const std::vector<uint64_t>& sequences,
                          const absl::StatusOr<std::string>& answer) {
  size_t succeeded = answer.ok() ? sequences.size() : 0;
  if (answer.ok() && definition_.reports_item_failures())
    succeeded = SucceededRecords(*answer, sequences);
  progress_.set_delivered(progress_.delivered() + succeeded);
  if (succeeded > 0) Advance(shard, sequences[succeeded - 1] + 1);
  shard.window_end.reset();
  const size_t failed = sequences.size() - succeeded;
  if (failed == 0) return EndTurn(shard.position.id(), Duration(0));
  progress_.set_errors(progress_.errors() + 1);
  shard.batch_last = sequences.back();
  // Only a failure that the records may have caused counts against them.
  if (absl::IsUnavailable(answer.status())) return Retry(shard, answer.status().message());
  if (definition_.bisects() && failed > 1) {
    shard.batch_last = sequences[succeeded + failed / 2 - 1];
  } else if (definition_.has_retries_max() && shard.failed_calls++ >= definition_.retries_max()) {
    Discard(failed);
    Advance(shard, sequences.back() + 1);
  }
  Retry(shard, answer.ok() ? "the handler reported a failed record, or its answer is malformed"
                           : answer.status().message());
}

}  // namespace ringleader::triggers
