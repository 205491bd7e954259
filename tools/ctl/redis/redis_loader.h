// RedisLoader writes keys and libraries to a gateway, in pipelines. An entry that the gateway
// refuses goes to the report, and only a failure of the connection is an error. Thread-compatible.
#ifndef RINGLEADER_CTL_REDIS_REDIS_LOADER_H_
#define RINGLEADER_CTL_REDIS_REDIS_LOADER_H_

#include <vector>

#include "ctl/redis/redis_link.h"
#include "ctl/redis/redis_report.h"

namespace ringleader::ctl {

class RedisLoader {
 public:
  RedisLoader(RedisLink& link, RedisReport& report, bool replaces)
      : link_(link), report_(report), replaces_(replaces) {}

  absl::Status Add(redis::RdbEntry entry);
  // Must follow the last entry.
  absl::Status Flush();

 private:
  redis::Arguments CommandOf(const redis::RdbEntry& entry) const;
  absl::Status LoadInPieces(const redis::RdbEntry& entry);

  RedisLink& link_;
  RedisReport& report_;
  const bool replaces_;
  uint64_t database_ = 0;
  std::vector<redis::RdbEntry> pending_;
  size_t pending_bytes_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_REDIS_LOADER_H_
