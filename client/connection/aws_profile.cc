#include "client/connection/aws_profile.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/aws/profiles.h"

namespace ringleader::client {
namespace {

// A profile with role_arn stands for that role, so its own keys would act as the wrong principal.
absl::StatusOr<Credentials> KeysOfProfile(const AwsProfiles& files, const std::string& profile) {
  absl::StatusOr<IniSection> read = files.Read(profile);
  if (!read.ok()) return MakeError(ErrorKind::kValidation, read.status().message());
  IniSection& found = *read;
  if (found.contains("role_arn") || found["aws_access_key_id"].empty() ||
      found["aws_secret_access_key"].empty()) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("the profile '", profile,
                                  "' needs aws_access_key_id and aws_secret_access_key. ",
                                  "role_arn, credential_process and SSO are not supported; save "
                                  "the result of `ringctl sts` instead"));
  }
  return Credentials{found["aws_access_key_id"], found["aws_secret_access_key"],
                     found["aws_session_token"]};
}

}  // namespace

absl::StatusOr<std::function<Credentials()>> FindCredentials(const std::string& profile) {
  using Callback = std::function<Credentials()>;
  const Callback of_environment = [read = CredentialsFromEnvironment()] { return read; };
  if (profile.empty() && !of_environment().access_key_id.empty()) return of_environment;
  const std::string named = profile.empty() ? SelectedAwsProfile("AWS_") : profile;
  const std::string name = named.empty() ? "default" : named;
  const AwsProfiles files;
  const absl::StatusOr<Credentials> first = KeysOfProfile(files, name);
  if (!first.ok() && (!named.empty() || absl::IsInvalidArgument(files.Read(name).status())))
    return first.status();
  if (!first.ok()) return of_environment;
  return Callback([files, name, last = *first]() mutable {
    return last = KeysOfProfile(files, name).value_or(last);
  });
}

}  // namespace ringleader::client
