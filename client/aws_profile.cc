#include "client/aws_profile.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "common/base/ini_file.h"
#include "common/env/file_system.h"

namespace ringleader::client {
namespace {

constexpr uint64_t kProfileFileBytesMax = 1 << 20;

std::string EnvironmentValue(const char* name, const std::string& fallback) {
  const char* value = std::getenv(name);
  return value == nullptr || *value == 0 ? fallback : value;
}

struct ProfileFiles {
  std::string credentials;
  std::string config;

  // The file `credentials` has precedence. A profile with role_arn stands for that role, so its own
  // keys would act as the wrong principal.
  absl::StatusOr<Credentials> Read(const std::string& profile) const {
    const auto section = [](const std::string& path, const std::string& name) {
      return ReadIniSection(ReadFile(PosixFileSystem(), path, kProfileFileBytesMax).value_or(""),
                            name);
    };
    const std::optional<IniSection> first = section(credentials, profile);
    const std::optional<IniSection> second =
        section(config, profile == "default" ? profile : "profile " + profile);
    if (!first.has_value() && !second.has_value()) {
      return MakeError(ErrorKind::kValidation,
                       absl::StrCat("the profile '", profile, "' is neither in ", credentials,
                                    " nor in ", config));
    }
    IniSection found;
    bool names_role = false;
    for (IniSection each : {second.value_or(IniSection()), first.value_or(IniSection())}) {
      names_role |= each.contains("role_arn");
      if (!each["aws_access_key_id"].empty()) found = std::move(each);
    }
    if (names_role || found["aws_secret_access_key"].empty()) {
      return MakeError(ErrorKind::kValidation,
                       absl::StrCat("the profile '", profile,
                                    "' needs aws_access_key_id and aws_secret_access_key. ",
                                    "role_arn, credential_process and SSO are not supported; save "
                                    "the result of `ringctl sts` instead"));
    }
    return Credentials{found["aws_access_key_id"], found["aws_secret_access_key"],
                       found["aws_session_token"]};
  }
};

}  // namespace

absl::StatusOr<std::function<Credentials()>> FindCredentials(const std::string& profile) {
  using Callback = std::function<Credentials()>;
  const Callback of_environment = [read = CredentialsFromEnvironment()] { return read; };
  if (profile.empty() && !of_environment().access_key_id.empty()) return of_environment;
  const std::string named = profile.empty() ? EnvironmentValue("AWS_PROFILE", "") : profile;
  const std::string name = named.empty() ? "default" : named;
  const std::string folder = EnvironmentValue("HOME", "") + "/.aws/";
  const ProfileFiles files{EnvironmentValue("AWS_SHARED_CREDENTIALS_FILE", folder + "credentials"),
                           EnvironmentValue("AWS_CONFIG_FILE", folder + "config")};
  const absl::StatusOr<Credentials> first = files.Read(name);
  if (!first.ok() && !named.empty()) return first.status();
  if (!first.ok()) return of_environment;
  return Callback(
      [files, name, last = *first]() mutable { return last = files.Read(name).value_or(last); });
}

}  // namespace ringleader::client
