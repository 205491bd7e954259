// Reads a prefix of a hashed bucket as one state.
//
// A scan visits the partitions one after another, so by itself it can see a part of a transaction.
// Each partition therefore returns a **stamp**, which changes whenever a key of the prefix is
// written there (Request.validated_later). A first pass only collects the stamps, and a second one
// reads the entries. If the sums of their stamps are equal, no partition has changed from its first
// visit until its second, and the entries are the state between the passes. Otherwise the second
// pass serves as the first of another attempt. Writes outside the prefix do not count.
//
// Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_STAMPED_SCAN_H_
#define RINGLEADER_CLIENT_KEY_VALUE_STAMPED_SCAN_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "client/key_value/opened_table.h"
#include "common/env/clock.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

// All that a scan needs to continue, at any server.
struct ScanProgress {
  std::string last_key;   // empty at the start of a pass
  uint64_t passes = 0;    // that are complete
  uint64_t expected = 0;  // the sum of the previous pass
  uint64_t stamps = 0;    // the sum of this pass so far
  bool has_returned_entries = false;
};

struct ScannedPart {
  std::map<std::string, std::string> values;
  std::optional<ScanProgress> rest;  // empty: all parts together are one state
};

// Returns the entries that follow `progress`. It stops before their end once `is_enough` returns
// true for their bytes and the time so far, and they are then valid only if the last part succeeds.
// Errors:
//   kThrottled        Several attempts have met writes. No entries were returned, so try again.
//   kConditionFailed  The prefix has changed, and an earlier part has returned entries.
//   kValidation       The entries exceed the limit of CheckEntriesBytes.
Future<absl::StatusOr<ScannedPart>> ScanOneState(
    OpenedTable bucket, std::string prefix, ScanProgress progress,
    std::function<bool(uint64_t bytes, Duration elapsed)> is_enough);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_STAMPED_SCAN_H_
