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

std::string SharedLockKey(absl::string_view item_key, absl::string_view attempt) {
  return std::string{kLockSpace, '\0'} + std::string(attempt) + std::string(item_key);
}

std::optional<std::pair<std::string, std::string>> ParseSharedLockKey(absl::string_view key) {
  if (key.size() <= 2 + kAttemptIdBytes || key[0] != kLockSpace || key[1] != '\0')
    return std::nullopt;
  return std::pair(std::string(key.substr(2 + kAttemptIdBytes)),
                   std::string(key.substr(2, kAttemptIdBytes)));
}

std::string ReceiptKey(uint64_t period, absl::string_view transaction) {
  return NumberedKey(kReceiptSpace, period) + std::string(transaction);
}

std::string CommitKey(absl::string_view attempt) { return kCommitSpace + std::string(attempt); }

}  // namespace ringleader
