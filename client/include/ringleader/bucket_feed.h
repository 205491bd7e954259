// BucketFeed delivers every change of a prefix once, and those of one key in order
// (docs/key-value.md).
//
//   auto feed = catalog.Changes("p/", {.after = saved});
//   while (true) {
//     absl::StatusOr<ringleader::ChangeBatch> batch = feed->Next(std::chrono::seconds(10));
//     ...  // Apply batch->changes, and save batch->position with the result.
//   }
//
// Thread-compatible. A feed may outlive its client, whose end makes Next fail.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_FEED_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_FEED_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "ringleader/future.h"

namespace ringleader {
namespace key_value {
class ChangeFollower;
}  // namespace key_value

// The end of a lifetime, by the cluster's clock.
using ExpiryTime = std::chrono::sys_time<std::chrono::milliseconds>;

struct FeedOptions {
  // A position of the same bucket and prefix. Without one, the feed begins with the present
  // entries.
  std::string after = {};
  uint32_t limit = 1000;  // the most changes in one batch, from 1 to 1,000
};

struct BucketChange {
  std::string key;
  std::optional<std::string> value = std::nullopt;      // empty if the key was deleted
  std::optional<std::string> old_value = std::nullopt;  // empty for a new key or a present entry
  bool expired = false;  // the end of its lifetime has deleted the key
  std::optional<ExpiryTime> expires_at = std::nullopt;  // of `value`
};

struct ChangeBatch {
  std::vector<BucketChange> changes;
  std::string position;  // after these changes
};

class [[nodiscard]] BucketFeed {
 public:
  BucketFeed(BucketFeed&&) = default;
  BucketFeed& operator=(BucketFeed&&) = default;

  // Returns the next changes, or a batch without any after `wait`. Save that batch's position too,
  // because a position grows too old after 24 hours. One call may be under way at a time.
  // Errors: kTrimmed, changes after the position are gone. After kUnavailable, kDeadline or
  // kThrottled, the next call continues where the feed was.
  absl::StatusOr<ChangeBatch> Next(std::chrono::milliseconds wait);
  Future<absl::StatusOr<ChangeBatch>> NextAsync(std::chrono::milliseconds wait);

 private:
  friend class BucketHandle;
  struct Owner;

  explicit BucketFeed(std::shared_ptr<Owner> owner) : owner_(std::move(owner)) {}

  std::shared_ptr<Owner> owner_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_BUCKET_FEED_H_
