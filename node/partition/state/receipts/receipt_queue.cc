#include "node/partition/state/receipts/receipt_queue.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

constexpr int kGenerationsPerLifetime = 10;
// Equal fingerprints take consecutive keys. A caller that gives all its calls one id would make
// that run endless, so its last key is overwritten.
constexpr uint32_t kFingerprintRunMax = 8;
constexpr uint64_t kRecordsPerIndexRead = 256;
constexpr uint64_t kReceiptDeletesMin = 512;
constexpr uint64_t kSiftedItemBytesPerStep = 2 << 20;
// Compactions remove deleted records by themselves while the partition is written.
constexpr uint64_t kIdleReceiptBytesMax = 1 << 20;

uint32_t FingerprintOf(const CallId& call) {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  return static_cast<uint32_t>((((call.first * kOdd) ^ call.second) * kOdd) >> 32);
}

bool MayBeOwn(const CallReceipt& receipt, const model::TokenRange& tokens) {
  return receipt.slice == 0 || (receipt.slice >= ReceiptSliceOf(tokens.first) &&
                                receipt.slice <= ReceiptSliceOf(tokens.last));
}

}  // namespace

absl::Status ReceiptQueue::Open(const Instant& now) {
  const model::KeyRange keys{CallReceiptKey(series_, 0), CallReceiptKey(series_, UINT64_MAX)};
  const auto iterator = store_.NewIterator(false);
  iterator->Seek(keys.start);
  if (!iterator->Valid() || !keys.Contains(ViewOf(iterator->key())))
    return store_.CheckIterator(*iterator);
  deleted_end_ = kept_from_ = NumberInCallReceiptKey(ViewOf(iterator->key()));
  iterator->Seek(keys.limit);
  iterator->Valid() ? iterator->Prev() : iterator->SeekToLast();
  RETURN_IF_ERROR(store_.CheckIterator(*iterator));
  if (!iterator->Valid()) return absl::DataLossError("the newest receipt is missing");
  indexed_from_ = next_ = NumberInCallReceiptKey(ViewOf(iterator->key())) + 1;
  opened_next_ = followed_end_ = next_;
  if (series_ != ReceiptSeries::kItems) {
    generations_.push_back({.end = next_, .began = now, .newest = now});
    return absl::OkStatus();
  }
  // Items need no index. Even shares of their size let the oldest ones go before the others.
  const uint64_t bytes = store_.ApproximateBytes(CallReceiptKey(series_, kept_from_), keys.limit);
  const uint64_t count = next_ - kept_from_;
  const uint64_t parts = std::min(bytes / generation_weight_ + 1, count);
  for (uint64_t part = 1; part <= parts; ++part) {
    generations_.push_back({kept_from_ + count * part / parts, now, now, bytes / parts});
    weight_ += bytes / parts;
  }
  indexed_from_ = kept_from_;
  return absl::OkStatus();
}

absl::Status ReceiptQueue::IndexOlder(uint64_t receipts_max, ReceiptQueue& items) {
  if (MUTANT("receipts-in-memory-only")) indexed_from_ = kept_from_;
  if (is_indexed()) return absl::OkStatus();
  const model::TokenRange tokens = store_.state().range.value_or(model::TokenRange());
  const auto iterator = store_.NewIterator(false);
  for (uint64_t read = 0; read < receipts_max && !is_indexed();) {
    const uint64_t from =
        indexed_from_ - std::min(kRecordsPerIndexRead, indexed_from_ - kept_from_);
    if (const Generation& full = generations_.front(); full.weight >= generation_weight_)
      generations_.push_front({.end = indexed_from_, .began = full.began, .newest = full.newest});
    const std::string limit = CallReceiptKey(series_, indexed_from_);
    for (iterator->Seek(CallReceiptKey(series_, from));
         iterator->Valid() && ViewOf(iterator->key()) < limit; iterator->Next()) {
      ASSIGN_OR_RETURN(const ReceiptRecord record, DecodeReceiptRecord(ViewOf(iterator->value())));
      const uint64_t number = NumberInCallReceiptKey(ViewOf(iterator->key()));
      for (const CallReceipt& receipt : record.receipts) {
        if (MayBeOwn(receipt, tokens)) {
          AddTo(generations_.front(), receipt.call.id, number);
        } else if (receipt.item_place != 0) {
          items.NoteForeign(receipt.item_place);
        }
      }
      read += record.receipts.size();
    }
    RETURN_IF_ERROR(store_.CheckIterator(*iterator));
    indexed_from_ = from;
  }
  return absl::OkStatus();
}

// The estimate of Open includes the foreign items, so DeleteForeign weighs the others again.
void ReceiptQueue::NoteForeign(uint64_t number) {
  if (number < kept_from_ || number >= opened_next_) return;
  if (is_foreign_.empty()) {
    is_foreign_.resize(opened_next_ - kept_from_);
    for (Generation& generation : generations_) {
      if (generation.end <= opened_next_) weight_ -= std::exchange(generation.weight, 0);
    }
  }
  is_foreign_[opened_next_ - 1 - number] = true;
}

