// Finds a client's credentials where AWS's tools look for them: in the environment, and in the
// profiles of the files `credentials` and `config`.
#ifndef RINGLEADER_CLIENT_CONNECTION_AWS_PROFILE_H_
#define RINGLEADER_CLIENT_CONNECTION_AWS_PROFILE_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "ringleader/client.h"

namespace ringleader::client {

// Returns a callback for ClientOptions::credentials. A given `profile` comes first, then
// AWS_ACCESS_KEY_ID, then AWS_PROFILE, then the profile `default` if there is one. The callback
// rereads a profile, and keeps the previous keys while it cannot. One thread may call it at a time.
//
// Returns kValidation if a named profile does not exist, or has no keys of its own.
absl::StatusOr<std::function<Credentials()>> FindCredentials(const std::string& profile);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_AWS_PROFILE_H_
