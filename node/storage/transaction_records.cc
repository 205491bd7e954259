#include "node/storage/transaction_records.h"

#include "node/storage/key_numbers.h"

namespace ringleader {

std::string AttemptId(model::Token home, uint64_t partition, uint64_t term, uint64_t number) {
  std::string attempt;
  for (const uint64_t part : {home, partition, term, number}) AppendKeyNumber(part, attempt);
  return attempt;
}

model::Token HomeOfAttempt(absl::string_view attempt) { return KeyNumberAt(attempt, 0); }

std::string LockKey(absl::string_view item_key) { return kLockSpace + std::string(item_key); }

std::string ReceiptKey(uint64_t period, absl::string_view transaction) {
  return NumberedKey(kReceiptSpace, period) + std::string(transaction);
}

std::string CommitKey(absl::string_view attempt) { return kCommitSpace + std::string(attempt); }

}  // namespace ringleader
