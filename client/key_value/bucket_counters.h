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

struct CounterChange {
  int64_t by = 0;
  std::chrono::milliseconds ttl{0};
  std::optional<Item> found = std::nullopt;  // the item for which the previous write has failed
};

struct CounterWrite {
  std::string update;
  WriteOptions options;
};

// Fails with kValidation if the value that was found cannot be incremented.
absl::StatusOr<CounterWrite> NextCounterWrite(const OpenedTable& bucket, absl::string_view key,
                                              const CounterChange& change);
// Prepares the next write after one whose condition has failed.
void NoteFailedCounterWrite(const absl::Status& failure, CounterChange& change);
// Returns the error after the last attempt.
absl::Status CounterIsContended(absl::string_view key);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_COUNTERS_H_
