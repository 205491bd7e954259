#include "access/policy/context.h"

#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"

namespace ringleader::policy {
namespace {

// In the order of Key.
constexpr std::array<absl::string_view, kKeys> kKeyNames = {"aws:CurrentTime",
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
                                                            "sts:RoleSessionName"};
static_assert(!kKeyNames.back().empty());

}  // namespace

std::optional<Key> KeyNamed(absl::string_view name) {
  for (size_t key = 0; key < kKeys; ++key) {
    if (absl::EqualsIgnoreCase(name, kKeyNames[key])) return static_cast<Key>(key);
  }
  return std::nullopt;
}

std::string KeyNames() { return absl::StrJoin(kKeyNames, ", "); }

const Values* Context::Find(Key key) const {
  for (const auto& [each, values] : values_) {
    if (each == key) return &values;
  }
  return nullptr;
}

Values& Context::Of(Key key) {
  for (auto& [each, values] : values_) {
    if (each == key) return values;
  }
  return values_.emplace_back(key, Values()).second;
}

}  // namespace ringleader::policy
