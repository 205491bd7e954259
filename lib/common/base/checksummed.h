// The checksum that ends a small file. It is the CRC-32C of all that precedes it, as a fixed32 in a
// binary file and as a last line in a text file. These formats may not change.
#ifndef RINGLEADER_COMMON_BASE_CHECKSUMMED_H_
#define RINGLEADER_COMMON_BASE_CHECKSUMMED_H_

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"

namespace ringleader {

inline std::string AddChecksum(std::string bytes) {
  PutFixed32(crc32c::Value(bytes), bytes);
  return bytes;
}

// Returns the bytes before the checksum, or nothing if they fail it or are fewer than `size_min`.
inline std::optional<absl::string_view> StripChecksum(absl::string_view bytes, size_t size_min) {
  if (bytes.size() < size_min + sizeof(uint32_t)) return std::nullopt;
  bytes.remove_suffix(sizeof(uint32_t));
  if (LoadFixed32(bytes.data() + bytes.size()) != crc32c::Value(bytes)) return std::nullopt;
  return bytes;
}

// A reader checks a text file by encoding what it has parsed, and comparing the result.
inline std::string AddChecksumLine(absl::string_view text) {
  return absl::StrCat(text, "crc32c ", absl::Hex(crc32c::Value(text), absl::kZeroPad8), "\n");
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_CHECKSUMMED_H_
