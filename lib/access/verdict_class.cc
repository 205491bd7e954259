#include "access/verdict_class.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "access/identity/caller.h"
#include "common/crypto/digest.h"

namespace ringleader::access {
namespace {

// The differences between callers and between reads that some policy can see.
struct Distinctions {
  void Add(const policy::Policy& added);

  bool sees_session_name = false;
  bool sees_issue_time = false;
  bool sees_kind_of_read = false;
};

bool NamesAction(const policy::Statement& statement, absl::string_view action) {
  const auto matches = [action](const policy::Pattern& each) { return each.Matches(action, {}); };
  return std::ranges::any_of(statement.actions, matches) != statement.negates_actions;
}

void Distinctions::Add(const policy::Policy& added) {
  using policy::Key;
  const policy::KeySet& keys = added.used_keys();
  sees_session_name |= keys.Has(Key::kUserId) || keys.Has(Key::kRoleSessionName);
  sees_issue_time |= keys.Has(Key::kTokenIssueTime);
  sees_kind_of_read |= keys.Has(Key::kAttributes) || keys.Has(Key::kSelect) ||
                       keys.Has(Key::kReturnConsumedCapacity);
  for (const policy::Statement& statement : added.statements()) {
    const bool names_get = NamesAction(statement, "dynamodb:GetItem");
    const bool names_batch = NamesAction(statement, "dynamodb:BatchGetItem");
    sees_kind_of_read |= statement.effect == policy::Effect::kDeny ? names_batch && !names_get
                                                                   : names_get && !names_batch;
    for (const std::string& principal : statement.principals)
      sees_session_name |= absl::StrContains(principal, "assumed-role/");
  }
}

Distinctions DistinctionsFor(const Caller& caller) {
  const Snapshot& snapshot = *caller.snapshot();
  // The data events of the audit trail must name the right session.
  Distinctions seen{.sees_session_name = snapshot.records->audits_tables()};
  if (caller.is_root()) return seen;
  for (const PolicyPtr& each : snapshot.records->PoliciesOf(*caller.principal())) seen.Add(*each);
  if (caller.has_session_policy()) {
    // Caller::Resolve has parsed the same text.
    seen.Add(
        policy::Policy::Parse(caller.identity().session_policy(), policy::PolicyType::kIdentity)
            .value());
  }
  for (const v1::Catalog::Table& table : snapshot.catalog->tables()) {
    if (table.policies().empty()) continue;
    const ResourceRules* const rules = snapshot.catalog->RulesOf(TableResource(table.name()));
    if (rules != nullptr && rules->policy != nullptr) seen.Add(*rules->policy);
  }
  return seen;
}

}  // namespace

// The id covers every field of the identity that is not removed here, also a future one.
VerdictClass VerdictClass::Of(const Caller& caller, int64_t now_s) {
  const Distinctions seen = DistinctionsFor(caller);
  v1::Identity identity = caller.identity();
  identity.clear_temporary_key_id();
  identity.clear_expires_s();
  if (!seen.sees_session_name) identity.clear_session_name();
  if (!seen.sees_issue_time) identity.clear_issued_s();
  std::string covered;
  for (const bool flag : {caller.is_temporary(), seen.sees_session_name, seen.sees_issue_time,
                          seen.sees_kind_of_read})
    covered.push_back(flag ? '1' : '0');
  identity.AppendToString(&covered);
  VerdictClass found{absl::BytesToHexString(crypto::Sha256(covered)), !seen.sees_kind_of_read};
  if (caller.is_temporary()) found.seconds_left = caller.identity().expires_s() - now_s;
  return found;
}

std::optional<VerdictClass> VerdictClass::Parse(const v1::CallResponse& response) {
  VerdictClass parsed;
  for (const v1::Element& element : response.result().children()) {
    if (element.name() == "Id") parsed.id = element.text();
    if (element.name() == "AreReadsAlike") parsed.are_reads_alike = element.text() == "true";
    if (element.name() == "SecondsLeft" &&
        !absl::SimpleAtoi(element.text(), &parsed.seconds_left.emplace()))
      return std::nullopt;
  }
  if (!response.error().empty() || parsed.id.empty()) return std::nullopt;
  return parsed;
}

v1::CallResponse VerdictClass::AsResponse() const {
  v1::CallResponse response;
  const auto add = [&response](const char* name, v1::Element::Type type, std::string text) {
    v1::Element& element = *response.mutable_result()->add_children();
    element.set_name(name);
    element.set_type(type);
    element.set_text(std::move(text));
  };
  add("Id", v1::Element::TYPE_TEXT, id);
  add("AreReadsAlike", v1::Element::TYPE_LITERAL, are_reads_alike ? "true" : "false");
  if (seconds_left.has_value())
    add("SecondsLeft", v1::Element::TYPE_LITERAL, absl::StrCat(*seconds_left));
  return response;
}

}  // namespace ringleader::access
