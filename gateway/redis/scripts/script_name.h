// The names of scripts. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_NAME_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_NAME_H_

#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

// Returns the SHA-1 digest of `text` in lower-case hexadecimal.
std::string ScriptName(absl::string_view text);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_NAME_H_
