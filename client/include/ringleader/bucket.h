// BucketHandle stores bytes under keys (docs/key-value.md).
//
//   absl::StatusOr<ringleader::BucketHandle> settings = client->OpenBucket("settings");
//   absl::Status put = settings->Put("theme", "dark");
//   auto theme = settings->Get("theme");
//
// A bucket is a table with the attributes `key`, `value` and `expires`. Each call has the
// guarantees, the cache and the errors of a table. A key is UTF-8 of 1 to 2,048 bytes. A value
// counts as missing once this machine's time of day has passed its expiry.
//
// A handle is a copyable value, and is thread-safe. The client must outlive it. The Async forms
// keep no reference to an argument or to the handle.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ringleader/table.h"

namespace ringleader {

struct BucketEntry {
  std::string value;
  ReadVersion version;
};

struct BucketKey {
  std::string key;
};
RINGLEADER_ITEM(BucketKey, key);

// A put whose condition does not hold fails with kConditionFailed.
struct BucketPutOptions {
  std::chrono::milliseconds ttl{0};  // the value's lifetime; 0: unlimited
  bool if_absent = false;
  std::optional<ReadVersion> if_version = std::nullopt;
};

class BucketHandle {
 public:
  // The result of a read. It is empty if the key is missing.
  using Found = absl::StatusOr<std::optional<BucketEntry>>;
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  // An item of 400 KB has room for this, the longest key and an expiry.
  static constexpr size_t kValueBytesMax = 400'000;

  const std::string& name() const { return table_.name(); }

  Found Get(absl::string_view key) const;
  absl::Status Put(absl::string_view key, absl::string_view value,
                   const BucketPutOptions& options = {}) const;
  // Without `if_version`, it also succeeds if the key is missing.
  absl::Status Delete(absl::string_view key, std::optional<ReadVersion> if_version = {}) const;

  Future<Found> GetAsync(absl::string_view key) const;
  Future<absl::Status> PutAsync(absl::string_view key, absl::string_view value,
                                const BucketPutOptions& options = {}) const;
  Future<absl::Status> DeleteAsync(absl::string_view key,
                                   std::optional<ReadVersion> if_version = {}) const;

  // A batch runs independent requests in parallel, and is not atomic. The results are in the order
  // of the arguments.
  std::vector<Found> BatchGet(const std::vector<std::string>& keys) const;
  std::vector<absl::Status> BatchWrite(const Pairs& puts,
                                       const std::vector<std::string>& deletes = {}) const;
  Future<std::vector<Found>> BatchGetAsync(const std::vector<std::string>& keys) const;
  Future<std::vector<absl::Status>> BatchWriteAsync(
      const Pairs& puts, const std::vector<std::string>& deletes = {}) const;

  // Returns the keys that start with `prefix`, in no particular order. It scans the whole bucket.
  ItemRange<BucketKey> List(absl::string_view prefix = "") const;

  WatchHandle Watch(absl::string_view key,
                    WatchCallback<std::optional<BucketEntry>> callback) const;

 private:
  friend class Client;

  BucketHandle(TableHandle table, key_value::Runtime& runtime)
      : table_(std::move(table)), runtime_(&runtime) {}

  TableHandle table_;
  key_value::Runtime* runtime_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_H_
