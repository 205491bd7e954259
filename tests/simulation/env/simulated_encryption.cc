#include "tests/simulation/env/simulated_encryption.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/crypto/aes.h"
#include "common/encryption/open_directory.h"

namespace ringleader::simulation {

SimulatedEncryption::SimulatedEncryption(uint64_t seed) : random_(seed) {
  if (random_.Chance(0.5)) AddMasterKey();
}

std::string SimulatedEncryption::RandomText(size_t size_bytes) {
  MutexLock lock(mutex_);
  std::string bytes(size_bytes, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random_.Next());
  return bytes;
}

void SimulatedEncryption::AddMasterKey() {
  const uint32_t number = master_keys_.empty() ? 1 : master_keys_.rbegin()->first + 1;
  master_keys_[number] = absl::BytesToHexString(RandomText(crypto::kKeyBytes));
}

crypto::KeyList SimulatedEncryption::MasterKeys() const {
  std::string text;
  for (const auto& [number, key] : master_keys_) absl::StrAppend(&text, number, " ", key, "\n");
  absl::StatusOr<crypto::KeyList> keys = crypto::KeyList::Parse(text);
  CHECK_OK(keys);
  return *std::move(keys);
}

absl::StatusOr<FileSystem*> SimulatedEncryption::Start(FileSystem& disk,
                                                       const DataDirectory& directory) {
  if (encrypted_ != nullptr) {
    const uint32_t needed = encrypted_->keyring().master_key_number();
    master_keys_.erase(master_keys_.begin(), master_keys_.lower_bound(needed));
  }
  encrypted_ = nullptr;
  if (std::exchange(has_started_, true) && random_.Chance(0.7)) AddMasterKey();
  if (master_keys_.empty()) return &disk;
  ASSIGN_OR_RETURN(encrypted_,
                   OpenEncryptedDirectory(disk, directory, MasterKeys(),
                                          [this](size_t size) { return RandomText(size); }));
  return encrypted_.get();
}

}  // namespace ringleader::simulation
