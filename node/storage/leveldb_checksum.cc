// Replaces LevelDB's CRC-32C with ours. Debian builds LevelDB without the processor's instruction,
// and it checksums every write batch and every block that it reads or writes. The values are the
// same, so the files are too.
//
// The linker takes this definition before the one in LevelDB's static library
// (node/CMakeLists.txt).
#include <cstddef>
#include <cstdint>

#include "common/base/crc32c.h"

namespace leveldb::crc32c {

uint32_t Extend(uint32_t crc, const char* data, size_t bytes) {
  return ringleader::crc32c::Extend(crc, absl::string_view(data, bytes));
}

}  // namespace leveldb::crc32c
