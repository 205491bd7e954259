#include "common/crypto/key_list.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/crypto/aes.h"
#include "common/crypto/secure_random.h"
#include "common/env/text_file.h"

namespace ringleader::crypto {
namespace {

constexpr uint64_t kKeyFileBytesMax = 1 << 20;
constexpr char kSealVersion = 1;
constexpr size_t kSealNonceOffset = 5;
constexpr size_t kSealHeaderBytes = kSealNonceOffset + kGcmNonceBytes;

}  // namespace

KeyList KeyList::Generate() {
  KeyList list;
  list.keys_[1] = SecureRandomBytes(kKeyBytes);
  return list;
}

absl::StatusOr<KeyList> KeyList::Parse(absl::string_view text) {
  KeyList list;
  int line_number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++line_number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    const std::pair<absl::string_view, absl::string_view> fields =
        absl::StrSplit(line, absl::MaxSplits(' ', 1));
    const absl::string_view digits = fields.second;
    uint32_t number = 0;
    if (!absl::SimpleAtoi(fields.first, &number) || number == 0 || digits.size() != 2 * kKeyBytes ||
        !std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "line ", line_number, " must hold a number from 1, a space and 64 hexadecimal digits"));
    }
    if (!list.keys_.emplace(number, absl::HexStringToBytes(digits)).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", line_number, " repeats key number ", number));
    }
  }
  if (list.keys_.empty()) return absl::InvalidArgumentError("the file holds no key");
  return list;
}

absl::StatusOr<KeyList> KeyList::Read(FileSystem& file_system, absl::string_view path) {
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(file_system, path, kKeyFileBytesMax));
  absl::StatusOr<KeyList> list = Parse(text);
  if (!list.ok()) return Annotate(list.status(), path);
  // A file that was just copied may be in the page cache only. A power cut would then lose the key,
  // and with it everything that it has encrypted.
  RETURN_IF_ERROR(file_system.SyncExisting(path));
  return list;
}

std::string KeyList::ToText() const {
  std::string text = "# Ringleader keys. The highest number encrypts; all of them decrypt.\n";
  for (const auto& [number, key] : keys_) {
    absl::StrAppend(&text, number, " ", absl::BytesToHexString(key), "\n");
  }
  return text;
}

uint32_t KeyList::AddKey() {
  CHECK_LT(newest_number(), std::numeric_limits<uint32_t>::max());
  const uint32_t number = newest_number() + 1;
  keys_[number] = SecureRandomBytes(kKeyBytes);
  return number;
}

const std::string* KeyList::Find(uint32_t number) const {
  const auto found = keys_.find(number);
  return found == keys_.end() ? nullptr : &found->second;
}

std::string KeyList::Seal(absl::string_view associated, absl::string_view plaintext) const {
  const std::string nonce = SecureRandomBytes(kGcmNonceBytes);
  std::string sealed(1, kSealVersion);
  PutFixed32(newest_number(), sealed);
  sealed += nonce;
  GcmSeal(newest_key(), nonce, associated, plaintext, &sealed);
  return sealed;
}

absl::StatusOr<std::string> KeyList::Open(absl::string_view associated,
                                          absl::string_view sealed) const {
  const uint32_t number = NumberOf(sealed);
  if (number == 0) return absl::DataLossError("the encrypted secret has a malformed header");
  const std::string* key = Find(number);
  if (key == nullptr) {
    return absl::NotFoundError(absl::StrCat("the key file has no key number ", number));
  }
  return GcmOpen(*key, sealed.substr(kSealNonceOffset, kGcmNonceBytes), associated,
                 sealed.substr(kSealHeaderBytes));
}

uint32_t KeyList::NumberOf(absl::string_view sealed) {
  if (sealed.size() < kSealHeaderBytes || sealed.front() != kSealVersion) return 0;
  return LoadFixed32(sealed.data() + 1);
}

}  // namespace ringleader::crypto
