// Reads the JSON of a policy by the grammar in the IAM User Guide.
#include <simdjson.h>

#include <algorithm>
#include <initializer_list>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "access/policy/policy.h"
#include "common/base/status.h"

namespace ringleader::policy {
namespace {

using Json = simdjson::dom::element;
using Members = std::map<std::string, Json>;
using Strings = std::vector<std::string>;

template <typename... Parts>
absl::Status Malformed(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// An empty `allowed` accepts every name.
absl::StatusOr<Members> MembersOf(Json json, absl::string_view what,
                                  std::initializer_list<absl::string_view> allowed = {}) {
  simdjson::dom::object object;
  if (json.get(object) != simdjson::SUCCESS) return Malformed(what, " must be a JSON object.");
  Members members;
  for (const simdjson::dom::key_value_pair member : object) {
    const std::string name(member.key);
    if (allowed.size() > 0 && std::find(allowed.begin(), allowed.end(), name) == allowed.end()) {
      return Malformed(what, " has the unsupported element ", name, ".");
    }
    if (!members.emplace(name, member.value).second) {
      return Malformed(what, " has the element ", name, " twice.");
    }
  }
  return members;
}

// The grammar lets one value stand for a list of it.
absl::StatusOr<std::vector<Json>> ListOf(Json json, absl::string_view what) {
  simdjson::dom::array array;
  if (json.get(array) != simdjson::SUCCESS) return std::vector<Json>{json};
  std::vector<Json> list;
  for (const Json element : array) list.push_back(element);
  if (list.empty()) return Malformed(what, " must not be an empty list.");
  return list;
}

absl::StatusOr<Strings> StringsOf(Json json, absl::string_view what) {
  ASSIGN_OR_RETURN(const std::vector<Json> list, ListOf(json, what));
  Strings strings;
  for (const Json element : list) {
    if (element.is_string()) {
      strings.emplace_back(element.get_string().value_unsafe());
    } else if (element.is_bool() || element.is_number()) {
      strings.push_back(simdjson::minify(element));
    } else {
      return Malformed(what, " must be a string or a list of strings.");
    }
  }
  return strings;
}

// Returns an empty string if the member is missing or is not a string.
std::string TextOf(const Members& members, const std::string& name) {
  const auto found = members.find(name);
  if (found == members.end() || !found->second.is_string()) return "";
  return std::string(found->second.get_string().value_unsafe());
}

// Reads either the element `name` or its negation, such as NotAction.
absl::StatusOr<Strings> EitherOf(const Members& members, const std::string& name, bool* negated) {
  *negated = members.contains("Not" + name);
  if (*negated == members.contains(name)) {
    return Malformed("A statement needs either ", name, " or Not", name, ".");
  }
  return StringsOf(members.at(*negated ? "Not" + name : name), name);
}

absl::StatusOr<Members> StatementMembers(Json json, PolicyType type) {
  if (type == PolicyType::kTrust) {
    return MembersOf(json, "A statement of a trust policy",
                     {"Sid", "Effect", "Action", "NotAction", "Principal", "Condition"});
  }
  if (type == PolicyType::kIdentity) {
    return MembersOf(
        json, "A statement",
        {"Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Condition"});
  }
  return MembersOf(json, "A statement of a resource policy",
                   {"Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Principal",
                    "NotPrincipal", "Condition"});
}

class StatementReader {
 public:
  StatementReader(bool has_variables, KeySet* used) : has_variables_(has_variables), used_(used) {}

  absl::StatusOr<Statement> Read(Json json, PolicyType type) {
    ASSIGN_OR_RETURN(const Members members, StatementMembers(json, type));
    statement_.sid = TextOf(members, "Sid");
    const std::string effect = TextOf(members, "Effect");
    if (effect != "Allow" && effect != "Deny") return Malformed("Effect must be Allow or Deny.");
    statement_.effect = effect == "Allow" ? Effect::kAllow : Effect::kDeny;
    RETURN_IF_ERROR(ReadActions(members));
    if (type != PolicyType::kIdentity) RETURN_IF_ERROR(ReadPrincipals(members, type));
    if (type != PolicyType::kTrust) RETURN_IF_ERROR(ReadResources(members));
    if (members.contains("Condition")) RETURN_IF_ERROR(ReadConditions(members.at("Condition")));
    return std::move(statement_);
  }

 private:
  absl::Status ReadActions(const Members& members) {
    ASSIGN_OR_RETURN(const Strings actions,
                     EitherOf(members, "Action", &statement_.negates_actions));
    for (const std::string& action : actions) {
      const Strings parts = absl::StrSplit(action, ':');
      if (action != "*" && (parts.size() != 2 || parts[0].empty() || parts[1].empty() ||
                            absl::StrContains(action, ' '))) {
        return Malformed("The action '", action, "' must be * or have the form service:Name.");
      }
      ASSIGN_OR_RETURN(
          Pattern pattern,
          Pattern::Parse(action, {.has_wildcards = true, .ignores_case = true}, used_));
      statement_.actions.push_back(std::move(pattern));
    }
    return absl::OkStatus();
  }

  absl::Status ReadResources(const Members& members) {
    ASSIGN_OR_RETURN(const Strings resources,
                     EitherOf(members, "Resource", &statement_.negates_resources));
    for (const std::string& resource : resources) {
      // The account is not compared, but a variable there must not add a colon.
      const std::string plain =
          absl::StrJoin(absl::StrSplit(resource, absl::MaxSplits(":${aws:PrincipalAccount}:", 1)),
                        absl::StrCat(":", kAccountId, ":"));
      Strings parts = absl::StrSplit(plain, absl::MaxSplits(':', 5));
      if (resource != "*" && (parts[0] != "arn" || (parts.size() < 6 && parts.back() != "*"))) {
        return Malformed("The resource '", resource, "' must be * or an ARN.");
      }
      parts.resize(6, "*");
      const PatternSyntax syntax{.has_wildcards = true, .has_variables = has_variables_};
      ASSIGN_OR_RETURN(Pattern service, Pattern::Parse(parts[2], syntax, used_));
      ASSIGN_OR_RETURN(Pattern path, Pattern::Parse(parts[5], syntax, used_));
      if (absl::StrContains(parts[3], "${") || absl::StrContains(parts[4], "${")) {
        return Malformed("The resource '", resource, "' has a variable before its last part.");
      }
      statement_.resources.push_back({std::move(service), std::move(path)});
    }
    return absl::OkStatus();
  }

  // The element Service matches no caller. It only lets triggers run as a role.
  absl::Status ReadPrincipals(const Members& members, PolicyType type) {
    statement_.has_principal = true;
    statement_.negates_principals = members.contains("NotPrincipal");
    if (statement_.negates_principals == members.contains("Principal")) {
      return Malformed(type == PolicyType::kTrust
                           ? "A trust policy needs a Principal."
                           : "A statement needs either Principal or NotPrincipal.");
    }
    if (statement_.negates_principals && statement_.effect != Effect::kDeny) {
      return Malformed("NotPrincipal needs the effect Deny.");
    }
    const std::string element = statement_.negates_principals ? "NotPrincipal" : "Principal";
    if (TextOf(members, element) == "*") {
      statement_.principals = {"*"};
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const Members kinds,
                     type == PolicyType::kTrust
                         ? MembersOf(members.at(element), element, {"AWS", "Federated", "Service"})
                         : MembersOf(members.at(element), element, {"AWS", "Service"}));
    if (kinds.empty()) return Malformed(element, " needs the element AWS.");
    for (const auto& [kind, given] : kinds) {
      ASSIGN_OR_RETURN(Strings names, StringsOf(given, element));
      if (std::ranges::count(names, "") > 0) return Malformed(element, " has an empty name.");
      std::ranges::replace(names, std::string(kAccountId), std::string(kAccountArn));
      if (kind == "Service") statement_.services = names;
      if (kind != "Service") (kind == "AWS" ? statement_.principals : statement_.providers) = names;
    }
    return absl::OkStatus();
  }

  absl::Status ReadConditions(Json json) {
    ASSIGN_OR_RETURN(const Members operators, MembersOf(json, "Condition"));
    for (const auto& [name, tests] : operators) {
      ASSIGN_OR_RETURN(const Members keys, MembersOf(tests, name));
      if (keys.empty()) return Malformed(name, " names no condition key.");
      for (const auto& [key, given] : keys) {
        ASSIGN_OR_RETURN(const Strings values, StringsOf(given, key));
        ASSIGN_OR_RETURN(KeyCheck test, KeyCheck::Parse(name, key, values, has_variables_, used_));
        statement_.conditions.push_back(std::move(test));
      }
    }
    return absl::OkStatus();
  }

  const bool has_variables_;
  KeySet* const used_;
  Statement statement_;
};

}  // namespace

absl::StatusOr<Policy> Policy::Parse(absl::string_view json, PolicyType type) {
  if (json.size() > kPolicyBytesMax) {
    return Malformed("The policy has ", json.size(), " bytes; the limit is ", kPolicyBytesMax, ".");
  }
  simdjson::dom::parser parser;
  const simdjson::padded_string padded(json.data(), json.size());
  Json root;
  if (const simdjson::error_code error = parser.parse(padded).get(root); error != 0) {
    return Malformed("The policy is not valid JSON: ", simdjson::error_message(error));
  }
  ASSIGN_OR_RETURN(const Members members,
                   MembersOf(root, "The policy", {"Version", "Id", "Statement"}));
  const std::string version = TextOf(members, "Version");
  const bool has_variables = version == "2012-10-17";
  if (members.contains("Version") && !has_variables && version != "2008-10-17") {
    return Malformed("Version must be 2012-10-17.");
  }
  if (!members.contains("Statement")) return Malformed("The policy has no Statement.");
  ASSIGN_OR_RETURN(const std::vector<Json> list, ListOf(members.at("Statement"), "Statement"));
  Policy policy;
  for (const Json each : list) {
    StatementReader reader(has_variables, &policy.used_keys_);
    ASSIGN_OR_RETURN(Statement statement, reader.Read(each, type));
    policy.statements_.push_back(std::move(statement));
  }
  if (type != PolicyType::kTrust && policy.used_keys_.Has(Key::kTokenClaim)) {
    return Malformed(
        "A condition key or variable names a claim that only a trust policy can test. ",
        "A session keeps only the claims sub and aud.");
  }
  return policy;
}

}  // namespace ringleader::policy
