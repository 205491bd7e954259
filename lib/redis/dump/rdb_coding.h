// The lengths, strings and checksums of Redis's RDB format (redis/format.md). Thread-compatible.
#ifndef RINGLEADER_REDIS_DUMP_RDB_CODING_H_
#define RINGLEADER_REDIS_DUMP_RDB_CODING_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "common/base/coding.h"

namespace ringleader::redis {

inline constexpr int kRdbVersionWritten = 10;  // Redis 7.0
inline constexpr int kRdbVersionMax = 14;      // Redis 8.8
inline constexpr int kRdbVersionValkey = 80;   // Valkey 9, which shares the types up to kStream3

// The byte that precedes a value.
enum class RdbType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetOfTexts = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kHashZipmap = 9,
  kListZiplist = 10,
  kIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream1 = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStream2 = 19,
  kSetListpack = 20,
  kStream3 = 21,
  kEarlyExpiringHash = 22,  // Valkey 9 has another layout for this number
  kEarlyExpiringHashListpack = 23,
  kExpiringHash = 24,
  kExpiringHashListpack = 25,
  kStream4 = 26,
  kStream5 = 27,
  kArray = 28,
};
// This byte precedes the code of a library of functions.
inline constexpr uint8_t kRdbLibrary = 245;

// RdbInput reads untrusted bytes. After its first failure every result is 0 or empty, so a loop
// over a count must test ok(). It allocates only for bytes that it has read or decompressed.
class RdbInput {
 public:
  // `budget_bytes` bounds the sum of all strings and charges.
  RdbInput(absl::string_view bytes, size_t budget_bytes)
      : rest_(bytes), budget_bytes_(budget_bytes) {}

  absl::string_view Bytes(uint64_t count);
  uint8_t Byte() { return Decoder(Bytes(1)).Byte(); }
  uint64_t Fixed64() { return Decoder(Bytes(8)).Fixed64(); }
  uint64_t Length() { return LengthAfter(Byte()); }
  std::string String();
  // Passes a string without decompressing or charging it.
  void SkipString();

  // Counts memory against the budget. Past it, the input fails with OUT_OF_RANGE.
  void Charge(size_t bytes);
  // Makes the input fail with DATA_LOSS, unless the condition holds.
  void Require(bool condition, absl::string_view problem);

  bool ok() const { return status_.ok(); }
  const absl::Status& status() const { return status_; }
  absl::string_view rest() const { return rest_; }

 private:
  uint64_t LengthAfter(uint8_t first);
  std::string Decompress();

  absl::string_view rest_;
  size_t budget_bytes_;
  absl::Status status_;
};

void PutRdbLength(uint64_t length, std::string& to);
void PutRdbString(absl::string_view text, std::string& to);
// Reads up to 8 little-endian bytes in two's complement.
int64_t LoadSigned(absl::string_view bytes);
// Continues a CRC-64/Jones, which begins with 0.
uint64_t ExtendRdbChecksum(uint64_t checksum, absl::string_view bytes);

// Appends the version and the checksum that end the payload of DUMP.
std::string SealPayload(std::string body, int version = kRdbVersionWritten);
// Returns the body, or nothing if the version is unknown or the checksum is wrong.
std::optional<absl::string_view> OpenPayload(absl::string_view payload);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_RDB_CODING_H_
