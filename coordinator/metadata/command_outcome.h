// The result of applying one metadata command.
#ifndef RINGLEADER_COORDINATOR_METADATA_COMMAND_OUTCOME_H_
#define RINGLEADER_COORDINATOR_METADATA_COMMAND_OUTCOME_H_

#include <cstdint>
#include <string>

#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::coordinator {

struct CommandOutcome {
  v1::Error error = v1::ERROR_NONE;
  std::string message;
  uint64_t id = 0;                 // of the node, replica or table that the command concerned
  bool may_have_happened = false;  // despite the error, the command was or may yet be applied

  bool ok() const { return error == v1::ERROR_NONE; }
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_COMMAND_OUTCOME_H_
