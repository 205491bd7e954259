#include "access/policy/policy.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace ringleader::policy {
namespace {

bool CoversPrincipal(const Statement& statement, const Request& request) {
  if (!statement.has_principal) return true;
  const bool is_deny = statement.effect == Effect::kDeny;
  if (!request.provider.empty() || !request.service.empty()) {
    return absl::c_linear_search(statement.providers, request.provider) ||
           absl::c_linear_search(statement.services, request.service) ||
           (is_deny && absl::c_linear_search(statement.principals, "*"));
  }
  const auto names_caller = [&](const std::string& name) {
    return name == "*" || name == request.principal || name == request.session ||
           (is_deny && !statement.negates_principals &&
            absl::c_linear_search(request.denied_as, name));
  };
  return std::ranges::any_of(statement.principals, names_caller) != statement.negates_principals;
}

bool CoversResource(const Statement& statement, const Request& request) {
  if (statement.resources.empty()) return true;  // a trust policy
  const Resource& resource = request.resource;
  // A Deny's Resource and an Allow's NotResource both take rights away, so one path suffices.
  const bool needs_one = (statement.effect == Effect::kDeny) != statement.negates_resources;
  const auto matches = [&](const Statement::ResourcePattern& pattern) {
    if (!pattern.service.Matches(resource.service, request.context)) return false;
    if (!resource.is_prefix) return pattern.path.Matches(resource.path, request.context);
    return needs_one ? pattern.path.MatchesSome(resource.path, request.context)
                     : pattern.path.MatchesAll(resource.path, request.context);
  };
  return std::ranges::any_of(statement.resources, matches) != statement.negates_resources;
}

}  // namespace

bool Statement::Concerns(const Request& request) const {
  const auto names_action = [&](const Pattern& pattern) {
    return pattern.Matches(request.action, request.context);
  };
  return std::ranges::any_of(actions, names_action) != negates_actions &&
         CoversResource(*this, request);
}

bool Statement::Applies(const Request& request) const {
  const auto holds = [&](const KeyCheck& test) {
    return test.Holds(request.context, effect == Effect::kDeny);
  };
  return Concerns(request) && CoversPrincipal(*this, request) &&
         std::ranges::all_of(conditions, holds);
}

std::string Resource::Arn() const {
  if (service.empty()) return path;
  const absl::string_view region = service == "dynamodb" ? kDefaultRegion : "";
  return absl::StrCat("arn:aws:", service, ":", region, ":", service == "s3" ? "" : kAccountId, ":",
                      path, is_prefix ? "*" : "");
}

Effect Policy::Evaluate(const Request& request) const {
  Effect effect = Effect::kNone;
  for (const Statement& statement : statements_) {
    if (statement.effect > effect && statement.Applies(request)) effect = statement.effect;
  }
  return effect;
}

}  // namespace ringleader::policy
