#include "common/aws/key_chain.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/aws/profiles.h"
#include "common/aws/temporary_keys.h"
#include "common/base/environment.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

constexpr int kRoleChainMax = 8;

class KeyChain {
 public:
  explicit KeyChain(const AwsEnvironment& environment)
      : environment_(environment), prefix_(environment.IdentityPrefix()) {}

  absl::StatusOr<AwsKeySource> Find() const {
    const std::string named = SelectedAwsProfile(prefix_);
    if (!Own("ACCESS_KEY_ID").empty() || !Own("SECRET_ACCESS_KEY").empty()) {
      const bool are_for_role =
          !named.empty() && AwsProfiles(prefix_).Read(named).value_or(
                                IniSection())["credential_source"] == "Environment";
      return are_for_role ? Profile(named, 0) : Variables();
    }
    const bool has_token = !Own("WEB_IDENTITY_TOKEN_FILE").empty();
    if (!named.empty()) RETURN_IF_ERROR(AwsProfiles(prefix_).Read(named).status());
    // A token with a prefix of its own is more specific than the default profile.
    if (!named.empty() || !has_token || prefix_ == "AWS_") {
      absl::StatusOr<AwsKeySource> source = Profile(named.empty() ? "default" : named, 0);
      if (!absl::IsNotFound(source.status())) return source;
    }
    if (has_token) {
      if (Own("ROLE_ARN").empty())
        return absl::InvalidArgumentError(
            absl::StrCat("a web identity needs ", prefix_, "ROLE_ARN"));
      return WebIdentity({{"role_arn", Own("ROLE_ARN")},
                          {"role_session_name", Own("ROLE_SESSION_NAME")},
                          {"web_identity_token_file", Own("WEB_IDENTITY_TOKEN_FILE")}});
    }
    if (!ContainerKeysUrl(environment_).empty()) return Container();
    if (environment_.uses_instance_role) return Instance();
    return absl::InvalidArgumentError(
        absl::StrCat("no AWS keys are configured: set ", prefix_, "ACCESS_KEY_ID and ", prefix_,
                     "SECRET_ACCESS_KEY, name a profile with keys in ", prefix_,
                     "PROFILE, or add --aws-instance-role on EC2"));
  }

 private:
  std::string Own(const char* name) const { return EnvironmentValue(prefix_ + name); }

  absl::StatusOr<AwsKeySource> Variables() const {
    const AwsKeys keys{Own("ACCESS_KEY_ID"), Own("SECRET_ACCESS_KEY"), Own("SESSION_TOKEN")};
    if (!keys.id.empty() && !keys.secret.empty()) return AwsKeySource{keys};
    return absl::InvalidArgumentError(
        absl::StrCat("set both ", prefix_, "ACCESS_KEY_ID and ", prefix_, "SECRET_ACCESS_KEY"));
  }

  AwsKeySource WebIdentity(const IniSection& profile) const {
    return {.name = "the role " + profile.at("role_arn"),
            .fetch = std::bind_front(KeysOfRole, environment_, profile, nullptr)};
  }

  AwsKeySource Container() const {
    return {.name = "the container's credentials",
            .fetch = std::bind_front(KeysOfContainer, environment_)};
  }

  absl::StatusOr<AwsKeySource> Instance() const {
    if (!environment_.uses_instance_role)
      return absl::InvalidArgumentError("the instance's role needs the option --aws-instance-role");
    if (absl::EqualsIgnoreCase(environment_.Variable("EC2_METADATA_DISABLED"), "true"))
      return absl::InvalidArgumentError("AWS_EC2_METADATA_DISABLED forbids the instance's role");
    return AwsKeySource{.name = "the instance's role",
                        .fetch = std::bind_front(KeysOfInstance, environment_)};
  }

  absl::Status NeedsAwsCli(const std::string& name, absl::string_view feature) const {
    return absl::InvalidArgumentError(absl::StrCat(
        "the profile '", name, "' uses ", feature,
        ", which needs the AWS CLI. Add [profile ringleader] to the config file with the line "
        "`credential_process = aws configure export-credentials --profile ",
        name, " --format process`, and set ", prefix_, "PROFILE=ringleader"));
  }

