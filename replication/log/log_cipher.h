// EntryCipher encrypts the payloads of log entries. Checksums, recovery and scrubbing see only the
// encrypted bytes. The format may not change:
//
//   FF 'E' 'N' 01, data key number (4 bytes), salt (16), counter (8), AES-256-GCM ciphertext, tag
//
// HKDF derives the key from the data key and the salt, which is new for each opening of the log and
// each data key. The counter is the nonce. The entry's group, index, term and kind are
// authenticated. An empty payload stays empty.
//
// Thread-safe.
#ifndef RINGLEADER_REPLICATION_LOG_LOG_CIPHER_H_
#define RINGLEADER_REPLICATION_LOG_LOG_CIPHER_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "replication/types.h"

namespace ringleader {
class Keyring;
}  // namespace ringleader

namespace ringleader::replication {

inline constexpr uint64_t kEntryCipherOverheadBytes = 48;

struct EntryIdentity {
  GroupId group = 0;
  Index index = 0;
  Term term = 0;
  EntryKind kind = EntryKind::kEmpty;
};

class EntryCipher {
 public:
  // `keyring` outlives the cipher.
  explicit EntryCipher(const Keyring& keyring) : keyring_(keyring) {}

  std::string Encrypt(const EntryIdentity& identity, absl::string_view payload);
  // Returns DATA_LOSS if the bytes or the identity differ. A payload from before the log was
  // encrypted is returned as it is: no command or configuration begins with the byte FF.
  absl::StatusOr<std::string> Decrypt(const EntryIdentity& identity, std::string stored);

 private:
  absl::StatusOr<std::string> KeyOf(absl::string_view prefix) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Keyring& keyring_;

  Mutex mutex_;
  uint32_t key_number_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string prefix_ ABSL_GUARDED_BY(mutex_);  // the marker, key number and salt of new payloads
  uint64_t counter_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, std::string, std::less<>> keys_ ABSL_GUARDED_BY(mutex_);  // by prefix
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_LOG_LOG_CIPHER_H_
