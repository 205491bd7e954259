// Reads all keys and libraries of a running server with SCAN and DUMP, which managed services
// allow.
#ifndef RINGLEADER_CTL_REDIS_SERVER_READER_H_
#define RINGLEADER_CTL_REDIS_SERVER_READER_H_

#include "ctl/redis/redis_link.h"
#include "ctl/redis/redis_report.h"

namespace ringleader::ctl {

// Calls `visit` once for each key that exists throughout. The keys are from different moments. One
// that the server refuses to show goes to the report.
absl::Status ReadRedisServer(RedisLink& link, RedisReport& report,
                             absl::FunctionRef<absl::Status(redis::RdbEntry)> visit);
// Reads only the libraries.
absl::Status ReadRedisLibraries(RedisLink& link, RedisReport& report,
                                absl::FunctionRef<absl::Status(redis::RdbEntry)> visit);

// The server's own count of its writes. Both fields are empty if it does not show them.
struct WriteCount {
  std::string since_save;
  std::string save_time;

  // Returns true if there certainly was a write since `earlier`.
  bool Follows(const WriteCount& earlier) const {
    return since_save != "0" &&
           (since_save != earlier.since_save || save_time != earlier.save_time);
  }
};
absl::StatusOr<WriteCount> CountWrites(RedisLink& link);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_SERVER_READER_H_
