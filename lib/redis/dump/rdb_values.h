// Converts values to and from the RDB format of Redis and Valkey. A dump is the byte of a
// type followed by the value. Thread-safe.
#ifndef RINGLEADER_REDIS_DUMP_RDB_VALUES_H_
#define RINGLEADER_REDIS_DUMP_RDB_VALUES_H_

#include "absl/status/statusor.h"
#include "redis/commands/value.h"
#include "redis/dump/rdb_coding.h"

namespace ringleader::redis {

// DATA_LOSS: the dump is malformed. UNIMPLEMENTED: Ringleader has no such type. OUT_OF_RANGE: the
// value would take more than about `budget_bytes` of memory.
absl::StatusOr<Value> DecodeDump(absl::string_view dump, size_t budget_bytes);
// Returns a dump of kRdbVersionWritten. It needs all pages of the value.
std::string EncodeDump(const Value::Data& data);

// Finds the end of a value without building it, also for the types that DecodeDump refuses.
void SkipRdbValue(RdbInput& input, RdbType type);
// The same for a file whose header names Valkey.
void SkipValkeyValue(RdbInput& input, RdbType type);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_RDB_VALUES_H_
