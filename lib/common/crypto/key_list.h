// A list of numbered 256-bit keys, as the files `access.keys` and `master.keys` hold it. Each line
// has a number from 1, a space and 64 hexadecimal digits. Blank lines and lines that start with '#'
// are ignored. The key with the highest number encrypts, and all keys decrypt.
//
// A KeyList is a value: its const methods are thread-safe. No error message quotes a key.
#ifndef RINGLEADER_COMMON_CRYPTO_KEY_LIST_H_
#define RINGLEADER_COMMON_CRYPTO_KEY_LIST_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"

namespace ringleader::crypto {

class KeyList {
 public:
  // Returns a list with one random key, number 1.
  static KeyList Generate();
  // Returns INVALID_ARGUMENT, with the line number, unless the text holds at least one key.
  static absl::StatusOr<KeyList> Parse(absl::string_view text);
  // Parses a file of at most 1 MiB. Errors name the path.
  static absl::StatusOr<KeyList> Read(FileSystem& file_system, absl::string_view path);

  // Returns the file's content. The caller writes it with mode 0600.
  std::string ToText() const;

  // Adds a random key under the next number, and returns that number.
  uint32_t AddKey();

  uint32_t newest_number() const { return keys_.rbegin()->first; }
  const std::string& newest_key() const { return keys_.rbegin()->second; }
  // Returns null if the list has no such key.
  const std::string* Find(uint32_t number) const;
  const std::map<uint32_t, std::string>& keys() const { return keys_; }

  // Encrypts a short secret under the newest key, bound to `associated`. The format may not change:
  //   version (1 byte: 1), key number (4, little-endian), random nonce (12), ciphertext, tag (16)
  std::string Seal(absl::string_view associated, absl::string_view plaintext) const;
  // Reverses Seal. Returns NOT_FOUND if the list lacks the key's number, and DATA_LOSS if the key,
  // `associated` or `sealed` differs.
  absl::StatusOr<std::string> Open(absl::string_view associated, absl::string_view sealed) const;
  // Returns the number of the key that `sealed` names, or 0 if it is malformed.
  static uint32_t NumberOf(absl::string_view sealed);

  bool operator==(const KeyList&) const = default;

 private:
  KeyList() = default;

  std::map<uint32_t, std::string> keys_;  // never empty
};

}  // namespace ringleader::crypto

#endif  // RINGLEADER_COMMON_CRYPTO_KEY_LIST_H_