absl::Status ReceiptQueue::DeleteForeign() {
  if (is_foreign_.empty()) return absl::OkStatus();
  const model::KeyRange inherited{CallReceiptKey(series_, 0),
                                  CallReceiptKey(series_, opened_next_)};
  const auto iterator = store_.NewIterator(false, inherited);
  const auto has_item = [&] {
    return iterator->Valid() && inherited.Contains(ViewOf(iterator->key()));
  };
  leveldb::WriteBatch batch;
  iterator->Seek(CallReceiptKey(series_, std::max(sifted_end_, kept_from_)));
  for (uint64_t read = 0; has_item() && read < kSiftedItemBytesPerStep; iterator->Next()) {
    const uint64_t number = NumberInCallReceiptKey(ViewOf(iterator->key()));
    const uint64_t bytes = iterator->value().size();
    read += bytes;
    sifted_end_ = number + 1;
    if (is_foreign_[opened_next_ - 1 - number]) {
      sifted_end_ == next_ ? batch.Put(iterator->key(), "") : batch.Delete(iterator->key());
    } else {
      std::ranges::upper_bound(generations_, number, {}, &Generation::end)->weight += bytes;
      weight_ += bytes;
    }
  }
  RETURN_IF_ERROR(store_.CheckIterator(*iterator));
  RETURN_IF_ERROR(store_.WriteLocal(batch));
  if (has_item()) return absl::OkStatus();
  std::vector<bool>().swap(is_foreign_);
  if (store_.reclaimer() != nullptr &&
      store_.ApproximateBytes(inherited.start, inherited.limit) > kIdleReceiptBytesMax) {
    store_.reclaimer()->Request(inherited);
  }
  return absl::OkStatus();
}

uint64_t ReceiptQueue::Append(absl::string_view value, const Instant& now,
                              leveldb::WriteBatch& batch) {
  if (generations_.empty() || next_ == opened_next_ ||
      generations_.back().weight >= generation_weight_ ||
      WaiterElapsed(generations_.back().began, now) >= lifetime_ / kGenerationsPerLifetime) {
    generations_.push_back({.began = now});
  }
  Generation& generation = generations_.back();
  generation.newest = now;
  generation.end = next_ + 1;
  if (series_ == ReceiptSeries::kItems) {
    generation.weight += value.size();
    weight_ += value.size();
  }
  batch.Put(CallReceiptKey(series_, next_), SliceOf(value));
  return next_++;
}

void ReceiptQueue::Index(const CallId& call) { AddTo(generations_.back(), call, next_ - 1); }

void ReceiptQueue::AddTo(Generation& generation, const CallId& call, uint64_t number) {
  const auto low_bits = static_cast<uint32_t>(number);
  const uint32_t fingerprint = FingerprintOf(call);
  for (uint32_t step = 0; step < kFingerprintRunMax; ++step) {
    if (!generation.records.try_emplace(fingerprint + step, low_bits).second) continue;
    ++generation.weight;
    ++weight_;
    return;
  }
  uint32_t& last = generation.records[fingerprint + kFingerprintRunMax - 1];
  if (static_cast<int32_t>(low_bits - last) > 0) last = low_bits;
}

absl::InlinedVector<uint64_t, 2> ReceiptQueue::Candidates(const CallId& call) const {
  absl::InlinedVector<uint64_t, 2> numbers;
  const uint32_t fingerprint = FingerprintOf(call);
  for (const Generation& generation : generations_) {
    for (uint32_t step = 0; step < kFingerprintRunMax; ++step) {
      const auto found = generation.records.find(fingerprint + step);
      if (found == generation.records.end()) break;
      const uint32_t distance = static_cast<uint32_t>(next_) - found->second;
      numbers.push_back(next_ - distance);
    }
  }
  std::ranges::sort(numbers, std::greater());
  return numbers;
}

absl::StatusOr<std::string> ReceiptQueue::Read(uint64_t number) const {
  absl::StatusOr<std::string> value = store_.Get(CallReceiptKey(series_, number));
  if (absl::IsNotFound(value.status())) return std::string();
  return value;
}

void ReceiptQueue::DropExpired(const Instant& now) {
  while (!generations_.empty() && WaiterElapsed(oldest(), now) >= lifetime_) DropOldest();
}

uint64_t ReceiptQueue::DropOldest() {
  CHECK(!generations_.empty());
  const uint64_t weight = generations_.front().weight;
  weight_ -= weight;
  indexed_from_ = kept_from_ = generations_.front().end;
  generations_.pop_front();
  return weight;
}

absl::Status ReceiptQueue::DeleteDropped() {
  const uint64_t appended = next_ - std::exchange(followed_end_, next_);
  if (deleted_end_ == kept_from_) return absl::OkStatus();
  const uint64_t end = std::min(kept_from_, deleted_end_ + kReceiptDeletesMin + 2 * appended);
  leveldb::WriteBatch batch;
  if (has_emptied_record_) batch.Delete(CallReceiptKey(series_, deleted_end_ - 1));
  for (uint64_t number = deleted_end_; number < end; ++number) {
    const std::string key = CallReceiptKey(series_, number);
    number + 1 == next_ ? batch.Put(key, "") : batch.Delete(key);
  }
  RETURN_IF_ERROR(store_.WriteLocal(batch));
  deleted_end_ = end;
  has_emptied_record_ = end == next_;
  const model::KeyRange deleted{CallReceiptKey(series_, 0), CallReceiptKey(series_, end)};
  if (has_emptied_record_ && store_.reclaimer() != nullptr &&
      store_.ApproximateBytes(deleted.start, deleted.limit) > kIdleReceiptBytesMax) {
    store_.reclaimer()->Request(deleted);
  }
  return absl::OkStatus();
}

}  // namespace ringleader
