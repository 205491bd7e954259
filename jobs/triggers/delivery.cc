#include "jobs/triggers/delivery.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/triggers/dead_letters.h"
#include "jobs/triggers/positions.h"
#include "jobs/triggers/target_kinds.h"
#include "model/item_codec.h"
#include "model/token.h"

namespace ringleader::triggers {
namespace {

constexpr uint32_t kPageRecordsMax = 1000;
// A cursor whose batch may not be sent yet looks again after this time.
constexpr Duration kHeldPause = std::chrono::milliseconds(250);
// A shard that has just had records is read again after this time. Calls cost far more than
// records, so a busy shard should gather a batch.
constexpr Duration kBusyPause = std::chrono::milliseconds(15);
constexpr size_t kErrorBytesMax = 400;

}  // namespace

void Delivery::Cursor::Shorten(int records) {
  if (records >= batch.size()) return;
  after_batch = batch[records].sequence();
  is_at_end = false;
  batch.DeleteSubrange(records, batch.size() - records);
}

int Delivery::Cursor::TakeAccepted(const std::vector<bool>& is_accepted) {
  int failed = 0;
  for (int i = 0; i < batch.size(); ++i) {
    if (!is_accepted[i]) {
      batch.SwapElements(failed++, i);
    } else if (failed > 0) {
      accepted.insert(batch[i].sequence());
    }
  }
  const int taken = batch.size() - failed;
  batch.DeleteSubrange(failed, taken);
  return taken;
}

Delivery::Delivery(const jobs::WorkContext& context, TriggerTargets& targets,
                   const v1::DeliveryDefinition& part, v1::TriggerProgress progress)
    : context_(context),
      runtime_(context.runtime),
      targets_(targets),
      definition_(part.trigger()),
      stream_(part.stream()),
      origin_(LambdaOrigin(stream_, part.region())),
      filter_(EventFilter::Parse(definition_.filters())),
      groups_(std::max(definition_.parallel_batches(), 1U)),
      calls_max_(part.calls_max()),
      progress_(std::move(progress)),
      turns_(runtime_.loop(), calls_max_) {
  for (const v1::TriggerProgress::Shard& position : progress_.shards()) Open(position);
  progress_.clear_shards();
}

Delivery::~Delivery() {
  if (calls_ > 0) targets_.Cancel(definition_.name());
}

v1::WorkReport Delivery::Report(bool needs_state) {
  v1::WorkReport report;
  report.set_records(read_records_);
  report.set_is_calling(calls_ > 0);
  const Duration now = runtime_.Now();
  Duration stall(0);
  int64_t waited_us = 0;
  for (const auto& [id, cursor] : cursors_) {
    stall = std::max(stall, now - cursor.advanced);
    if (cursor.waiting_us != 0)
      waited_us = std::max(waited_us, context_.now_us - cursor.waiting_us);
    if (cursor.backoff.is_failing()) report.set_error(progress_.last_error());
  }
  report.set_stall_ms(jobs::MillisOf(stall));
  // A shard without news may have records of that age.
  const bool is_overdue = stall > 2 * jobs::StreamWatcher::kPeriod;
  report.set_lag_ms(std::max(waited_us / 1000, is_overdue ? report.stall_ms() : 0));
  if (!std::exchange(was_active_, false) && !needs_state) return report;
  v1::TriggerProgress progress = progress_;
  for (const auto& [id, cursor] : cursors_) *progress.add_shards() = cursor.position;
  report.set_state(progress.SerializeAsString());
  return report;
}

dynamodb::RecordOrigin Delivery::OriginOf(const Cursor& cursor) const {
  dynamodb::RecordOrigin origin = origin_;
  origin.shard = cursor.position.id();
  return origin;
}

void Delivery::SetError(absl::string_view error) {
  progress_.set_last_error(model::Readable(error.substr(0, kErrorBytesMax)));
}

void Delivery::Open(const v1::TriggerProgress::Shard& position) {
  const Cursor cursor{.position = position,
                      .advanced = runtime_.Now(),
                      .page_records = std::min(definition_.batch_size(), kPageRecordsMax)};
  const auto [opened, is_new] = cursors_.emplace(cursor.id(), cursor);
  if (is_new) scope_.Spawn(Follow(opened->second));
}

async::Task<> Delivery::Follow(Cursor& cursor) {
  while (true) {
    co_await turns_.Acquire();
    CHECK(!std::exchange(cursor.is_busy, true)) << "invariant 1";
    CHECK(cursor.batch.empty()) << "invariant 4";
    const Next next = co_await TakeTurn(cursor);
    ChangeRecords().Swap(&cursor.batch);  // Clear would keep the memory
    cursor.is_busy = false;
    was_active_ = true;
    turns_.Release();
    if (next.kind == Next::kEnd) break;
    if (next.pause > Duration(0)) co_await runtime_.Sleep(next.pause);
    while (next.kind == Next::kWatch) {
      const bool is_quiet =
          co_await runtime_.StaysQuiet(stream_, cursor.position.id(), cursor.position.next());
      if (!is_quiet) break;
      cursor.advanced = runtime_.Now();
    }
  }
  cursors_.erase(cursor.id());
}

Delivery::Next Delivery::Retry(Cursor& cursor, absl::string_view error) {
  SetError(error.empty() ? "the call has failed" : error);
  return {Next::kRead, cursor.backoff.Next(runtime_.random())};
}

void Delivery::Advance(Cursor& cursor, uint64_t next) {
  CHECK(cursor.batch.empty() || next <= cursor.batch[0].sequence()) << "invariant 2";
  cursor.position.set_next(next);
  cursor.advanced = runtime_.Now();
  cursor.backoff.Reset();
  cursor.failed_calls = 0;
  cursor.accepted.erase(cursor.accepted.begin(), cursor.accepted.lower_bound(next));
  if (next > cursor.batch_last) cursor.batch_last = 0;
}

Delivery::Next Delivery::Pass(Cursor& cursor) {
  Advance(cursor, cursor.after_batch);
  cursor.window_end.reset();
  if (!cursor.is_at_end) return {Next::kRead};
  if (std::exchange(cursor.waiting_us, 0) != 0) return {Next::kRead, kBusyPause};
  return {Next::kWatch};
}

async::Task<Delivery::Next> Delivery::TakeTurn(Cursor& cursor) {
  const uint32_t asked = cursor.page_records;
  const auto position = client::ShardPosition::Of(cursor.position);
  data::v1::Request request = FollowerOf(stream_).Read(position, asked);
  data::v1::Response response = co_await runtime_.Execute(std::move(request));
  const client::ShardStep step =
      client::StepAfter(position, response, runtime_.Map().FindSplit(position.id));
  if (step.state == client::ShardStep::kTrimmed) {
    cursor.batch_last = 0;
    cursor.after_batch = 0;
    cursor.is_at_end = false;
    co_return co_await GiveUp(cursor, "the stream dropped records before their delivery");
  }
  data::v1::Changes& changes = *response.mutable_changes();
  absl::Status status = client::StatusOfResponse(response);
  if (status.ok() && changes.records().empty() && changes.closed())
    co_return TakeClosedShard(cursor, step);
  read_records_ += static_cast<uint64_t>(changes.records_size());
  cursor.is_at_end = step.state == client::ShardStep::kAtEnd;
  if (status.ok()) status = Select(cursor, changes);
  if (!status.ok()) {
    co_return Retry(cursor, absl::StrCat("shard ", cursor.position.id(),
                                         " cannot be read: ", status.message()));
  }
  response.clear_changes();  // a call may take long
  if (cursor.batch.empty()) co_return Pass(cursor);
  // An explicit position makes the shard report it if these records are trimmed.
  cursor.position.set_next(cursor.batch[0].sequence());
  was_active_ = true;
  const int aged = AgedRecords(cursor);
  if (aged > 0 && context_.MayCall()) {
    cursor.Shorten(aged);
    co_return co_await GiveUp(cursor, "records have exceeded the maximum age");
  }
  const std::optional<Duration> pause = HoldBack(cursor, asked);
  if (pause.has_value()) co_return Next{Next::kRead, *pause};
  co_return co_await Send(cursor);
}

std::optional<Duration> Delivery::HoldBack(Cursor& cursor, uint32_t asked) const {
  const Duration now = runtime_.Now();
  if (!cursor.window_end)
    cursor.window_end = now + std::chrono::seconds(definition_.batch_window_s());
  const bool may_wait = static_cast<uint32_t>(cursor.batch.size()) < definition_.batch_size() &&
                        cursor.batch_last == 0 && now < *cursor.window_end;
  if (may_wait && cursor.page_records > asked) return Duration(0);
  if (may_wait && cursor.is_at_end) return std::min(*cursor.window_end - now, kHeldPause);
  return context_.MayCall() ? std::nullopt : std::optional(kHeldPause);
}

absl::Status Delivery::Select(Cursor& cursor, data::v1::Changes& changes) const {
  RETURN_IF_ERROR(filter_.status());
  const dynamodb::RecordOrigin origin = OriginOf(cursor);
  cursor.after_batch = changes.next();
  if (!changes.records().empty()) cursor.waiting_us = changes.records(0).time_us();
  const auto is_full = [&] {
    return static_cast<uint32_t>(cursor.batch.size()) == definition_.batch_size();
  };
  uint32_t seen = 0;
  for (data::v1::ChangeRecord& record : *changes.mutable_records()) {
    const bool ends_retry = cursor.batch_last != 0 && record.sequence() > cursor.batch_last;
    if (is_full() || ends_retry) {
      cursor.after_batch = record.sequence();
      cursor.is_at_end = false;
      break;
    }
    ++seen;
    if (record.time_us() < progress_.skip_before_us() ||
        cursor.accepted.contains(record.sequence()) ||
        model::Xxh64(record.key(), MUTANT("batches-mix-items") ? record.sequence() : 0) % groups_ !=
            cursor.position.key_group()) {
      continue;
    }
    ASSIGN_OR_RETURN(const bool matches, filter_->Matches(origin, record));
    if (matches) *cursor.batch.Add() = std::move(record);
  }
  if (!is_full() && seen == cursor.page_records) {
    cursor.page_records = std::min(2 * cursor.page_records, kPageRecordsMax);
  } else if (is_full() && 2 * seen <= cursor.page_records) {
    cursor.page_records /= 2;
  }
  return absl::OkStatus();
}

Delivery::Next Delivery::TakeClosedShard(Cursor& cursor, const client::ShardStep& step) {
  CHECK(cursor.batch.empty()) << "invariant 3";
  cursor.waiting_us = 0;
  // The map shows the children soon. If it never does, the stall raises an alarm.
  if (step.state == client::ShardStep::kSplitting) return {Next::kRead, kHeldPause};
  if (step.state == client::ShardStep::kSplit && !MUTANT("trigger-ends-at-split")) {
    v1::TriggerProgress::Shard child = cursor.position;
    for (const client::ShardPosition& position : step.next) {
      position.StoreIn(child);
      Open(child);
    }
  }
  return {Next::kEnd};
}

int Delivery::AgedRecords(const Cursor& cursor) const {
  if (definition_.record_age_max_s() == 0) return 0;
  const int64_t oldest_us =
      context_.confirmed_us - int64_t{definition_.record_age_max_s()} * 1'000'000;
  int aged = 0;
  while (aged < cursor.batch.size() && cursor.batch[aged].time_us() < oldest_us) ++aged;
  return aged;
}

async::Task<Delivery::Next> Delivery::Send(Cursor& cursor) {
  CHECK(context_.calls_until > Duration(0)) << "invariant 5";
  CHECK_LT(calls_, calls_max_) << "invariant 4";
  ChangeRecords& batch = cursor.batch;
  absl::StatusOr<LambdaEvent> event = WriteCall(definition_, OriginOf(cursor), batch);
  if (!event.ok()) co_return Retry(cursor, event.status().message());
  cursor.Shorten(event->records);
  async::Future<absl::StatusOr<std::string>> call(runtime_.loop());
  targets_.Call(definition_, std::move(event->json), call.Callback());
  ++calls_;
  const absl::StatusOr<std::string> answer = co_await call;
  --calls_;
  const int succeeded =
      answer.ok() ? cursor.TakeAccepted(AcceptedRecords(definition_, *answer, batch)) : 0;
  progress_.set_delivered(progress_.delivered() + static_cast<uint64_t>(succeeded));
  if (batch.empty()) co_return Pass(cursor);
  progress_.set_errors(progress_.errors() + 1);
  if (succeeded > 0) Advance(cursor, batch[0].sequence());
  cursor.batch_last = batch.rbegin()->sequence();
  const std::string error =
      answer.ok() ? PartialFailure(definition_, *answer) : std::string(answer.status().message());
  // Only a failure that the records may have caused counts against them.
  if (absl::IsUnavailable(answer.status())) co_return Retry(cursor, error);
  if (definition_.bisects() && batch.size() > 1) {
    cursor.batch_last = batch[batch.size() / 2 - 1].sequence();
  } else if (definition_.has_retries_max() && cursor.failed_calls++ >= definition_.retries_max()) {
    co_return co_await GiveUp(cursor, error);
  }
  co_return Retry(cursor, error);
}

async::Task<Delivery::Next> Delivery::GiveUp(Cursor& cursor, std::string reason) {
  SetError(reason);
  ChangeRecords& batch = cursor.batch;
  if (!definition_.dead_letter_table().empty()) {
    const Loss loss{OriginOf(cursor), cursor.position.next(), batch, progress_.last_error(),
                    context_.now_us};
    const absl::Status noted = co_await NoteDeadLetters(runtime_, definition_, loss);
    if (!noted.ok()) {
      co_return Retry(cursor,
                      absl::StrCat("the dead-letter table ", definition_.dead_letter_table(),
                                   " cannot be written: ", noted.message()));
    }
  }
  // The reason stays out of the log, because a handler's error may quote an item.
  if (batch.empty()) {
    LogWarning("trigger ", definition_.name(), " has a gap in shard ", cursor.position.id(),
               ", because records have expired before their delivery");
    progress_.set_gaps(progress_.gaps() + 1);
  } else {
    LogWarning("trigger ", definition_.name(), " discards ", batch.size(), " records of shard ",
               cursor.position.id(), ", from ", dynamodb::SequenceNumberText(batch[0].sequence()),
               " through ", dynamodb::SequenceNumberText(batch.rbegin()->sequence()));
  }
  progress_.set_discarded(progress_.discarded() + static_cast<uint64_t>(batch.size()));
  progress_.set_has_new_loss(true);
  batch.Clear();
  co_return Pass(cursor);
}

}  // namespace ringleader::triggers
