#include "common/encryption/keyring.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/checksummed.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/crypto/aes.h"
#include "common/crypto/digest.h"

namespace ringleader {
namespace {

constexpr absl::string_view kKeyringMagic = "RINGKEYS";
constexpr uint8_t kKeyringVersion = 1;
constexpr size_t kGenerationOffset = 9;
constexpr size_t kKeyringHeaderBytes = 22;
constexpr uint64_t kKeyringBytesMax = 1 << 20;
constexpr std::array<absl::string_view, 2> kKeyringCopies = {kKeyringFile, "keyring.copy"};

// Returns the file without its checksum.
absl::StatusOr<std::string> ReadKeyringCopy(FileSystem& files, const std::string& path) {
  absl::StatusOr<std::string> bytes = ReadFile(files, path, kKeyringBytesMax);
  if (!bytes.ok() && !absl::IsOutOfRange(bytes.status())) return bytes;
  const auto covered = bytes.ok() ? StripChecksum(*bytes, kKeyringHeaderBytes) : std::nullopt;
  if (covered.has_value() && absl::StartsWith(*covered, kKeyringMagic))
    return std::string(*covered);
  return absl::DataLossError(absl::StrCat(path, " is damaged"));
}

uint64_t GenerationOf(const absl::StatusOr<std::string>& copy) {
  return copy.ok() ? LoadFixed64(copy->data() + kGenerationOffset) : 0;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Keyring>> Keyring::Load(FileSystem& files, std::string directory,
                                                       const crypto::KeyList& master_keys,
                                                       RandomBytes random_bytes) {
  const auto first = ReadKeyringCopy(files, JoinPath(directory, kKeyringCopies[0]));
  const auto second = ReadKeyringCopy(files, JoinPath(directory, kKeyringCopies[1]));
  for (const absl::Status& read : {first.status(), second.status()}) {
    if (!read.ok() && !absl::IsNotFound(read) && !absl::IsDataLoss(read)) return read;
  }
  if (!first.ok() && !second.ok()) {
    return absl::IsNotFound(first.status()) ? second.status() : first.status();
  }
  // A killed process may have renamed a file without syncing the directory.
  RETURN_IF_ERROR(files.SyncDirectory(directory));
  std::unique_ptr<Keyring> keyring(
      new Keyring(files, std::move(directory), std::move(random_bytes)));
  keyring->state_.is_saved = first == second;
  RETURN_IF_ERROR(
      keyring->Decode(GenerationOf(first) >= GenerationOf(second) ? *first : *second, master_keys));
  return keyring;
}

absl::Status Keyring::Decode(absl::string_view bytes, const crypto::KeyList& master_keys) {
  const std::string path = JoinPath(directory_, kKeyringFile);
  Decoder decoder(bytes.substr(kKeyringMagic.size()));
  const uint8_t version = decoder.Byte();
  state_.generation = decoder.Fixed64();
  state_.master_number = decoder.Fixed32();
  state_.is_converting = decoder.Byte() != 0;
  const absl::string_view nonce = decoder.Bytes(crypto::kGcmNonceBytes);
  if (version != kKeyringVersion || !decoder.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(path, " was written by a newer build"));
  }
  const std::string* master_key = master_keys.Find(state_.master_number);
  if (master_key == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " needs master key ", state_.master_number,
                     ", which --master-keys lacks. The data is intact: restore that key"));
  }
  const absl::StatusOr<std::string> keys = crypto::GcmOpen(
      *master_key, nonce, bytes.substr(0, kKeyringHeaderBytes), decoder.Bytes(decoder.remaining()));
  if (!keys.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "master key ", state_.master_number, " in --master-keys is the wrong key for ", path,
        ". The data is intact: give the file with which this directory was encrypted"));
  }
  state_.master_key = *master_key;
  const auto count = static_cast<uint32_t>(keys->size() / crypto::kKeyBytes);
  const bool is_in_both = state_.is_saved || count == 1;
  current_key_ = is_in_both ? count : count - 1;
  master_key_number_ = is_in_both ? state_.master_number : master_keys.keys().begin()->first;
  MutexLock lock(mutex_);
  keys_ = *keys;
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Keyring>> Keyring::Create(FileSystem& files, std::string directory,
                                                         const crypto::KeyList& master_keys,
                                                         RandomBytes random_bytes,
                                                         bool is_converting) {
  std::unique_ptr<Keyring> keyring(
      new Keyring(files, std::move(directory), std::move(random_bytes)));
  keyring->state_.is_converting = is_converting;
  keyring->AddKeyUnder(master_keys);
  RETURN_IF_ERROR(keyring->Save());
  return keyring;
}

void Keyring::AddKeyUnder(const crypto::KeyList& master_keys) {
  state_.master_number = master_keys.newest_number();
  state_.master_key = master_keys.newest_key();
  state_.is_saved = false;
  MutexLock lock(mutex_);
  keys_.append(random_bytes_(crypto::kKeyBytes));
}

absl::Status Keyring::Save() {
  std::string keys;
  {
    MutexLock lock(mutex_);
    keys = keys_;
  }
  std::string header(kKeyringMagic);
  header.push_back(static_cast<char>(kKeyringVersion));
  PutFixed64(++state_.generation, header);
  PutFixed32(state_.master_number, header);
  header.push_back(state_.is_converting ? 1 : 0);
  const std::string nonce = random_bytes_(crypto::kGcmNonceBytes);
  std::string bytes = header + nonce;
  crypto::GcmSeal(state_.master_key, nonce, header, keys, &bytes);
  bytes = AddChecksum(std::move(bytes));
  state_.is_saved = false;
  for (const absl::string_view name : kKeyringCopies) {
    RETURN_IF_ERROR(ReplaceFile(files_, JoinPath(directory_, name), bytes));
  }
  state_.is_saved = true;
  current_key_ = static_cast<uint32_t>(keys.size() / crypto::kKeyBytes);
  master_key_number_ = state_.master_number;
  return absl::OkStatus();
}

absl::Status Keyring::Rotate(const crypto::KeyList& master_keys) {
  if (!state_.is_saved) RETURN_IF_ERROR(Save());
  // A list without the key in use is probably another cluster's. The data must not move under it.
  const std::string* in_use = master_keys.Find(state_.master_number);
  if (in_use == nullptr || *in_use != state_.master_key) {
    return absl::FailedPreconditionError(
        absl::StrCat("--master-keys no longer holds master key ", state_.master_number,
                     ", so this process could not start again. Restore that key"));
  }
  if (master_keys.newest_number() == state_.master_number) return absl::OkStatus();
  AddKeyUnder(master_keys);
  return Save();
}

absl::Status Keyring::FinishConversion() {
  state_.is_converting = false;
  return Save();
}

absl::StatusOr<std::string> Keyring::Derive(uint32_t number, absl::string_view salt,
                                            absl::string_view purpose, size_t size_bytes) const {
  std::string key;
  {
    MutexLock lock(mutex_);
    if (number == 0 || number > keys_.size() / crypto::kKeyBytes) {
      return absl::FailedPreconditionError(
          absl::StrCat(JoinPath(directory_, kKeyringFile), " lacks data key ", number,
                       ": it is older than the data. Restore the matching keyring"));
    }
    key = keys_.substr((number - 1) * crypto::kKeyBytes, crypto::kKeyBytes);
  }
  return crypto::HkdfSha256(key, salt, purpose, size_bytes);
}

}  // namespace ringleader
