#include "node/partition/background/record_trimmer.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "node/partition/state/stream_reads.h"
#include "node/storage/index_records.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

constexpr int kTrimDeletesMax = 4096;
// A step reads the records that it deletes, and holds the applier meanwhile.
constexpr uint64_t kTrimBytesMax = 16 << 20;
// With a step in every round of maintenance, one partition can then use the node's whole budget.
constexpr uint64_t kWalkStepsPerTrim = 8;
// More than 1, so that a backlog shrinks however much is written.
constexpr uint64_t kTrimmedPerWrittenByte = 2;
constexpr Duration kTrimPause = std::chrono::seconds(5);
// The archive of a deleted table stays just long enough for its history to read the last records.
constexpr Duration kOrphanedArchiveRetention = std::chrono::minutes(10);
// The mark of an ended stream tells a late reader that it has missed records. It stays until they
// are this many retentions overdue.
constexpr int kRetentionsPerMark = 3;

}  // namespace

absl::Status RecordTrimmer::Advance() {
  const PartitionState& state = context_.state;
  if (pipeline_.Holds(batch_) || pipeline_.MustDefer() || !state.store().failure().ok())
    return absl::OkStatus();
  deletes_ = 0;
  RETURN_IF_ERROR(TrimRetired());
  const uint64_t written =
      state.trimmable_bytes() - std::exchange(paid_through_, state.trimmable_bytes());
  if (state.streams().empty() && !state.transactions().receipt_periods().has_value())
    return absl::OkStatus();
  const uint64_t earned = kTrimmedPerWrittenByte * written;
  const uint64_t paid = earned - std::min(earned, owed_bytes_);
  owed_bytes_ -= earned - paid;
  ReportStreamBytes();
  const auto is_discarded = [this](const auto& stream) {
    return context_.place.registry.IsDiscarded(stream.first);
  };
  if (!IsDue() && std::ranges::none_of(state.streams(), is_discarded)) return absl::OkStatus();
  const uint64_t granted =
      Admit(Budget::kTrimming, 0, kWalkStepsPerTrim * context_.place.options.walk_step_bytes);
  step_bytes_ = 0;
  step_bytes_max_ = std::min(paid + granted, kTrimBytesMax);
  if (!IsStepFull()) RETURN_IF_ERROR(TrimDue());
  // A step ends with a whole record, so it can exceed what the writes have paid for.
  const uint64_t unpaid = step_bytes_ - std::min(step_bytes_, paid);
  if (granted == 0 && IsStepFull()) {
    owed_bytes_ += unpaid;
  } else {
    Charge(Budget::kTrimming, 0, unpaid);
  }
  return absl::OkStatus();
}

bool RecordTrimmer::IsDue() const {
  return context_.requests.TakesDeletes() &&
         WaiterElapsed(caught_up_, context_.Now()) >= kTrimPause;
}

absl::Status RecordTrimmer::TrimDue() {
  const PartitionState& state = context_.state;
  // Discarding is the way out of a full disk, so it waits neither for room nor for the next round.
  for (const auto& [stream, last] : state.streams()) {
    if (context_.place.registry.IsDiscarded(stream)) RETURN_IF_ERROR(TrimStream(stream, last));
  }
  if (deletes_ > 0 || !IsDue()) return absl::OkStatus();
  RETURN_IF_ERROR(TrimReceipts());
  auto next = state.streams().upper_bound(last_stream_);
  for (size_t left = state.streams().size(); left > 0 && !IsStepFull(); --left, ++next) {
    if (next == state.streams().end()) next = state.streams().begin();
    last_stream_ = next->first;
    RETURN_IF_ERROR(TrimStream(next->first, next->second));
  }
  if (!IsStepFull()) caught_up_ = context_.Now();
  return absl::OkStatus();
}

void RecordTrimmer::ReportStreamBytes() {
  if (context_.place.background == nullptr || WaiterElapsed(reported_, context_.Now()) < kTrimPause)
    return;
  reported_ = context_.Now();
  context_.place.background->statistics.SetStreamBytes(
      context_.group, context_.state.store().ApproximateBytes(StreamRecordKey(0, 0),
                                                              StreamRecordKey(UINT64_MAX, 0)));
}

bool RecordTrimmer::IsStepFull() const {
  return deletes_ >= kTrimDeletesMax || step_bytes_ >= step_bytes_max_;
}

void RecordTrimmer::Delete(absl::string_view key, uint64_t value_bytes) {
  Batch& batch = pipeline_.Building();
  batch.effects.Delete(key);
  batch_ = batch.number;
  ++deletes_;
  step_bytes_ += std::max(value_bytes, kBudgetedItemBytesMin);
}

// The streams of tables that older builds have dropped are not among the retired ids.
bool RecordTrimmer::HasEnded(uint64_t stream) const {
  return std::none_of(context_.state.tables().begin(), context_.state.tables().end(),
                      [stream](const auto& each) {
                        const TableInfo& table = *each.second;
                        return table.schema.stream.id == stream ||
                               table.schema.archive.id == stream || table.replication.id == stream;
                      });
}

