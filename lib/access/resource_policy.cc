#include "access/resource_policy.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "access/identity/errors.h"
#include "common/base/status.h"

namespace ringleader::access {
namespace {

// A Deny that names another resource would protect nothing, without any sign of it.
bool CanApplyTo(const policy::Statement& statement, const policy::Resource& resource) {
  const bool has_indexes = !absl::StrContains(resource.path, "/stream/");
  const policy::Context none;
  const auto names_it = [&](const policy::Statement::ResourcePattern& pattern) {
    return pattern.service.Matches(resource.service, none) &&
           (pattern.path.has_variables() || pattern.path.Matches(resource.path, none) ||
            (has_indexes && pattern.path.MatchesSome(resource.path + "/index/", none)));
  };
  return statement.negates_resources || std::ranges::any_of(statement.resources, names_it);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> CheckResourcePolicy(const std::string& text,
                                                             const policy::Resource& resource,
                                                             const CallerPtr& caller,
                                                             bool may_lock_out, int64_t now_s) {
  absl::StatusOr<policy::Policy> parsed =
      policy::Policy::Parse(text, policy::PolicyType::kResource);
  if (!parsed.ok())
    return Error(Code::kMalformedPolicy, "Invalid policy document: ", parsed.status().message());
  for (size_t at = 0; at < parsed->statements().size(); ++at) {
    if (CanApplyTo(parsed->statements()[at], resource)) continue;
    return Error(Code::kMalformedPolicy, "Invalid policy document: the Resource of statement ",
                 at + 1, " does not include ", resource.Arn(),
                 ". Tables and streams have separate policies.");
  }
  if (caller == nullptr) return std::vector<std::string>();
  ASSIGN_OR_RETURN(std::vector<std::string> ids,
                   caller->snapshot()->records->IdsOfPrincipals(*parsed));
  v1::Catalog::Policy stored;
  stored.mutable_principal_ids()->Assign(ids.begin(), ids.end());
  const ResourceRules* current = caller->snapshot()->catalog->RulesOf(resource);
  const ResourceRules rules{
      current == nullptr ? &v1::Catalog::Table::default_instance() : current->table, &stored,
      std::make_shared<const policy::Policy>(*std::move(parsed))};
  if (may_lock_out || caller->EvaluateUnder(&rules, "dynamodb:PutResourcePolicy", resource, {},
                                            now_s) == policy::Effect::kAllow) {
    return ids;
  }
  return Error(Code::kAccessDenied, "The new policy would keep ", caller->Arn(),
               " from changing it again. Set ConfirmRemoveSelfResourceAccess if you intend that.");
}

}  // namespace ringleader::access
