#include "redis/dump/rdb_expiring_hashes.h"

#include <algorithm>

#include "redis/dump/packed_lists.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

void PutExpiringField(RdbInput& input, const std::string& name, std::string value,
                      uint64_t expires_ms, Hash& hash) {
  input.Charge(4 * kRdbElementOverheadBytes + 2 * name.size());
  input.Require(expires_ms <= kFieldExpiryMsMax, "the expiry of a field is out of range");
  input.Require(hash.Put(name, std::move(value)), "a field occurs twice");
  if (input.ok()) hash.SetExpiry(name, static_cast<int64_t>(expires_ms));
}

}  // namespace

// Both types begin with the earliest expiry. A listpack has absolute times, and the other type
// counts from one before the earliest. In both, 0 means no expiry.
absl::StatusOr<Hash> ReadExpiringHash(RdbInput& input, RdbType type) {
  if (type != RdbType::kExpiringHash && type != RdbType::kExpiringHashListpack)
    return absl::UnimplementedError("hashes whose fields expire need the format of Redis 7.4");
  Hash hash;
  const uint64_t first_ms = input.Fixed64();
  if (type == RdbType::kExpiringHashListpack) {
    std::vector<std::string> words = ReadListpack(input);
    input.Require(words.size() % 3 == 0, "a field has no value or no expiry");
    for (size_t at = 0; at < words.size() && input.ok(); at += 3)
      PutExpiringField(input, words[at], std::move(words[at + 1]),
                       ParseInteger(words[at + 2]).value_or(-1), hash);
    return hash;
  }
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    const uint64_t offset_ms = input.Length();
    const std::string name = input.String();
    PutExpiringField(input, name, input.String(), offset_ms == 0 ? 0 : first_ms + offset_ms - 1,
                     hash);
  }
  return hash;
}

std::string EncodeExpiringHash(const Hash& hash) {
  std::string dump(1, static_cast<char>(RdbType::kExpiringHash));
  const int64_t first_ms =
      std::max(hash.expiry_bounds().first_ms, hash.expiry_bounds().hidden_before_ms);
  PutFixed64(first_ms, dump);
  PutRdbLength(hash.size(), dump);
  for (const auto& [name, value] : hash.Fields()) {
    const int64_t expires_ms = hash.ExpiryOf(name);
    PutRdbLength(expires_ms == 0 ? 0 : expires_ms - first_ms + 1, dump);
    PutRdbString(name, dump);
    PutRdbString(value, dump);
  }
  return dump;
}

}  // namespace ringleader::redis
