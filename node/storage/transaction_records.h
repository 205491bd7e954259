// The keys of the records that transactions keep. They need cluster version 5 and may not change.
//
//   key                                      value (transaction.proto)   after a split
//   03 item key                              Lock                        follows its token
//   03 00 attempt id, item key               Lock, shared; version 11    follows the item's token
//   04 period (8, BE) transaction id         Receipt                     copied to both children
//   05 attempt id                            the COMMIT step             follows its home token
//   05 attempt id                            staged PREPARE; version 13  follows its home token
//
// Each value is wrapped in a StoredItem (records.h).
#ifndef RINGLEADER_NODE_STORAGE_TRANSACTION_RECORDS_H_
#define RINGLEADER_NODE_STORAGE_TRANSACTION_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "model/token.h"

namespace ringleader {

inline constexpr char kLockSpace = 0x03;
inline constexpr char kReceiptSpace = 0x04;
inline constexpr char kCommitSpace = 0x05;

inline constexpr size_t kAttemptIdBytes = 32;
// A request token is honoured for one period of the partition's age. Receipts are grouped by
// period, so that the expired ones form a range.
inline constexpr int64_t kReceiptPeriodMicros = int64_t{600} * 1'000'000;

std::string AttemptId(model::Token home, uint64_t partition, uint64_t term, uint64_t number);
model::Token HomeOfAttempt(absl::string_view attempt);

std::string LockKey(absl::string_view item_key);
std::string SharedLockKey(absl::string_view item_key, absl::string_view attempt);
// Returns the item key and the attempt of a shared lock's key, or nothing for any other key.
std::optional<std::pair<std::string, std::string>> ParseSharedLockKey(absl::string_view key);
std::string ReceiptKey(uint64_t period, absl::string_view transaction);
std::string CommitKey(absl::string_view attempt);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_TRANSACTION_RECORDS_H_
