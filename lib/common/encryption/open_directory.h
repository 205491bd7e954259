// The checks that a process makes on its data directory before it opens anything in it. They come
// first so that a wrong or missing key is never taken for damaged data.
#ifndef RINGLEADER_COMMON_ENCRYPTION_OPEN_DIRECTORY_H_
#define RINGLEADER_COMMON_ENCRYPTION_OPEN_DIRECTORY_H_

#include <memory>

#include "absl/status/statusor.h"
#include "common/crypto/key_list.h"
#include "common/encryption/encrypted_file_system.h"

namespace ringleader {

// Opens the directory for a process with master keys. It creates a missing directory or keyring,
// encrypts the files of a plain directory in place, and rotates to the newest master key. A crash
// at any point loses nothing: the next call continues.
//   FAILED_PRECONDITION  a key is wrong or missing; nothing was changed
//   UNAVAILABLE          another process uses the directory
absl::StatusOr<std::unique_ptr<EncryptedFileSystem>> OpenEncryptedDirectory(
    FileSystem& files, const DataDirectory& directory, const crypto::KeyList& master_keys,
    const RandomBytes& random_bytes);

// Returns FAILED_PRECONDITION if a process without master keys cannot use the directory.
absl::Status CheckPlainDirectory(FileSystem& files, const DataDirectory& directory);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENCRYPTION_OPEN_DIRECTORY_H_
