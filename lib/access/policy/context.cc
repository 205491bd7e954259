#include "access/policy/context.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace ringleader::policy {
namespace {

// In the order of Key.
constexpr std::array<absl::string_view, static_cast<size_t>(Key::kNeverSet)> kKeyNames = {
    "aws:CurrentTime",
    "aws:EpochTime",
    "aws:MultiFactorAuthAge",
    "aws:MultiFactorAuthPresent",
    "aws:PrincipalAccount",
    "aws:PrincipalArn",
    "aws:PrincipalType",
    "aws:SecureTransport",
    "aws:SourceIp",
    "aws:TokenIssueTime",
    "aws:userid",
    "aws:username",
    "dynamodb:Attributes",
    "dynamodb:EnclosingOperation",
    "dynamodb:FullTableScan",
    "dynamodb:LeadingKeys",
    "dynamodb:ReturnConsumedCapacity",
    "dynamodb:ReturnValues",
    "dynamodb:Select",
    "ringleader:RedisKey",
    "iam:PolicyARN",
    "sts:ExternalId",
    "sts:RoleSessionName",
    "aws:FederatedProvider",
    "aws:PrincipalIsAWSService",
    "aws:RequestedRegion",
    "aws:ResourceAccount",
    "aws:TagKeys",
    "aws:ViaAWSService",
    "ringleader:RedisChannel"};
static_assert(!kKeyNames.back().empty());

constexpr auto kNeverSetNames = std::to_array<absl::string_view>(
    {"aws:CalledVia", "aws:CalledViaFirst", "aws:CalledViaLast", "aws:PrincipalOrgID",
     "aws:PrincipalOrgPaths", "aws:PrincipalServiceName", "aws:ResourceOrgID", "aws:SourceAccount",
     "aws:SourceArn", "aws:SourceOrgID", "aws:SourceVpc", "aws:SourceVpce", "aws:VpcSourceIp",
     "iam:AWSServiceName", "iam:PassedToService", "iam:PermissionsBoundary"});

constexpr auto kTagPrefixes =
    std::to_array<std::pair<absl::string_view, Key>>({{"aws:PrincipalTag/", Key::kPrincipalTag},
                                                      {"aws:RequestTag/", Key::kRequestTag},
                                                      {"aws:ResourceTag/", Key::kResourceTag},
                                                      {"iam:ResourceTag/", Key::kResourceTag}});

}  // namespace

KeyName::KeyName(Key family, absl::string_view name)
    : key(family), member(absl::AsciiStrToLower(name)) {}

KeyName KeyName::OfClaim(absl::string_view issuer, absl::string_view claim) {
  const bool is_kept = absl::EqualsIgnoreCase(claim, "sub") || absl::EqualsIgnoreCase(claim, "aud");
  return {is_kept ? Key::kSessionClaim : Key::kTokenClaim, absl::StrCat(issuer, ":", claim)};
}

bool KeyName::HasShortHost() const {
  const std::string host = member.substr(0, member.find_first_of(":/"));
  return (key == Key::kSessionClaim || key == Key::kTokenClaim) && !absl::StrContains(host, '.') &&
         host != "localhost";
}

std::optional<KeyName> KeyName::Parse(absl::string_view name) {
  const auto is_name = [name](absl::string_view each) {
    return absl::EqualsIgnoreCase(name, each);
  };
  if (const auto* found = std::ranges::find_if(kKeyNames, is_name); found != kKeyNames.end()) {
    return static_cast<Key>(found - kKeyNames.begin());
  }
  if (std::ranges::any_of(kNeverSetNames, is_name)) return KeyName(Key::kNeverSet, name);
  for (const auto& [prefix, family] : kTagPrefixes) {
    if (name.size() > prefix.size() && absl::StartsWithIgnoreCase(name, prefix)) {
      return KeyName(family, name.substr(prefix.size()));
    }
  }
  const size_t colon = name.rfind(':');
  if (colon == absl::string_view::npos || colon + 1 == name.size()) return std::nullopt;
  const KeyName claim = OfClaim(name.substr(0, colon), name.substr(colon + 1));
  // An issuer has a dot, a port or a path, which the name of a service never has.
  const size_t end = name.find_first_of(":/");
  const bool continues =
      end > 0 && end < colon && (name[end] == '/' || absl::ascii_isdigit(name[end + 1]));
  return continues || !claim.HasShortHost() ? std::optional(claim) : std::nullopt;
}

std::string KeyNames() {
  return absl::StrJoin(kKeyNames, ", ") +
         ", aws:PrincipalTag/KEY, aws:RequestTag/KEY, aws:ResourceTag/KEY, ISSUER:CLAIM";
}

void Context::AddRequestTag(const std::string& key, std::string value) {
  Add({Key::kRequestTag, key}, std::move(value));
  Add(Key::kTagKeys, key);
}

const Values* Context::Find(const KeyName& key) const {
  for (const auto& [each, values] : values_) {
    if (each == key) return &values;
  }
  return nullptr;
}

Values& Context::Of(const KeyName& key) {
  for (auto& [each, values] : values_) {
    if (each == key) return values;
  }
  return values_.emplace_back(key, Values()).second;
}

}  // namespace ringleader::policy
