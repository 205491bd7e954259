// Numbers in storage keys are big-endian, so that byte order is numeric order.
#ifndef RINGLEADER_NODE_STORAGE_KEY_NUMBERS_H_
#define RINGLEADER_NODE_STORAGE_KEY_NUMBERS_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader {

inline constexpr size_t kKeyNumberBytes = 8;

inline void AppendKeyNumber(uint64_t value, std::string& key) {
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(value >> shift));
}

// Returns the number that starts at `offset`. Missing bytes are left out.
inline uint64_t KeyNumberAt(absl::string_view key, size_t offset) {
  uint64_t value = 0;
  for (size_t i = offset; i < offset + kKeyNumberBytes && i < key.size(); ++i) {
    value = value << 8 | static_cast<uint8_t>(key[i]);
  }
  return value;
}

inline std::string NumberedKey(char space, uint64_t number) {
  std::string key(1, space);
  AppendKeyNumber(number, key);
  return key;
}

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_KEY_NUMBERS_H_
