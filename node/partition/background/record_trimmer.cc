#include "node/partition/background/record_trimmer.h"

#include <algorithm>

#include "common/base/status.h"
#include "node/partition/state/stream_reads.h"
#include "node/storage/index_records.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

constexpr int kTrimDeletesMax = 4096;
// A step reads the records that it deletes, and holds the applier meanwhile.
constexpr uint64_t kTrimBytesMax = 16 << 20;
constexpr Duration kTrimPause = std::chrono::seconds(5);
// The records of a disabled archive stay just long enough for a backup to read the last ones.
constexpr Duration kClosedArchiveRetention = std::chrono::minutes(10);

}  // namespace

absl::Status RecordTrimmer::Advance() {
  const PartitionState& state = context_.state;
  if (state.streams().empty() && !state.transactions().receipt_periods().has_value())
    return absl::OkStatus();
  if (pipeline_.Holds(batch_) || pipeline_.MustDefer() || !state.store().failure().ok())
    return absl::OkStatus();
  deletes_ = 0;
  // Discarding is the way out of a full disk, so it waits neither for room nor for the next round.
  for (const auto& [stream, last] : state.streams()) {
    if (context_.place.registry.IsDiscarded(stream)) RETURN_IF_ERROR(TrimStream(stream, last));
  }
  if (deletes_ > 0 || !context_.requests.TakesDeletes() ||
      WaiterElapsed(caught_up_, context_.Now()) < kTrimPause)
    return absl::OkStatus();
  RETURN_IF_ERROR(TrimReceipts());
  for (const auto& [stream, last] : state.streams()) RETURN_IF_ERROR(TrimStream(stream, last));
  if (deletes_ >= kTrimDeletesMax) return absl::OkStatus();
  caught_up_ = context_.Now();
  if (context_.place.background != nullptr) {
    context_.place.background->board.SetStreamBytes(
        context_.group,
        state.store().ApproximateBytes(StreamRecordKey(0, 0), StreamRecordKey(UINT64_MAX, 0)));
  }
  return absl::OkStatus();
}

void RecordTrimmer::Delete(absl::string_view key) {
  Batch& batch = pipeline_.Building();
  batch.effects.Delete(key);
  batch_ = batch.number;
  ++deletes_;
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
    if (deletes_ >= kTrimDeletesMax) {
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
  const auto found = context_.state.tables().find(table);
  const bool is_open_archive = found != context_.state.tables().end() &&
                               found->second->schema.archive.id == stream &&
                               found->second->schema.archive.enabled();
  if (is_archive && !is_open_archive) retention = std::min(retention, kClosedArchiveRetention);
  return retention / std::chrono::microseconds(1);
}

absl::Status RecordTrimmer::TrimStream(uint64_t stream, uint64_t last) {
  Store& store = context_.state.store();
  ASSIGN_OR_RETURN(const uint64_t mark, ReadTrimMark(stream, store));
  if (mark >= last) return absl::OkStatus();
  const int64_t now_us = pipeline_.ElapsedMicros();
  uint64_t trimmed = mark;
  uint64_t bytes = 0;
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(
           StreamRecordKey(stream, std::max(mark, context_.state.foreign_sequence()) + 1));
       iterator->Valid() && deletes_ < kTrimDeletesMax && bytes < kTrimBytesMax &&
       IsKeyOfStream(ViewOf(iterator->key()), stream);
       iterator->Next()) {
    ASSIGN_OR_RETURN(const StoredChange change, DecodeStoredChange(ViewOf(iterator->value())));
    if (now_us - change.elapsed_us <
        RetentionMicros(change.target.table, stream, change.target.is_archive))
      break;
    Delete(ViewOf(iterator->key()));
    bytes += iterator->value().size();
    trimmed = SequenceInStreamKey(ViewOf(iterator->key()));
  }
  if (bytes >= kTrimBytesMax) deletes_ = kTrimDeletesMax;
  if (trimmed != mark)
    pipeline_.Building().effects.Put(TrimMarkKey(stream), EncodeDeliveryMark(trimmed));
  return store.CheckIterator(*iterator);
}

}  // namespace ringleader
