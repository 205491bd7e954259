// ringctl iam and ringctl sts. Actions and options are named as in the aws CLI.
#include <array>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/text_file.h"
#include "ctl/access/access_call.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

struct ActionOption {
  const char* option;
  const char* parameter;
  const char* help;
  // A list takes several words. A word KEY=VALUE, or Key=KEY,Value=VALUE as in the aws CLI, fills
  // these two fields of a member.
  bool is_list = false;
  const char* key_field = nullptr;
  const char* value_field = nullptr;
};

constexpr auto kIamOptions = std::to_array<ActionOption>({
    {"--user-name", "UserName", "The user"},
    {"--group-name", "GroupName", "The group"},
    {"--role-name", "RoleName", "The role"},
    {"--policy-name", "PolicyName", "The inline policy, or the managed policy to create"},
    {"--policy-arn", "PolicyArn", "The managed policy"},
    {"--policy-document", "PolicyDocument", "The policy as JSON or file://PATH"},
    {"--assume-role-policy-document", "AssumeRolePolicyDocument", "The trust policy, likewise"},
    {"--version-id", "VersionId", "The version of a managed policy, such as v2"},
    {"--max-session-duration", "MaxSessionDuration", "The role's longest session, in seconds"},
    {"--description", "Description", "The description of a role or managed policy"},
    {"--path", "Path", "The path in a new ARN, such as /team/"},
    {"--access-key-id", "AccessKeyId", "The access key"},
    {"--status", "Status", "Active or Inactive"},
    {"--virtual-mfa-device-name", "VirtualMFADeviceName", "The MFA device to create"},
    {"--serial-number", "SerialNumber", "The ARN of the MFA device"},
    {"--authentication-code1", "AuthenticationCode1", "A code of the MFA device"},
    {"--authentication-code2", "AuthenticationCode2", "The next code of the MFA device"},
    {"--path-prefix", "PathPrefix", "List only entities whose path begins with this"},
    {"--marker", "Marker", "Continue a truncated list"},
    {"--tags", "Tags", "Tags, each as KEY=VALUE", true, ".Key", ".Value"},
    {"--tag-keys", "TagKeys", "The tags to remove", true},
    {"--url", "Url", "The issuer of a new OpenID Connect provider"},
    {"--client-id-list", "ClientIDList", "The audiences that the provider's tokens may have", true},
    {"--client-id", "ClientID", "An audience to add or remove"},
    {"--open-id-connect-provider-arn", "OpenIDConnectProviderArn", "The provider"},
    {"--policy-source-arn", "PolicySourceArn", "The user, group or role to simulate"},
    {"--action-names", "ActionNames", "The actions to simulate, such as dynamodb:GetItem", true},
    {"--resource-arns", "ResourceArns", "The resources to simulate; * by default", true},
    {"--context-entries", "ContextEntries", "Condition keys to simulate, each as KEY=VALUE", true,
     ".ContextKeyName", ".ContextKeyValues.member.1"},
});

constexpr auto kStsOptions = std::to_array<ActionOption>({
    {"--role-arn", "RoleArn", "The role to assume"},
    {"--role-session-name", "RoleSessionName", "Names the session in the audit trail"},
    {"--policy", "Policy", "A session policy as JSON or file://PATH"},
    {"--external-id", "ExternalId", "The value of sts:ExternalId"},
    {"--duration-seconds", "DurationSeconds", "The life of the credentials"},
    {"--serial-number", "SerialNumber", "The ARN of the MFA device"},
    {"--token-code", "TokenCode", "The current code of the MFA device"},
    {"--tags", "Tags", "Session tags, each as KEY=VALUE", true, ".Key", ".Value"},
    {"--transitive-tag-keys", "TransitiveTagKeys", "The tags that chained sessions inherit", true},
    {"--web-identity-token", "WebIdentityToken", "An OpenID Connect token, or file://PATH"},
});

absl::Status ReadFilesAndRun(const Context& context, access::v1::CallRequest request) {
  constexpr uint64_t kFileBytesMax = 64 << 10;
  bool is_text = model::IsUtf8(request.action());
  for (access::v1::Parameter& parameter : *request.mutable_parameters()) {
    if (absl::string_view path = parameter.value(); absl::ConsumePrefix(&path, "file://")) {
      absl::StatusOr<std::string> content = ReadTextFile(PosixFileSystem(), path, kFileBytesMax);
      if (!content.ok()) return MakeError(ErrorKind::kValidation, content.status().message());
      if (parameter.name() == "WebIdentityToken") absl::StripAsciiWhitespace(&*content);
      parameter.set_value(*std::move(content));
    }
    is_text &= model::IsUtf8(parameter.value());
  }
  if (!is_text) return MakeError(ErrorKind::kValidation, "all arguments must be UTF-8");
  return RunAccessAction(context, request);
}

void AddParameter(access::v1::CallRequest& request, const std::string& name,
                  const std::string& value) {
  access::v1::Parameter& parameter = *request.add_parameters();
  parameter.set_name(name);
  parameter.set_value(value);
}

void AddListParameter(access::v1::CallRequest& request, const ActionOption& option,
                      const std::vector<std::string>& words) {
  for (size_t at = 0; at < words.size(); ++at) {
    const std::string member = absl::StrCat(option.parameter, ".member.", at + 1);
    if (option.key_field == nullptr) {
      AddParameter(request, member, words[at]);
      continue;
    }
    absl::string_view word = words[at];
    const bool is_spelled_out =
        absl::StrContains(word, ",Value=") && absl::ConsumePrefix(&word, "Key=");
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(word, absl::MaxSplits(is_spelled_out ? ",Value=" : "=", 1));
    AddParameter(request, member + option.key_field, pair.first);
    AddParameter(request, member + option.value_field, pair.second);
  }
}

void AddActionOptions(CLI::App& command, Context& context, const std::string& examples,
                      absl::Span<const ActionOption> options,
                      const std::shared_ptr<access::v1::CallRequest>& request) {
  command.add_option("action", *request->mutable_action(), examples)->required();
  for (const ActionOption& each : options) {
    if (each.is_list) {
      command.add_option_function<std::vector<std::string>>(
          each.option,
          [request, each](const std::vector<std::string>& words) {
            AddListParameter(*request, each, words);
          },
          each.help);
      continue;
    }
    command.add_option_function<std::string>(
        each.option,
        [request, each](const std::string& value) {
          AddParameter(*request, each.parameter, value);
        },
        each.help);
  }
  command.callback([&context, request] {
    context.run = [&context, request] { return ReadFilesAndRun(context, *request); };
  });
}

}  // namespace

void AddIamCommands(CLI::App& app, Context& context) {
  const auto request = std::make_shared<access::v1::CallRequest>();
  CLI::App& iam =
      *app.add_subcommand("iam", "Manage users, groups, roles, policies, keys and MFA devices");
  AddActionOptions(iam, context,
                   "An action as in `aws iam`, such as create-user, put-user-policy or "
                   "create-access-key; docs/access-control.md lists them all",
                   kIamOptions, request);
  iam.add_flag_callback(
      "--set-as-default", [request] { AddParameter(*request, "SetAsDefault", "true"); },
      "Make a new policy version the one in force");
  AddActionOptions(
      *app.add_subcommand("sts", "Get temporary credentials"), context,
      "assume-role, assume-role-with-web-identity, get-session-token or get-caller-identity",
      kStsOptions, std::make_shared<access::v1::CallRequest>());
}

}  // namespace ringleader::ctl
