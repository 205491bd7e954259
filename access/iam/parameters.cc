#include "access/iam/parameters.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/check.h"

namespace ringleader::iam {
namespace {

enum class Format : uint8_t { kText, kName, kPath, kDigits, kChoice };

struct ParameterForm {
  absl::string_view name;
  Format format;
  size_t bytes_max;
  absl::string_view choices = {};
  bool is_secret = false;
};

constexpr auto kParameterForms = std::to_array<ParameterForm>({
    {"AccessKeyId", Format::kName, 20},
    {"AssignmentStatus", Format::kChoice, 16, "Assigned Unassigned Any"},
    {"AssumeRolePolicyDocument", Format::kText, policy::kPolicyBytesMax},
    {"AuthenticationCode1", Format::kDigits, 6, "", true},
    {"AuthenticationCode2", Format::kDigits, 6, "", true},
    {"Description", Format::kText, 1000},
    {"DurationSeconds", Format::kDigits, 9},
    {"ExternalId", Format::kText, 1224, "", true},
    {"GroupName", Format::kName, 128},
    {"Marker", Format::kDigits, 9},
    {"MaxItems", Format::kDigits, 9},
    {"MaxSessionDuration", Format::kDigits, 9},
    {"OnlyAttached", Format::kChoice, 5, "true false"},
    {"Path", Format::kPath, 512},
    {"PathPrefix", Format::kText, 512},
    {"Policy", Format::kText, 2048},
    {"PolicyArn", Format::kText, 1024},
    {"PolicyDocument", Format::kText, policy::kPolicyBytesMax},
    {"PolicyName", Format::kName, 128},
    {"RoleArn", Format::kText, 1024},
    {"RoleName", Format::kName, 64},
    {"RoleSessionName", Format::kName, 64},
    {"Scope", Format::kChoice, 5, "All AWS Local"},
    {"SerialNumber", Format::kText, 1024},
    {"SetAsDefault", Format::kChoice, 5, "true false"},
    {"Status", Format::kChoice, 8, "Active Inactive"},
    {"TableName", Format::kName, 255},
    {"TokenCode", Format::kDigits, 6, "", true},
    {"UserName", Format::kName, 64},
    {"VersionId", Format::kName, 16},
    {"VirtualMFADeviceName", Format::kName, 226},
});

const ParameterForm& FormOfParameter(absl::string_view name) {
  const auto* form = std::ranges::find(kParameterForms, name, &ParameterForm::name);
  CHECK(form != kParameterForms.end()) << name;
  return *form;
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
    case Format::kChoice:
      break;
  }
  const std::vector<absl::string_view> choices = absl::StrSplit(form.choices, ' ');
  if (std::ranges::find(choices, value) != choices.end()) return "";
  return absl::StrCat("be one of: ", form.choices);
}

}  // namespace

absl::StatusOr<std::map<std::string, std::string>> ReadParameters(
    const access::v1::CallRequest& request, absl::string_view accepted) {
  using access::Code;
  const std::vector<absl::string_view> names = absl::StrSplit(accepted, ' ', absl::SkipEmpty());
  std::map<std::string, std::string> parameters;
  for (const access::v1::Parameter& given : request.parameters()) {
    const auto is_given = [&](absl::string_view name) {
      return absl::StripSuffix(name, "?") == given.name();
    };
    if (std::ranges::none_of(names, is_given)) {
      return Error(Code::kValidation, request.action(), " does not support the parameter ",
                   given.name(), ". It takes: ", names.empty() ? "nothing" : accepted);
    }
    const std::string rule = BrokenRule(FormOfParameter(given.name()), given.value());
    if (!rule.empty()) return Error(Code::kValidation, given.name(), " must ", rule, ".");
    if (!parameters.emplace(given.name(), given.value()).second) {
      return Error(Code::kValidation, given.name(), " is given twice.");
    }
  }
  for (const absl::string_view name : names) {
    if (absl::EndsWith(name, "?") || parameters.contains(std::string(name))) continue;
    return Error(Code::kValidation, request.action(), " needs the parameter ", name, ".");
  }
  return parameters;
}

access::AuditFields AuditedParameters(const std::map<std::string, std::string>& parameters) {
  access::AuditFields fields;
  for (const auto& [name, value] : parameters) {
    if (FormOfParameter(name).is_secret) continue;
    fields.emplace_back(absl::AsciiStrToLower(name.substr(0, 1)) + name.substr(1), value);
  }
  return fields;
}

}  // namespace ringleader::iam
