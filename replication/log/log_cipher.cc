#include "replication/log/log_cipher.h"

#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/crypto/aes.h"
#include "common/encryption/keyring.h"

namespace ringleader::replication {
namespace {

constexpr absl::string_view kCipherMarker = "\377EN\001";
constexpr size_t kCipherSaltBytes = 16;
constexpr size_t kCipherPrefixBytes = kCipherMarker.size() + 4 + kCipherSaltBytes;
constexpr size_t kCipherHeaderBytes = kCipherPrefixBytes + 8;
static_assert(kCipherHeaderBytes + crypto::kGcmTagBytes == kEntryCipherOverheadBytes);
constexpr size_t kCachedKeysMax = 64;

// The nonce and the authenticated data of one entry.
class GcmInputs {
 public:
  GcmInputs(const EntryIdentity& identity, uint64_t counter) {
    StoreFixed64(counter, nonce_.data());
    StoreFixed64(identity.group, associated_.data());
    StoreFixed64(identity.index, associated_.data() + 8);
    StoreFixed64(identity.term, associated_.data() + 16);
    associated_.back() = static_cast<char>(identity.kind);
  }

  absl::string_view nonce() const { return {nonce_.data(), nonce_.size()}; }
  absl::string_view associated() const { return {associated_.data(), associated_.size()}; }

 private:
  std::array<char, crypto::kGcmNonceBytes> nonce_ = {};
  std::array<char, 25> associated_ = {};
};

}  // namespace

absl::StatusOr<std::string> EntryCipher::KeyOf(absl::string_view prefix) {
  if (const auto cached = keys_.find(prefix); cached != keys_.end()) return cached->second;
  ASSIGN_OR_RETURN(std::string key,
                   keyring_.Derive(LoadFixed32(prefix.data() + kCipherMarker.size()),
                                   prefix.substr(kCipherPrefixBytes - kCipherSaltBytes),
                                   "ringleader log", crypto::kKeyBytes));
  if (keys_.size() >= kCachedKeysMax) keys_.clear();
  keys_.emplace(prefix, key);
  return key;
}

std::string EntryCipher::Encrypt(const EntryIdentity& identity, absl::string_view payload) {
  std::string stored;
  if (payload.empty()) return stored;
  stored.reserve(payload.size() + kEntryCipherOverheadBytes);
  MutexLock lock(mutex_);
  if (const uint32_t current = keyring_.current_key(); current != key_number_) {
    key_number_ = current;
    prefix_ = std::string(kCipherMarker);
    PutFixed32(current, prefix_);
    prefix_.append(keyring_.NewSalt(kCipherSaltBytes));
  }
  const absl::StatusOr<std::string> key = KeyOf(prefix_);
  CHECK_OK(key);
  const uint64_t counter = counter_++;
  stored.append(prefix_);
  lock.Unlock();
  PutFixed64(counter, stored);
  const GcmInputs inputs(identity, counter);
  crypto::GcmSeal(*key, inputs.nonce(), inputs.associated(), payload, &stored);
  return stored;
}

absl::StatusOr<std::string> EntryCipher::Decrypt(const EntryIdentity& identity,
                                                 std::string stored) {
  const absl::string_view bytes = stored;
  if (bytes.size() < kEntryCipherOverheadBytes || !absl::StartsWith(bytes, kCipherMarker)) {
    return stored;
  }
  MutexLock lock(mutex_);
  ASSIGN_OR_RETURN(const std::string key, KeyOf(bytes.substr(0, kCipherPrefixBytes)));
  lock.Unlock();
  const GcmInputs inputs(identity, LoadFixed64(bytes.data() + kCipherPrefixBytes));
  absl::StatusOr<std::string> payload =
      crypto::GcmOpen(key, inputs.nonce(), inputs.associated(), bytes.substr(kCipherHeaderBytes));
  if (payload.ok()) return payload;
  return absl::DataLossError(absl::StrCat("group ", identity.group, ": entry ", identity.index,
                                          " fails its authentication"));
}

}  // namespace ringleader::replication
