// The RDB encodings of hashes in which fields expire. Thread-safe.
#ifndef RINGLEADER_REDIS_DUMP_RDB_EXPIRING_HASHES_H_
#define RINGLEADER_REDIS_DUMP_RDB_EXPIRING_HASHES_H_

#include <string>

#include "absl/status/statusor.h"
#include "redis/commands/value.h"
#include "redis/dump/rdb_coding.h"

namespace ringleader::redis {

inline constexpr int kRdbVersionOfExpiringHashes = 12;  // Redis 7.4

// Returns UNIMPLEMENTED unless the type is kExpiringHash or kExpiringHashListpack.
absl::StatusOr<Hash> ReadExpiringHash(RdbInput& input, RdbType type);
// Returns a dump of the type kExpiringHash.
std::string EncodeExpiringHash(const Hash& hash);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_RDB_EXPIRING_HASHES_H_
