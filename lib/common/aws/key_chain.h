// Chooses the source of AWS keys, in the order of docs/operations/aws.md. Thread-safe.
#ifndef RINGLEADER_COMMON_AWS_KEY_CHAIN_H_
#define RINGLEADER_COMMON_AWS_KEY_CHAIN_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "common/aws/aws_environment.h"
#include "common/aws/signing.h"

namespace ringleader {

struct AwsKeySource {
  AwsKeys fixed = {};     // used if there is no `fetch`
  std::string name = {};  // for messages
  std::function<absl::StatusOr<AwsKeys>()> fetch = nullptr;

  // Blocks if there is a `fetch`. An error is UNAVAILABLE, and names the source.
  absl::StatusOr<AwsKeys> Keys() const;
};

// Reads only variables and files. Returns INVALID_ARGUMENT, with the next step, if no source is
// configured or the first one is unusable. It never falls back to another identity.
absl::StatusOr<AwsKeySource> FindAwsKeySource(const AwsEnvironment& environment);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_KEY_CHAIN_H_
