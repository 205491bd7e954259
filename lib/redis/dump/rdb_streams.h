// Reads and writes streams, with their groups, in the RDB format. Thread-safe.
#ifndef RINGLEADER_REDIS_DUMP_RDB_STREAMS_H_
#define RINGLEADER_REDIS_DUMP_RDB_STREAMS_H_

#include "redis/collections/stream_log.h"
#include "redis/dump/rdb_coding.h"

namespace ringleader::redis {

// The result counts only while the input is ok.
StreamLog ReadRdbStream(RdbInput& input, RdbType type);
void SkipRdbStream(RdbInput& input, RdbType type);
// Writes a value of the type kStream2.
void PutRdbStream(const StreamLog& stream, std::string& to);
// Returns a dump of EncodeDump with the lengths of Redis 8.8 and Valkey 9.1. Only streams differ.
std::string DumpWithShortLengths(absl::string_view dump);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_DUMP_RDB_STREAMS_H_
