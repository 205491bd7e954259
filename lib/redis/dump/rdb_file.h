// Reads and writes the keys and libraries of an RDB file. It does no I/O. Thread-compatible.
#ifndef RINGLEADER_REDIS_DUMP_RDB_FILE_H_
#define RINGLEADER_REDIS_DUMP_RDB_FILE_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "redis/dump/rdb_coding.h"

namespace ringleader::redis {

struct RdbEntry {
  enum class Kind : uint8_t { kKey, kLibrary, kModuleData };

  Kind kind = Kind::kKey;
  uint64_t database = 0;
  std::string key;
  int64_t expires_ms = 0;  // since 1970; 0: never
  std::string data;        // the dump of a key (rdb_values.h), or the code of a library
};

// Checks the header and the checksum, and then calls `visit` with each entry and the offset of its
// end. Returns the first error of `visit`, or INVALID_ARGUMENT if the file is malformed.
absl::Status ReadRdbFile(absl::string_view file,
                         absl::FunctionRef<absl::Status(RdbEntry, size_t)> visit);

// Each function returns the next bytes of the file.
class RdbFileWriter {
 public:
  std::string Begin();
  // Requires a key or a library.
  std::string Add(const RdbEntry& entry);
  std::string End();

 private:
  std::string Summed(std::string bytes);

  uint64_t checksum_ = 0;
  uint64_t database_ = UINT64_MAX;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_RDB_FILE_H_
