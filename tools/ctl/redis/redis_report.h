// RedisReport counts the outcome of a transfer of Redis data, and names each entry that is left
// out.
#ifndef RINGLEADER_CTL_REDIS_REDIS_REPORT_H_
#define RINGLEADER_CTL_REDIS_REDIS_REPORT_H_

#include "redis/dump/rdb_file.h"

namespace ringleader::ctl {

class RedisReport {
 public:
  void Moved(const redis::RdbEntry& entry) {
    ++(entry.kind == redis::RdbEntry::Kind::kKey ? keys_ : libraries_);
  }
  void Expired() { ++expired_; }
  // Writes a line to standard error.
  void LeftOut(const redis::RdbEntry& entry, absl::string_view cause);
  // Prints the counts. Returns an error if anything was left out.
  absl::Status Finish(bool is_json) const;

  uint64_t keys() const { return keys_; }

 private:
  uint64_t keys_ = 0;
  uint64_t libraries_ = 0;
  uint64_t expired_ = 0;
  uint64_t left_out_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_REDIS_REPORT_H_
