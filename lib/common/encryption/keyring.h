// Keyring holds the numbered data keys of one data directory. They are stored twice, in the files
// `keyring` and `keyring.copy`, encrypted under a master key. The format may not change:
//
//   "RINGKEYS", version (1 byte: 1), generation (8), master key number (4), converting (1),
//   nonce (12), the data keys under AES-256-GCM with the preceding bytes authenticated, CRC-32C (4)
//
// Invariants:
//   1. A data key is never removed.
//   2. A key is added only when both files hold all earlier keys, and encrypts only when both files
//      hold it. The loss of one file therefore loses no key that was used.
//
// Thread-safe. Rotate and FinishConversion must not run concurrently with each other.
#ifndef RINGLEADER_COMMON_ENCRYPTION_KEYRING_H_
#define RINGLEADER_COMMON_ENCRYPTION_KEYRING_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/crypto/key_list.h"
#include "common/env/file_system.h"

namespace ringleader {

inline constexpr absl::string_view kKeyringFile = "keyring";

// Returns unpredictable bytes. The simulator derives them from its seed. Must be thread-safe.
using RandomBytes = std::function<std::string(size_t size_bytes)>;

class Keyring {
 public:
  // Loads the keyring in `directory`. `files` outlives it.
  //   NOT_FOUND            neither file exists
  //   FAILED_PRECONDITION  `master_keys` lacks the right key, or a newer build wrote the files
  //   DATA_LOSS            both files are damaged
  static absl::StatusOr<std::unique_ptr<Keyring>> Load(FileSystem& files, std::string directory,
                                                       const crypto::KeyList& master_keys,
                                                       RandomBytes random_bytes);
  // Durably creates a keyring with one data key, replacing any files of that name.
  static absl::StatusOr<std::unique_ptr<Keyring>> Create(FileSystem& files, std::string directory,
                                                         const crypto::KeyList& master_keys,
                                                         RandomBytes random_bytes,
                                                         bool is_converting);

  // Repairs a stale or damaged file. If `master_keys` has a newer key, moves the keyring under it
  // and starts a new data key. After an error the keyring stays usable, and the call may be
  // repeated. FAILED_PRECONDITION: `master_keys` could not open this keyring.
  absl::Status Rotate(const crypto::KeyList& master_keys);

  // Returns whether the directory may still hold files from before it was encrypted.
  bool is_converting() const { return state_.is_converting; }
  absl::Status FinishConversion();

  // Returns the number of the data key that encrypts new data.
  uint32_t current_key() const { return current_key_; }
  // Returns the oldest master key that one of the files may still need.
  uint32_t master_key_number() const { return master_key_number_; }

  // Derives `size_bytes` from a data key. FAILED_PRECONDITION: the keyring has no such key.
  absl::StatusOr<std::string> Derive(uint32_t number, absl::string_view salt,
                                     absl::string_view purpose, size_t size_bytes) const;
  std::string NewSalt(size_t size_bytes) const { return random_bytes_(size_bytes); }

 private:
  struct State {
    uint64_t generation = 0;
    uint32_t master_number = 0;
    std::string master_key;
    bool is_converting = false;
    bool is_saved = false;  // both files hold this state
  };

  Keyring(FileSystem& files, std::string directory, RandomBytes random_bytes)
      : files_(files), directory_(std::move(directory)), random_bytes_(std::move(random_bytes)) {}

  absl::Status Decode(absl::string_view bytes, const crypto::KeyList& master_keys);
  void AddKeyUnder(const crypto::KeyList& master_keys);
  absl::Status Save();

  FileSystem& files_;
  const std::string directory_;
  const RandomBytes random_bytes_;
  State state_;
  std::atomic<uint32_t> current_key_{0};
  std::atomic<uint32_t> master_key_number_{0};

  mutable Mutex mutex_;
  std::string keys_ ABSL_GUARDED_BY(mutex_);  // concatenated; the first is number 1
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENCRYPTION_KEYRING_H_
