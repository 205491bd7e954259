#include "access/iam/parameters.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "access/oidc/web_token.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

enum class Format : uint8_t { kText, kName, kPath, kDigits, kChoice, kTag };

struct ParameterForm {
  absl::string_view name;
  Format format;
  size_t bytes_max;
  absl::string_view choices = {};
  bool is_secret = false;
};

constexpr auto kParameterForms = std::to_array<ParameterForm>({
    {"AccessKeyId", Format::kName, 20},
    {"ActionNames[]", Format::kText, 128},
    {"AssignmentStatus", Format::kChoice, 16, "Assigned Unassigned Any"},
    {"AssumeRolePolicyDocument", Format::kText, policy::kPolicyBytesMax},
    {"AuthenticationCode1", Format::kDigits, 6, "", true},
    {"AuthenticationCode2", Format::kDigits, 6, "", true},
    {"ClientID", Format::kText, 255},
    {"ClientIDList[]", Format::kText, 255},
    {"ContextEntries[].ContextKeyName", Format::kText, 256},
    {"ContextEntries[].ContextKeyType", Format::kName, 16},
    {"ContextEntries[].ContextKeyValues[]", Format::kText, 2048},
    {"Description", Format::kText, 1000},
    {"DurationSeconds", Format::kDigits, 9},
    {"EntityFilter", Format::kChoice, 20, "User Role Group LocalManagedPolicy AWSManagedPolicy"},
    {"ExternalId", Format::kText, 1224, "", true},
    {"GroupName", Format::kName, 128},
    {"Marker", Format::kDigits, 9},
    {"MaxItems", Format::kDigits, 9},
    {"MaxSessionDuration", Format::kDigits, 9},
    {"OnlyAttached", Format::kChoice, 5, "true false"},
    {"OpenIDConnectProviderArn", Format::kText, 1024},
    {"Path", Format::kPath, 512},
    {"PathPrefix", Format::kText, 512},
    {"Policy", Format::kText, 2048},
    {"PolicyArn", Format::kText, 1024},
    {"PolicyDocument", Format::kText, policy::kPolicyBytesMax},
    {"PolicyName", Format::kName, 128},
    {"PolicySourceArn", Format::kText, 1024},
    {"PolicyUsageFilter", Format::kChoice, 20, "PermissionsPolicy PermissionsBoundary"},
    {"ResourceArns[]", Format::kText, 2048},
    {"RoleArn", Format::kText, 1024},
    {"RoleName", Format::kName, 64},
    {"RoleSessionName", Format::kName, 64},
    {"Scope", Format::kChoice, 5, "All AWS Local"},
    {"SerialNumber", Format::kText, 1024},
    {"ServiceName", Format::kText, 128},
    {"SetAsDefault", Format::kChoice, 5, "true false"},
    {"Status", Format::kChoice, 8, "Active Inactive"},
    {"TableName", Format::kText, 255},
    {"TagKeys[]", Format::kTag, 512},
    {"Tags[].Key", Format::kTag, 512},
    {"Tags[].Value", Format::kTag, 1024},
    {"ThumbprintList[]", Format::kName, 40},
    {"TokenCode", Format::kDigits, 6, "", true},
    {"TransitiveTagKeys[]", Format::kTag, 512},
    {"Url", Format::kText, 255},
    {"UserName", Format::kName, 64},
    {"VersionId", Format::kName, 16},
    {"VirtualMFADeviceName", Format::kName, 226},
    {"WebIdentityToken", Format::kText, oidc::kWebTokenBytesMax, "", true},
});

constexpr absl::string_view kMember = ".member.";
constexpr size_t kListMembersMax = 128;

// Returns the form of a name such as "Tags.member.2.Key", or null.
const ParameterForm* FormOfParameter(absl::string_view name) {
  const std::vector<absl::string_view> parts = absl::StrSplit(name, kMember);
  std::string general(parts.front());
  for (size_t at = 1; at < parts.size(); ++at) {
    absl::StrAppend(&general, "[]", absl::ClippedSubstr(parts[at], parts[at].find('.')));
  }
  const auto* form = std::ranges::find(kParameterForms, general, &ParameterForm::name);
  return form == kParameterForms.end() || absl::StrContains(name, '[') ? nullptr : form;
}

