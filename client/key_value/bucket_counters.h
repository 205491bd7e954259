// The writes that increment a value, alone or in a transaction. The node adds, so concurrent
// increments do not conflict. Only a value that has expired, or that Put has stored as bytes, fails
// the first write's condition and needs a second one. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_COUNTERS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_COUNTERS_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

// Each further attempt needs another client to have replaced the value in between.
inline constexpr int kIncrementAttemptsMax = 100;

// An increment first adds to a number. If that fails, the item has expired or holds text. Only the
// node knows which, so the increment tries to reset the item and then to replace it.
struct CounterChange {
  enum Step : uint8_t { kAdd, kReset, kReplace };

  int64_t by = 0;
  std::chrono::milliseconds ttl{0};
  Step step = kAdd;
  Item found = {};  // after kAdd: the item for which the previous write has failed
};

struct CounterWrite {
  std::string update;
  WriteOptions options;
};

// Fails with kValidation if the value that was found cannot be incremented.
absl::StatusOr<CounterWrite> NextCounterWrite(const OpenedTable& bucket, absl::string_view key,
                                              const CounterChange& change);
// Prepares the next write after one whose condition has failed. Returns whether the key had a live
// value then, if the failure shows that.
std::optional<bool> NoteFailedCounterWrite(const absl::Status& failure, const Clock& clock,
                                           CounterChange& change);
// Returns the error after the last attempt.
absl::Status CounterIsContended(absl::string_view key);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_COUNTERS_H_
