// The calls of a bucket, as BucketHandle describes them. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_CALLS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_CALLS_H_

#include <chrono>
#include <optional>

#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

// Converts the result of a get of BucketItem. Returns nothing if the value's lifetime is in doubt.
// The caller then uses GetKeyAtNode.
std::optional<BucketHandle::Found> EntryOfRead(const OpenedTable& bucket, absl::string_view key,
                                               absl::StatusOr<ReadResult> read);
Future<BucketHandle::Found> GetKeyAtNode(const OpenedTable& bucket, absl::string_view key);

Future<absl::Status> PutKey(const OpenedTable& bucket, absl::string_view key,
                            absl::string_view value, const BucketPutOptions& options);
Future<absl::Status> DeleteKey(const OpenedTable& bucket, absl::string_view key,
                               std::optional<ReadVersion> if_version = {});
Future<absl::Status> TouchKey(const OpenedTable& bucket, absl::string_view key,
                              std::chrono::milliseconds ttl);
Future<absl::StatusOr<BucketCounter>> IncrementKey(const OpenedTable& bucket, absl::string_view key,
                                                   int64_t by, std::chrono::milliseconds ttl);
Future<absl::StatusOr<uint64_t>> DeletePrefix(const OpenedTable& bucket, absl::string_view prefix);

// One attempt to store the result of an update's function.
struct UpdateStep {
  ReadVersion version = {};                         // of the state that the function got
  std::optional<std::string> value = std::nullopt;  // empty: the key is deleted
  bool gives_up = false;                            // writes nothing, and ends the ticket's turn
  std::chrono::milliseconds ttl{0};
  std::string ticket = {};  // from the previous attempt
};
struct UpdateOutcome {
  bool is_applied = false;
  // Otherwise the key has changed. Its other writers now wait briefly for the ticket's next
  // attempt.
  std::optional<BucketEntry> current = std::nullopt;
  std::string ticket = {};
};
Future<absl::StatusOr<UpdateOutcome>> TryUpdate(OpenedTable bucket, std::string key,
                                                UpdateStep step);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_CALLS_H_
