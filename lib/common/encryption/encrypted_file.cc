#include "common/encryption/encrypted_file.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/crypto/aes.h"

namespace ringleader {
namespace {

constexpr absl::string_view kEncryptedMagic = "RINGENC1";
constexpr absl::string_view kFileKeyPurpose = "ringleader file";
constexpr size_t kFileSaltBytes = 24;
constexpr size_t kKeyCheckBytes = 8;
constexpr size_t kHeaderChecksumOffset = kEncryptedHeaderBytes - 4;
static_assert(kEncryptedMagic.size() + 4 + kFileSaltBytes + kKeyCheckBytes ==
              kHeaderChecksumOffset);

absl::Status SequentialOnly(absl::string_view path) {
  return absl::FailedPreconditionError(
      absl::StrCat(path, " is encrypted, and can only be written once from start to end"));
}

class DecryptingFile : public RandomAccessFile {
 public:
  // An empty key stands for a file without content or an intact header.
  DecryptingFile(std::unique_ptr<RandomAccessFile> file, std::string key)
      : file_(std::move(file)), key_(std::move(key)) {}

  absl::StatusOr<size_t> Read(uint64_t offset, absl::Span<char> out) const override {
    if (key_.empty() || offset > UINT64_MAX - kEncryptedHeaderBytes) return size_t{0};
    ASSIGN_OR_RETURN(const size_t size, file_->Read(kEncryptedHeaderBytes + offset, out));
    if (size > 0) crypto::CtrApply(key_, offset, out.first(size));
    return size;
  }

  Cached ReadCached(uint64_t offset, absl::Span<char> out) const override {
    if (key_.empty() || offset > UINT64_MAX - kEncryptedHeaderBytes) return Cached::kUnknown;
    const Cached cached = file_->ReadCached(kEncryptedHeaderBytes + offset, out);
    if (cached == Cached::kRead && !out.empty()) crypto::CtrApply(key_, offset, out);
    return cached;
  }

 private:
  const std::unique_ptr<RandomAccessFile> file_;
  const std::string key_;
};

class EncryptingFile : public WritableFile {
 public:
  EncryptingFile(std::unique_ptr<WritableFile> file, absl::string_view path, std::string key)
      : file_(std::move(file)), path_(path), key_(std::move(key)) {}

  absl::Status Append(absl::string_view data) override {
    if (!append_status_.ok() || data.empty()) return append_status_;
    std::string encrypted(data);
    crypto::CtrApply(key_, size_, absl::MakeSpan(encrypted.data(), encrypted.size()));
    size_ += data.size();
    append_status_ = file_->Append(encrypted);
    return append_status_;
  }
  absl::Status Preallocate(uint64_t size_bytes) override {
    append_status_ = SequentialOnly(path_);
    return file_->Preallocate(kEncryptedHeaderBytes + size_bytes);
  }
  absl::Status WriteAt(uint64_t /*offset*/,
                       absl::Span<const absl::string_view> /*pieces*/) override {
    return SequentialOnly(path_);
  }
  absl::Status Truncate(uint64_t /*size_bytes*/) override { return SequentialOnly(path_); }
  absl::Status Flush() override { return file_->Flush(); }
  absl::Status Sync() override { return file_->Sync(); }
  absl::Status Close() override { return file_->Close(); }

 private:
  const std::unique_ptr<WritableFile> file_;
  const std::string path_;
  const std::string key_;
  uint64_t size_ = 0;
  absl::Status append_status_;  // an error is final: the position in the key stream is unknown
};

absl::StatusOr<std::string> ReadEncryptedHeader(const RandomAccessFile& file) {
  std::string header(kEncryptedHeaderBytes, '\0');
  ASSIGN_OR_RETURN(const size_t size, file.Read(0, absl::MakeSpan(header.data(), header.size())));
  header.resize(size);
  return header;
}

bool IsIntactHeader(absl::string_view header) {
  return header.size() == kEncryptedHeaderBytes && absl::StartsWith(header, kEncryptedMagic) &&
         crc32c::Value(header.substr(0, kHeaderChecksumOffset)) ==
             LoadFixed32(header.data() + kHeaderChecksumOffset);
}

// Returns the file's key, followed by the key check.
absl::StatusOr<std::string> DeriveFileKey(const Keyring& keyring, uint32_t number,
                                          absl::string_view salt) {
  return keyring.Derive(number, salt, kFileKeyPurpose, crypto::kKeyBytes + kKeyCheckBytes);
}

}  // namespace

absl::StatusOr<bool> IsEncryptedFile(FileSystem& files, absl::string_view path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<RandomAccessFile> file, files.OpenForRead(path));
  ASSIGN_OR_RETURN(const std::string header, ReadEncryptedHeader(*file));
  return IsIntactHeader(header);
}

absl::StatusOr<std::unique_ptr<RandomAccessFile>> OpenEncryptedFile(FileSystem& files,
                                                                    const Keyring& keyring,
                                                                    absl::string_view path) {
  ASSIGN_OR_RETURN(std::unique_ptr<RandomAccessFile> file, files.OpenForRead(path));
  ASSIGN_OR_RETURN(const std::string header, ReadEncryptedHeader(*file));
  if (!IsIntactHeader(header)) {
    // Nobody syncs a file that stays empty, such as LevelDB's log, so a crash may tear its header.
    char first = 0;
    ASSIGN_OR_RETURN(const size_t content, file->Read(kEncryptedHeaderBytes, {&first, 1}));
    if (content == 0) return std::make_unique<DecryptingFile>(std::move(file), "");
    return absl::DataLossError(absl::StrCat(path, ": the encryption header is damaged"));
  }
  Decoder decoder(absl::string_view(header).substr(kEncryptedMagic.size()));
  const uint32_t number = decoder.Fixed32();
  ASSIGN_OR_RETURN(const std::string derived,
                   DeriveFileKey(keyring, number, decoder.Bytes(kFileSaltBytes)));
  if (!absl::EndsWith(derived, decoder.Bytes(kKeyCheckBytes))) {
    return absl::FailedPreconditionError(absl::StrCat(
        path, " was encrypted with another keyring. Restore the keyring of its data directory"));
  }
  return std::make_unique<DecryptingFile>(std::move(file), derived.substr(0, crypto::kKeyBytes));
}

absl::StatusOr<std::unique_ptr<WritableFile>> CreateEncryptedFile(FileSystem& files,
                                                                  const Keyring& keyring,
                                                                  absl::string_view path,
                                                                  WriteMode mode) {
  if (mode == WriteMode::kAppend) return SequentialOnly(path);
  const uint32_t number = keyring.current_key();
  const std::string salt = keyring.NewSalt(kFileSaltBytes);
  ASSIGN_OR_RETURN(const std::string derived, DeriveFileKey(keyring, number, salt));
  std::string header(kEncryptedMagic);
  PutFixed32(number, header);
  absl::StrAppend(&header, salt, derived.substr(crypto::kKeyBytes));
  PutFixed32(crc32c::Value(header), header);
  ASSIGN_OR_RETURN(std::unique_ptr<WritableFile> file, files.OpenForWrite(path, mode));
  RETURN_IF_ERROR(file->Append(header));
  // A reader that opens the file from now on must find its key.
  RETURN_IF_ERROR(file->Flush());
  return std::make_unique<EncryptingFile>(std::move(file), path,
                                          derived.substr(0, crypto::kKeyBytes));
}

}  // namespace ringleader
