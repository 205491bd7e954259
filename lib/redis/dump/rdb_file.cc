#include "redis/dump/rdb_file.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "redis/dump/rdb_values.h"

namespace ringleader::redis {
namespace {

constexpr size_t kRdbHeaderBytes = 9;
constexpr size_t kRdbChecksumBytes = 8;
constexpr size_t kRdbMarkerBytes = 40;
constexpr int kRdbVersionOfChecksums = 5;
constexpr size_t kRdbNameBytesMax = 512 << 20;  // Redis's own limit

// The bytes that stand in the place of a type.
constexpr uint8_t kRdbEnterpriseIdleTime = 107;
constexpr uint8_t kRdbEnterpriseSlot = 121;
constexpr uint8_t kRdbSlotSizes = 244;
constexpr uint8_t kRdbModuleData = 247;
constexpr uint8_t kRdbIdleTime = 248;
constexpr uint8_t kRdbFrequency = 249;
constexpr uint8_t kRdbProperty = 250;
constexpr uint8_t kRdbDatabaseSizes = 251;
constexpr uint8_t kRdbExpiryMillis = 252;
constexpr uint8_t kRdbExpirySeconds = 253;
constexpr uint8_t kRdbDatabase = 254;
constexpr uint8_t kRdbEnd = 255;

// Returns the file up to its end code. A newer version is accepted, because a changed encoding
// gets a new type.
absl::StatusOr<absl::string_view> OpenRdbFrame(absl::string_view file) {
  absl::string_view header = file.substr(0, kRdbHeaderBytes);
  int version = 0;
  if (!(absl::ConsumePrefix(&header, "REDIS") || absl::ConsumePrefix(&header, "VALKEY")) ||
      !absl::SimpleAtoi(header, &version) || version < 1) {
    return absl::InvalidArgumentError("it is not an RDB file of Redis or Valkey");
  }
  // `redis-cli --rdb -` keeps the marker that ends a transfer to a replica.
  if (file.size() > kRdbMarkerBytes &&
      std::ranges::all_of(file.substr(file.size() - kRdbMarkerBytes), absl::ascii_isxdigit))
    file.remove_suffix(kRdbMarkerBytes);
  const size_t checksum_bytes = version < kRdbVersionOfChecksums ? 0 : kRdbChecksumBytes;
  const size_t end = file.size() - std::min(file.size(), checksum_bytes);
  const auto checksum = static_cast<uint64_t>(LoadSigned(file.substr(end)));  // 0: it has none
  if (end <= kRdbHeaderBytes || static_cast<uint8_t>(file[end - 1]) != kRdbEnd ||
      (checksum != 0 && checksum != ExtendRdbChecksum(0, file.substr(0, end)))) {
    return absl::InvalidArgumentError("its checksum is wrong, so it is damaged or incomplete");
  }
  return file.substr(0, end - 1);
}

// A value has no length, so nothing after one of an unknown type can be found.
absl::Status UnreadableRdbPart(size_t offset, uint8_t code, const RdbEntry& entry,
                               const absl::Status& cause) {
  return absl::InvalidArgumentError(absl::StrCat(
      "at byte ", offset, ", which has the code ", code,
      entry.key.empty() ? "" : " and the key \"" + absl::CHexEscape(entry.key.substr(0, 256)) + '"',
      ": ", cause.message(), ". If its server loads the file, use `ringctl redis copy`"));
}

// Reads the part that begins with `code`. Returns true if it completes the entry.
bool ReadRdbPart(RdbInput& input, uint8_t code, bool is_valkey, RdbEntry& entry) {
  switch (code) {
    case kRdbSlotSizes:
      input.Length();
      [[fallthrough]];
    case kRdbDatabaseSizes:
      input.Length();
      [[fallthrough]];
    case kRdbIdleTime:
    case kRdbEnterpriseIdleTime:
    case kRdbEnterpriseSlot:
      input.Length();
      return false;
    case kRdbFrequency:
      input.Byte();
      return false;
    case kRdbProperty:
      input.SkipString();
      input.SkipString();
      return false;
    case kRdbExpiryMillis:
      entry.expires_ms = std::max<int64_t>(1, LoadSigned(input.Bytes(8)));
      return false;
    case kRdbExpirySeconds:
      entry.expires_ms = std::max<int64_t>(1, 1000 * LoadSigned(input.Bytes(4)));
      return false;
    case kRdbDatabase:
      entry.database = input.Length();
      return false;
    case kRdbLibrary:
      entry.kind = RdbEntry::Kind::kLibrary;
      entry.data = input.String();
      return true;
    case kRdbModuleData:
      entry.kind = RdbEntry::Kind::kModuleData;
      SkipRdbValue(input, RdbType::kModule);
      return true;
    default:
      entry.key = input.String();
      const absl::string_view value = input.rest();
      (is_valkey ? SkipValkeyValue : SkipRdbValue)(input, static_cast<RdbType>(code));
      entry.data.assign(1, static_cast<char>(code));
      if (input.ok()) entry.data.append(value.data(), value.size() - input.rest().size());
      return true;
  }
}

}  // namespace

absl::Status ReadRdbFile(absl::string_view file,
                         absl::FunctionRef<absl::Status(RdbEntry, size_t)> visit) {
  ASSIGN_OR_RETURN(file, OpenRdbFrame(file));
  const bool is_valkey = absl::StartsWith(file, "VALKEY");
  RdbEntry entry;
  for (size_t offset = kRdbHeaderBytes; offset < file.size();) {
    RdbInput input(file.substr(offset), kRdbNameBytesMax);
    const uint8_t code = input.Byte();
    const bool is_complete = ReadRdbPart(input, code, is_valkey, entry);
    if (!input.ok()) return UnreadableRdbPart(offset, code, entry, input.status());
    offset = file.size() - input.rest().size();
    if (is_complete)
      RETURN_IF_ERROR(visit(std::exchange(entry, RdbEntry{.database = entry.database}), offset));
  }
  return absl::OkStatus();
}

std::string RdbFileWriter::Summed(std::string bytes) {
  checksum_ = ExtendRdbChecksum(checksum_, bytes);
  return bytes;
}

std::string RdbFileWriter::Begin() {
  return Summed(absl::StrCat("REDIS", absl::Dec(kRdbVersionWritten, absl::kZeroPad4)));
}

std::string RdbFileWriter::Add(const RdbEntry& entry) {
  std::string bytes;
  if (entry.kind == RdbEntry::Kind::kLibrary) {
    bytes.push_back(static_cast<char>(kRdbLibrary));
    PutRdbString(entry.data, bytes);
    return Summed(std::move(bytes));
  }
  CHECK(entry.kind == RdbEntry::Kind::kKey && !entry.data.empty());
  if (std::exchange(database_, entry.database) != entry.database) {
    bytes.push_back(static_cast<char>(kRdbDatabase));
    PutRdbLength(entry.database, bytes);
  }
  if (entry.expires_ms != 0) {
    bytes.push_back(static_cast<char>(kRdbExpiryMillis));
    PutFixed64(static_cast<uint64_t>(entry.expires_ms), bytes);
  }
  bytes.push_back(entry.data.front());
  PutRdbString(entry.key, bytes);
  bytes.append(entry.data, 1);
  return Summed(std::move(bytes));
}

std::string RdbFileWriter::End() {
  std::string bytes = Summed({static_cast<char>(kRdbEnd)});
  PutFixed64(checksum_, bytes);
  return bytes;
}

}  // namespace ringleader::redis
