// `ringleader agent` holds the leases of the SDK cache (docs/cache.md).
#ifndef RINGLEADER_STANDALONE_AGENT_COMMAND_H_
#define RINGLEADER_STANDALONE_AGENT_COMMAND_H_

#include "absl/status/status.h"

namespace ringleader::agent {

// Runs the agent until it is stopped or unused. It must be called before any thread exists.
absl::Status RunCommand(int argc, const char* const* argv);

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_COMMAND_H_
