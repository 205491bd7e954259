// Stores the libraries of FUNCTION LOAD. All libraries of a principal are one key of
// kScriptDatabase (redis/format.md), so a change is atomic, and FCALL finds them in the lease
// cache.
//
// Threads: the store's executor. A callback may run before its function has returned. Errors are
// those of Store.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_FUNCTION_LIBRARIES_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_FUNCTION_LIBRARIES_H_

#include <functional>
#include <string>

#include "gateway/redis/storage/store.h"
#include "redis/items/libraries.h"

namespace ringleader::redis {

void ReadLibraries(Store& store, const std::string& principal, Callback<Libraries> done);
// Applies `change` to the current libraries, repeatedly after conflicts.
void ChangeLibraries(Store& store, const std::string& principal,
                     const std::function<absl::Status(Libraries&)>& change, Done done,
                     int attempt = 0);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_FUNCTION_LIBRARIES_H_
