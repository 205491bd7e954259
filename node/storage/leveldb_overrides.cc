// Replaces two whole functions of LevelDB's static library when a program is linked
// (node/CMakeLists.txt). Both only save time, and neither reads LevelDB's objects. The shared
// library keeps its own.
#include <cstddef>
#include <cstdint>

#include "common/base/crc32c.h"

namespace leveldb::crc32c {

// Debian builds LevelDB without the processor's CRC-32C instruction, and it checksums every write
// batch and every block that it reads or writes.
uint32_t Extend(uint32_t crc, const char* data, size_t bytes) {
  return ringleader::crc32c::Extend(crc, absl::string_view(data, bytes));
}

}  // namespace leveldb::crc32c

namespace ringleader {

// Replaces Version::UpdateStats, which compacts a file once about a hundred gets have passed over
// it. That rule assumes a disk seek for each, but a Bloom filter answers them. With reads beside
// writes it rewrites the lower levels for every memtable, and no option turns it off. Iterators
// still cause compactions.
bool CompactsAfterGet(const void* version, const void* statistics) __asm__(
    "__wrap__ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE");
bool CompactsAfterGet(const void* /*version*/, const void* /*statistics*/) { return false; }

}  // namespace ringleader