// Handlers read a list until a number is missing, so they would ignore the members after a gap.
absl::Status CheckNumbering(const std::string& name,
                            const std::map<std::string, std::string>& all) {
  for (size_t at = name.find(kMember.data()); at != std::string::npos;
       at = name.find(kMember.data(), at)) {
    at += kMember.size();
    const std::string digits = name.substr(at, name.find('.', at) - at);
    size_t number = 0;
    const bool is_number = absl::SimpleAtoi(digits, &number) && absl::StrCat(number) == digits;
    const std::string before = absl::StrCat(name.substr(0, at), number - 1);
    const auto field = all.lower_bound(before + ".");
    const bool follows = number == 1 || all.contains(before) ||
                         (field != all.end() && absl::StartsWith(field->first, before + "."));
    if (is_number && follows && number <= kListMembersMax) continue;
    return access::Error(access::Code::kValidation, name, ": a list has at most ", kListMembersMax,
                         " members, numbered from 1 without gaps.");
  }
  return absl::OkStatus();
}

// Returns "Tags" for "Tags[]?" and for "Tags.member.1.Key".
absl::string_view BaseName(absl::string_view name) {
  return name.substr(0, name.find_first_of(".[?"));
}

bool IsMadeOf(absl::string_view text, absl::string_view symbols) {
  return !text.empty() && std::ranges::all_of(text, [symbols](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains(symbols, c);
  });
}

// Returns the rule that the value breaks, or nothing.
std::string BrokenRule(const ParameterForm& form, absl::string_view value) {
  if (value.size() > form.bytes_max) return absl::StrCat("have at most ", form.bytes_max, " bytes");
  switch (form.format) {
    case Format::kText:
      return "";
    case Format::kName:
      return IsMadeOf(value, "+=,.@_-") ? "" : "consist of letters, digits and +=,.@_-";
    case Format::kPath:
      return IsMadeOf(value, "+=,.@_-/") && value.front() == '/' && value.back() == '/'
                 ? ""
                 : "begin and end with /, and consist of letters, digits and +=,.@_-/";
    case Format::kDigits:
      return !value.empty() && std::ranges::all_of(value, absl::ascii_isdigit)
                 ? ""
                 : "consist of digits";
    case Format::kTag:
      return IsTagText(value) ? "" : "consist of letters, digits, spaces and _.:/=+-@";
    case Format::kChoice:
      break;
  }
  const std::vector<absl::string_view> choices = absl::StrSplit(form.choices, ' ');
  if (std::ranges::find(choices, value) != choices.end()) return "";
  return absl::StrCat("be one of: ", form.choices);
}

}  // namespace

bool IsTagText(absl::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) {
    return c >= 0x80 || absl::ascii_isalnum(c) ||
           absl::StrContains(" _.:/=+-@", static_cast<char>(c));
  });
}

absl::StatusOr<std::map<std::string, std::string>> ReadParameters(
    const access::v1::CallRequest& request, absl::string_view accepted) {
  using access::Code;
  const std::vector<absl::string_view> names = absl::StrSplit(accepted, ' ', absl::SkipEmpty());
  std::map<std::string, std::string> parameters;
  for (const access::v1::Parameter& given : request.parameters()) {
    const auto listed = std::ranges::find(names, BaseName(given.name()), BaseName);
    const ParameterForm* form = FormOfParameter(given.name());
    // An empty list arrives as its name without a value.
    if (listed != names.end() && absl::StartsWith(*listed, given.name() + "[]") &&
        given.value().empty()) {
      continue;
    }
    // Some SDKs always send this list of session policies.
    if (given.name() == "PolicyArns" && given.value().empty()) continue;
    if (listed == names.end() || form == nullptr) {
      return Error(Code::kValidation, request.action(), " does not support the parameter ",
                   given.name(), ". It takes: ", names.empty() ? "nothing" : accepted);
    }
    const std::string rule = BrokenRule(*form, given.value());
    if (!rule.empty()) return Error(Code::kValidation, given.name(), " must ", rule, ".");
    if (!parameters.emplace(given.name(), given.value()).second) {
      return Error(Code::kValidation, given.name(), " is given twice.");
    }
  }
  for (const auto& [name, value] : parameters) RETURN_IF_ERROR(CheckNumbering(name, parameters));
  for (const absl::string_view name : names) {
    const auto is_given = [name](const auto& each) {
      return BaseName(each.first) == BaseName(name);
    };
    if (absl::EndsWith(name, "?") || std::ranges::any_of(parameters, is_given)) continue;
    return Error(Code::kValidation, request.action(), " needs the parameter ", name, ".");
  }
  return parameters;
}

access::AuditFields AuditedParameters(const std::map<std::string, std::string>& parameters) {
  access::AuditFields fields;
  for (const auto& [name, value] : parameters) {
    if (FormOfParameter(name)->is_secret) continue;
    fields.emplace_back(absl::AsciiStrToLower(name.substr(0, 1)) + name.substr(1), value);
  }
  return fields;
}

}  // namespace ringleader::iam