absl::Status RecordTrimmer::TrimRetired() {
  const PartitionState& state = context_.state;
  if (!context_.requests.TakesDeletes()) return absl::OkStatus();
  if (state.stored_tables().needs_folding()) {
    pipeline_.Building().effects.FoldRetired();
    batch_ = pipeline_.Building().number;
  }
  const Duration retention = context_.place.options.stream_retention;
  if (marks_checked_.has_value() && WaiterElapsed(*marks_checked_, context_.Now()) < retention)
    return absl::OkStatus();
  marks_checked_ = context_.Now();
  const int64_t before_us = context_.place.store.clock.WallMicros() -
                            kRetentionsPerMark * retention / std::chrono::microseconds(1);
  const model::KeyRange marks{TrimMarkKey(0), TrimMarkKey(UINT64_MAX)};
  const auto iterator = state.store().NewIterator(false, marks);
  for (iterator->Seek(marks.start);
       iterator->Valid() && marks.Contains(ViewOf(iterator->key())) && deletes_ < kTrimDeletesMax;
       iterator->Next()) {
    const uint64_t stream = KeyNumberAt(ViewOf(iterator->key()), 1);
    ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(iterator->value())));
    ASSIGN_OR_RETURN(const uint64_t mark, DecodeDeliveryMark(stored.item));
    const auto last = state.streams().find(stream);
    const bool is_empty = last == state.streams().end() || last->second <= mark;
    if (is_empty && stored.time_us < before_us && HasEnded(stream)) Delete(ViewOf(iterator->key()));
  }
  if (deletes_ >= kTrimDeletesMax) marks_checked_.reset();
  return state.store().CheckIterator(*iterator);
}

// If the log refuses the deletes, the receipts stay until the next term.
absl::Status RecordTrimmer::TrimReceipts() {
  const auto& periods = context_.state.transactions().receipt_periods();
  const uint64_t current = pipeline_.ElapsedMicros() / kReceiptPeriodMicros;
  if (!periods.has_value() || current < 2) return absl::OkStatus();
  const std::string limit = ReceiptKey(std::min(current - 1, periods->last + 1), "");
  next_receipt_ = std::max(next_receipt_, ReceiptKey(periods->first, ""));
  if (next_receipt_ >= limit) return absl::OkStatus();
  Store& store = context_.state.store();
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(next_receipt_); iterator->Valid() && ViewOf(iterator->key()) < limit;
       iterator->Next()) {
    if (IsStepFull()) {
      next_receipt_ = std::string(ViewOf(iterator->key()));
      return absl::OkStatus();
    }
    Delete(ViewOf(iterator->key()));
  }
  next_receipt_ = limit;
  return store.CheckIterator(*iterator);
}

int64_t RecordTrimmer::RetentionMicros(uint64_t table, uint64_t stream, bool is_archive) const {
  if (context_.place.registry.IsDiscarded(stream)) return 0;
  Duration retention = context_.place.options.stream_retention;
  if (is_archive && context_.state.tables().Get(table) == nullptr) {
    retention = std::min(retention, kOrphanedArchiveRetention);
  } else if (is_archive && IsStreamClosed(table, stream, context_.state)) {
    return 0;  // an archive is disabled only when no job needs it
  }
  return retention / std::chrono::microseconds(1);
}

absl::Status RecordTrimmer::TrimStream(uint64_t stream, uint64_t last) {
  if (IsStepFull()) return absl::OkStatus();
  Store& store = context_.state.store();
  ASSIGN_OR_RETURN(const uint64_t mark, ReadTrimMark(stream, store));
  if (mark >= last) return absl::OkStatus();
  const int64_t now_us = pipeline_.ElapsedMicros();
  uint64_t trimmed = mark;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(
           StreamRecordKey(stream, std::max(mark, context_.state.foreign_sequence()) + 1));
       iterator->Valid() && !IsStepFull() && IsKeyOfStream(ViewOf(iterator->key()), stream);
       iterator->Next()) {
    ASSIGN_OR_RETURN(const StoredChange change, DecodeStoredChange(ViewOf(iterator->value())));
    if (now_us - change.elapsed_us <
        RetentionMicros(change.target.table, stream, change.target.is_archive))
      break;
    Delete(ViewOf(iterator->key()), change.record.size());
    trimmed = SequenceInStreamKey(ViewOf(iterator->key()));
  }
  if (IsStepFull())
    store.Prefetch({StreamRecordKey(stream, trimmed), StreamRecordKey(stream, last)}, step_bytes_);
  if (trimmed != mark)
    pipeline_.Building().effects.Put(TrimMarkKey(stream), EncodeDeliveryMark(trimmed));
  return store.CheckIterator(*iterator);
}

}  // namespace ringleader
