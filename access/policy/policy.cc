#include "access/policy/policy.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace ringleader::policy {
namespace {

bool CoversTarget(const Statement& statement, const Request& request) {
  if (!statement.principals.empty()) {
    return std::ranges::any_of(statement.principals, [&](const std::string& principal) {
      return principal == "*" || principal == request.principal;
    });
  }
  const auto matches = [&](const Statement::ResourcePattern& pattern) {
    return pattern.service.Matches(request.resource.service, request.context) &&
           pattern.path.Matches(request.resource.path, request.context);
  };
  return std::ranges::any_of(statement.resources, matches) != statement.negates_resources;
}

bool Applies(const Statement& statement, const Request& request) {
  const auto names_action = [&](const Pattern& pattern) {
    return pattern.Matches(request.action, request.context);
  };
  const auto holds = [&](const KeyCheck& test) {
    return test.Holds(request.context, statement.effect == Effect::kDeny);
  };
  return std::ranges::any_of(statement.actions, names_action) != statement.negates_actions &&
         CoversTarget(statement, request) && std::ranges::all_of(statement.conditions, holds);
}

}  // namespace

std::string Resource::Arn() const {
  if (service.empty()) return path;
  const absl::string_view region = service == "dynamodb" ? "us-east-1" : "";
  return absl::StrCat("arn:aws:", service, ":", region, ":", kAccountId, ":", path);
}

Effect Policy::Evaluate(const Request& request) const {
  Effect effect = Effect::kNone;
  for (const Statement& statement : statements_) {
    if (statement.effect > effect && Applies(statement, request)) effect = statement.effect;
  }
  return effect;
}

}  // namespace ringleader::policy
