// An encrypted file is a header followed by the content under AES-256-CTR. The format may not
// change:
//
//   "RINGENC1", data key number (4 bytes), salt (24), key check (8), CRC-32C of these (4)
//
// HKDF derives the file's key and the key check from the data key and the salt. A file is written
// once, from start to end, so no part of a key stream is used twice. A file that is no longer than
// a header is empty, whatever it holds. CTR hides the content, and the content's own checksums
// detect damage.
#ifndef RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_H_
#define RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_H_

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/encryption/keyring.h"
#include "common/env/file_system.h"

namespace ringleader {

inline constexpr uint64_t kEncryptedHeaderBytes = 48;

// Returns whether the file begins with an intact header.
absl::StatusOr<bool> IsEncryptedFile(FileSystem& files, absl::string_view path);

// DATA_LOSS: the header is damaged. FAILED_PRECONDITION: the file belongs to another keyring.
absl::StatusOr<std::unique_ptr<RandomAccessFile>> OpenEncryptedFile(FileSystem& files,
                                                                    const Keyring& keyring,
                                                                    absl::string_view path);

// The file refuses WriteAt and Truncate, and Append after Preallocate or after a failed Append.
// WriteMode::kAppend is refused.
absl::StatusOr<std::unique_ptr<WritableFile>> CreateEncryptedFile(FileSystem& files,
                                                                  const Keyring& keyring,
                                                                  absl::string_view path,
                                                                  WriteMode mode);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_H_
