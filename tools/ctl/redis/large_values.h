// Moves a value that exceeds one request or reply in pieces, with ordinary commands. Errors
// are those of RedisLink::Call.
#ifndef RINGLEADER_CTL_REDIS_LARGE_VALUES_H_
#define RINGLEADER_CTL_REDIS_LARGE_VALUES_H_

#include <string>

#include "ctl/redis/redis_link.h"
#include "redis/commands/value.h"

namespace ringleader::ctl {

// Reads a key of any type without DUMP. The result is no snapshot if a collection changes
// meanwhile, and is an empty collection if the key is gone.
absl::StatusOr<redis::Value> ReadInPieces(RedisLink& link, const std::string& key);
// Builds the value under another name and renames it, so that no client sees a part of it.
absl::Status WriteInPieces(RedisLink& link, const std::string& key, const redis::Value& value,
                           bool replaces);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_LARGE_VALUES_H_
