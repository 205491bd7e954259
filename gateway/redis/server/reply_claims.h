// ReplyClaims keeps the memory of one connection's large replies claimed until its client has taken
// them (storage/large_reads.h). Not thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_REPLY_CLAIMS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_REPLY_CLAIMS_H_

#include <memory>
#include <utility>
#include <vector>

#include "gateway/redis/storage/large_reads.h"

namespace ringleader::redis {

class ReplyClaims {
 public:
  void Keep(std::shared_ptr<LargeReads::Claim> claim, size_t bytes) {
    claims_.emplace_back(std::move(claim), bytes);
    bytes_ += bytes;
  }
  // A write takes all the replies that exist at its start.
  void BeginWrite() { writing_ = claims_.size(); }
  void EndWrite() {
    const auto written = claims_.begin() + static_cast<ptrdiff_t>(std::exchange(writing_, 0));
    for (auto each = claims_.begin(); each != written; ++each) bytes_ -= each->second;
    claims_.erase(claims_.begin(), written);
  }

  size_t bytes() const { return bytes_; }

 private:
  std::vector<std::pair<std::shared_ptr<LargeReads::Claim>, size_t>> claims_;  // the oldest first
  size_t writing_ = 0;
  size_t bytes_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_REPLY_CLAIMS_H_
