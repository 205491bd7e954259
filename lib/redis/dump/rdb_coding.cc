#include "redis/dump/rdb_coding.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "redis/collections/page.h"

namespace ringleader::redis {
namespace {

// The first bytes of lengths and of specially encoded strings.
constexpr uint8_t kLength14 = 0x40;
constexpr uint8_t kLength32 = 0x80;
constexpr uint8_t kLength64 = 0x81;
constexpr uint8_t kIntegerString = 0xc0;  // of 1 byte; the next two codes have 2 and 4
constexpr uint8_t kCompressedString = 0xc3;

bool IsIntegerString(uint8_t first) { return first >= kIntegerString && first < kCompressedString; }

constexpr std::array<uint64_t, 256> kRdbChecksumTable = [] {
  std::array<uint64_t, 256> table{};
  for (uint64_t byte = 0; byte < table.size(); ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x95ac9329ac4bc9b5 : 0);
    table[byte] = crc;
  }
  return table;
}();

}  // namespace

void RdbInput::Require(bool condition, absl::string_view problem) {
  if (!condition && ok()) status_ = absl::DataLossError(problem);
}

void RdbInput::Charge(size_t bytes) {
  if (bytes > budget_bytes_ && ok()) status_ = absl::OutOfRangeError("the value is too large");
  if (ok()) budget_bytes_ -= bytes;
}

absl::string_view RdbInput::Bytes(uint64_t count) {
  Require(count <= rest_.size(), "the data ends early");
  if (!ok()) return "";
  const absl::string_view bytes = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return bytes;
}

uint64_t RdbInput::LengthAfter(uint8_t first) {
  if (first < kLength14) return first;
  if (first < kLength32) return uint64_t{first & 0x3fU} << 8 | Byte();
  Require(first <= kLength64, "a length is malformed");
  return LoadBigEndian(Bytes(first == kLength32 ? 4 : 8));
}

std::string RdbInput::String() {
  const uint8_t first = Byte();
  if (first == kCompressedString) return Decompress();
  if (IsIntegerString(first))
    return absl::StrCat(LoadSigned(Bytes(1U << (first - kIntegerString))));
  const absl::string_view bytes = Bytes(LengthAfter(first));
  Charge(bytes.size());
  return ok() ? std::string(bytes) : "";
}

void RdbInput::SkipString() {
  const uint8_t first = Byte();
  const uint64_t count = IsIntegerString(first)       ? 1U << (first - kIntegerString)
                         : first == kCompressedString ? Length()
                                                      : LengthAfter(first);
  if (first == kCompressedString) Length();
  Bytes(count);
}

// LZF has runs of literal bytes, and references to earlier output that may overlap their copy.
// liblzf would need a buffer of the claimed size in advance.
std::string RdbInput::Decompress() {
  const uint64_t compressed = Length();
  const uint64_t claimed = Length();
  Decoder codes(Bytes(compressed));
  Charge(claimed);
  std::string text;
  while (ok() && codes.remaining() > 0 && text.size() < claimed) {
    const size_t code = codes.Byte();
    if (code < 32) {
      absl::StrAppend(&text, codes.Bytes(code + 1));
      continue;
    }
    size_t count = 2 + (code >> 5) + (code >> 5 == 7 ? codes.Byte() : 0);
    const size_t distance = 1 + ((code & 31) << 8 | codes.Byte());
    Require(distance <= text.size(), "a compressed string is malformed");
    for (count = ok() ? count : 0; count > 0; --count) text.push_back(text[text.size() - distance]);
  }
  Require(codes.AtEnd() && text.size() == claimed, "a compressed string has the wrong length");
  if (!ok()) text.clear();
  return text;
}

void PutRdbLength(uint64_t length, std::string& to) {
  if (length < 1 << 6) return PutBigEndian(length, 1, to);
  if (length < 1 << 14) return PutBigEndian(length | kLength14 << 8, 2, to);
  to.push_back(static_cast<char>(length <= UINT32_MAX ? kLength32 : kLength64));
  PutBigEndian(length, length <= UINT32_MAX ? 4 : 8, to);
}

void PutRdbString(absl::string_view text, std::string& to) {
  PutRdbLength(text.size(), to);
  to.append(text.data(), text.size());
}

int64_t LoadSigned(absl::string_view bytes) {
  uint64_t number = !bytes.empty() && (bytes.back() & 0x80) != 0 ? UINT64_MAX : 0;
  for (size_t at = bytes.size(); at-- > 0;) number = number << 8 | static_cast<uint8_t>(bytes[at]);
  return static_cast<int64_t>(number);
}

uint64_t ExtendRdbChecksum(uint64_t checksum, absl::string_view bytes) {
  for (const char byte : bytes)
    checksum = (checksum >> 8) ^ kRdbChecksumTable[(checksum ^ static_cast<uint8_t>(byte)) & 0xff];
  return checksum;
}

std::string SealPayload(std::string body, int version) {
  body += {static_cast<char>(version), '\0'};
  PutFixed64(ExtendRdbChecksum(0, body), body);
  return body;
}

std::optional<absl::string_view> OpenPayload(absl::string_view payload) {
  if (payload.size() < 10) return std::nullopt;
  const size_t end = payload.size() - 10;
  const int64_t version = LoadSigned(payload.substr(end, 2));
  if (version < 0 || (version > kRdbVersionMax && version != kRdbVersionValkey) ||
      LoadFixed64(payload.data() + end + 2) != ExtendRdbChecksum(0, payload.substr(0, end + 2))) {
    return std::nullopt;
  }
  return payload.substr(0, end);
}

}  // namespace ringleader::redis
