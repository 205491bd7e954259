// The programs and services that issue temporary keys. Each function blocks for at most 30 seconds.
// No error quotes a secret. Thread-safe.
#ifndef RINGLEADER_COMMON_AWS_TEMPORARY_KEYS_H_
#define RINGLEADER_COMMON_AWS_TEMPORARY_KEYS_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/aws/aws_environment.h"
#include "common/aws/signing.h"
#include "common/base/ini_file.h"

namespace ringleader {

absl::StatusOr<AwsKeys> KeysOfProcess(const std::string& command);
// Calls STS with the `role_arn` and the related settings of a profile. Without `caller`, it sends
// the token of `web_identity_token_file`.
absl::StatusOr<AwsKeys> KeysOfRole(const AwsEnvironment& environment, IniSection profile,
                                   const AwsKeys* caller);
// Returns the URL of the keys of an ECS task or an EKS pod, or an empty text.
std::string ContainerKeysUrl(const AwsEnvironment& environment);
absl::StatusOr<AwsKeys> KeysOfContainer(const AwsEnvironment& environment);
// Uses version 2 of EC2's instance metadata service.
absl::StatusOr<AwsKeys> KeysOfInstance(const AwsEnvironment& environment);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_TEMPORARY_KEYS_H_
