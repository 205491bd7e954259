// PrefixNotice learns of the next write in one part of a prefix. It holds a lease that the leader
// ends after such a write, so it sends only renewals meanwhile, and delays no writer. An election
// or a split ends that lease too. A read that begins while the notice is armed therefore misses
// nothing.
//
// Threads: the cache's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_NOTICE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_NOTICE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/cache/cached_reads.h"
#include "client/key_value/prefixes/bucket_prefix.h"

namespace ringleader::key_value {

class PrefixNotice : public std::enable_shared_from_this<PrefixNotice> {
 public:
  // `id` is random. `on_end` runs when the notice ceases to be armed, and must not change the
  // cache.
  PrefixNotice(client::CachedReads& cache, const BucketPrefix& prefix, uint64_t first_token,
               uint64_t id, std::function<void()> on_end);

  // Asks for the lease, unless the notice has it. A denial is no error, and the owner then polls.
  void Arm(std::function<void(const absl::Status&)> done);
  bool is_armed() const { return is_armed_; }
  // Lets the lease lapse. `on_end` does not run afterwards.
  void Cancel();

 private:
  client::CachedReads& cache_;
  data::v1::Request request_;
  const std::function<void()> on_end_;
  std::string cache_key_;
  bool is_armed_ = false;
  bool is_canceled_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_NOTICE_H_
