// The compact lists that Redis stores inside a string of an RDB file. Thread-compatible.
#ifndef RINGLEADER_REDIS_DUMP_PACKED_LISTS_H_
#define RINGLEADER_REDIS_DUMP_PACKED_LISTS_H_

#include <string>
#include <vector>

#include "redis/dump/rdb_coding.h"

namespace ringleader::redis {

// Each element of a value counts for this much memory besides its bytes.
inline constexpr size_t kRdbElementOverheadBytes = 64;

// Each reads one string and returns its elements, with integers in decimal.
std::vector<std::string> ReadListpack(RdbInput& input);
std::vector<std::string> ReadZiplist(RdbInput& input);
std::vector<std::string> ReadIntset(RdbInput& input);
std::vector<std::string> ReadZipmap(RdbInput& input);

// Returns a listpack of ListpackWriter with the lengths of Redis 8.8 and Valkey 9.1
// (redis/format.md).
std::string ListpackWithShortLengths(absl::string_view listpack);

class ListpackWriter {
 public:
  void Integer(int64_t number);
  void String(absl::string_view text);
  std::string Finish() const;

 private:
  void EndElement(size_t begin);

  std::string elements_;
  size_t count_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_PACKED_LISTS_H_