  // Returns NOT_FOUND if the profile names no identity. As in the SDKs, a source profile's own keys
  // come before its role, so that a profile can be its own source.
  absl::StatusOr<AwsKeySource> Profile(const std::string& name, int depth) const {
    ASSIGN_OR_RETURN(IniSection profile, AwsProfiles(prefix_).Read(name));
    const AwsKeys keys{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                       profile["aws_session_token"]};
    const bool has_keys = !keys.id.empty() && !keys.secret.empty();
    if (profile.contains("role_arn") && (depth == 0 || !has_keys))
      return Role(name, profile, depth);
    if (has_keys) return AwsKeySource{keys};
    if (profile.contains("credential_process")) {
      return AwsKeySource{.name = absl::StrCat("the credential_process of profile '", name, "'"),
                          .fetch = std::bind_front(KeysOfProcess, profile["credential_process"])};
    }
    if (profile.contains("sso_session") || profile.contains("sso_start_url"))
      return NeedsAwsCli(name, "SSO");
    if (profile.contains("login_session")) return NeedsAwsCli(name, "`aws login`");
    return absl::Status(
        keys.id.empty() && keys.secret.empty() ? absl::StatusCode::kNotFound
                                               : absl::StatusCode::kInvalidArgument,
        absl::StrCat("the profile '", name, "' lacks aws_access_key_id or aws_secret_access_key"));
  }

  absl::StatusOr<AwsKeySource> CallerOfRole(IniSection profile, int depth) const {
    if (depth == kRoleChainMax)
      return absl::InvalidArgumentError("the source profiles form a loop");
    if (profile.contains("source_profile")) return Profile(profile["source_profile"], depth + 1);
    const std::string& source = profile["credential_source"];
    if (source == "Environment") return Variables();
    if (source == "EcsContainer") return Container();
    if (source == "Ec2InstanceMetadata") return Instance();
    return absl::InvalidArgumentError(
        "role_arn needs source_profile, web_identity_token_file or a known credential_source");
  }

  absl::StatusOr<AwsKeySource> Role(const std::string& name, const IniSection& profile,
                                    int depth) const {
    if (profile.contains("mfa_serial")) return NeedsAwsCli(name, "MFA");
    if (profile.contains("web_identity_token_file")) return WebIdentity(profile);
    const absl::StatusOr<AwsKeySource> caller = CallerOfRole(profile, depth);
    if (!caller.ok()) {
      // The advice must name the role's profile, or the user would act as its source.
      if (absl::StrContains(caller.status().message(), "export-credentials"))
        return NeedsAwsCli(name, "a source profile with a sign-in");
      return absl::InvalidArgumentError(
          absl::StrCat("profile '", name, "': ", caller.status().message()));
    }
    const auto fetch = [environment = environment_, profile,
                        source = *caller]() -> absl::StatusOr<AwsKeys> {
      ASSIGN_OR_RETURN(const AwsKeys keys, source.Keys());
      return KeysOfRole(environment, profile, &keys);
    };
    return AwsKeySource{.name = "the role " + profile.at("role_arn"), .fetch = fetch};
  }

  const AwsEnvironment& environment_;
  const std::string prefix_;
};

}  // namespace

absl::StatusOr<AwsKeys> AwsKeySource::Keys() const {
  if (fetch == nullptr) return fixed;
  absl::StatusOr<AwsKeys> keys = fetch();
  if (keys.ok()) return keys;
  return absl::UnavailableError(absl::StrCat(name, ": ", keys.status().message()));
}

absl::StatusOr<AwsKeySource> FindAwsKeySource(const AwsEnvironment& environment) {
  absl::StatusOr<AwsKeySource> source = KeyChain(environment).Find();
  if (source.ok()) return source;
  return absl::InvalidArgumentError(source.status().message());
}

}  // namespace ringleader
