// The calls on single keys of a bucket, as BucketHandle describes them. Thread-safe.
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
Future<absl::StatusOr<int64_t>> IncrementKey(const OpenedTable& bucket, absl::string_view key,
                                             int64_t by, std::chrono::milliseconds ttl);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_CALLS_H_
