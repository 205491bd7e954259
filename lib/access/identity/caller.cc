#include "access/identity/caller.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "access/identity/errors.h"
#include "common/base/check.h"
#include "common/base/status.h"

namespace ringleader::access {

Caller::Caller(v1::Identity identity, v1::Origin origin, SnapshotPtr snapshot)
    : identity_(std::move(identity)), origin_(std::move(origin)), snapshot_(std::move(snapshot)) {
  const Records& records = *snapshot_->records;
  if (is_root()) return;
  if (const v1::Record* key = records.FindById(v1::KIND_ACCESS_KEY, identity_.key_id())) {
    if (!key->inactive()) source_user_ = records.FindById(v1::KIND_USER, key->user());
  } else if (!identity_.provider_id().empty()) {
    provider_ = records.FindById(v1::KIND_OIDC_PROVIDER, identity_.provider_id());
  }
}

void Caller::TakePolicies() {
  CHECK(principal_ != nullptr && !is_root());
  policies_ = snapshot_->records->PoliciesOf(*principal_);
  for (const PolicyPtr& each : policies_) used_keys_.Add(each->used_keys());
}

absl::StatusOr<CallerPtr> Caller::Resolve(v1::Identity identity, v1::Origin origin,
                                          SnapshotPtr snapshot) {
  const std::shared_ptr<Caller> caller(
      new Caller(std::move(identity), std::move(origin), std::move(snapshot)));
  const v1::Identity& own = caller->identity_;
  if (caller->source_user_ != nullptr || caller->provider_ != nullptr) {
    caller->principal_ = caller->is_role()
                             ? caller->snapshot_->records->FindById(v1::KIND_ROLE, own.role_id())
                             : caller->source_user_;
  }
  if (own.root() ? own.key_id() != caller->snapshot_->keys->root_key_id()
                 : caller->principal_ == nullptr) {
    return Error(Code::kUnknownKey, "The security token included in the request is invalid.");
  }
  if (!own.root()) caller->TakePolicies();
  RETURN_IF_ERROR(caller->TakeSessionPolicy());
  return caller;
}

absl::Status Caller::TakeSessionPolicy() {
  if (identity_.session_policy().empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(policy::Policy parsed, policy::Policy::Parse(identity_.session_policy(),
                                                                policy::PolicyType::kIdentity));
  used_keys_.Add(parsed.used_keys());
  session_policy_ = std::make_shared<const policy::Policy>(std::move(parsed));
  return absl::OkStatus();
}

absl::StatusOr<CallerPtr> Caller::OfRole(v1::Identity identity, v1::Origin origin,
                                         SnapshotPtr snapshot) {
  identity.clear_root();
  const std::shared_ptr<Caller> caller(
      new Caller(std::move(identity), std::move(origin), std::move(snapshot)));
  caller->principal_ =
      caller->snapshot_->records->FindById(v1::KIND_ROLE, caller->identity_.role_id());
  if (caller->principal_ == nullptr) return Error(Code::kUnknownKey, "The role was deleted.");
  caller->TakePolicies();
  RETURN_IF_ERROR(caller->TakeSessionPolicy());
  return caller;
}

CallerPtr Caller::Anonymous(v1::Identity identity, v1::Origin origin, SnapshotPtr snapshot) {
  identity.clear_root();
  return CallerPtr(new Caller(std::move(identity), std::move(origin), std::move(snapshot)));
}

CallerPtr Caller::Simulated(const v1::Record& principal, SnapshotPtr snapshot) {
  v1::Identity identity;
  if (principal.kind() == v1::KIND_ROLE) {
    identity.set_role_id(principal.id());
    identity.set_session_name("simulation");
  }
  const std::shared_ptr<Caller> caller(new Caller(std::move(identity), {}, std::move(snapshot)));
  caller->principal_ = &principal;
  caller->TakePolicies();
  return caller;
}

policy::Effect Caller::Evaluate(absl::string_view action, const policy::Resource& resource,
                                policy::Context context, int64_t now_s) const {
  // A table's rules only deny access to its copies. If they could allow it, a new table would open
  // the backups of a deleted one with the same name.
  const ResourceRules* const source = snapshot_->catalog->RulesOfSource(resource);
  if (source != nullptr &&
      EvaluateUnder(source, action, resource, context, now_s) == policy::Effect::kDeny)
    return policy::Effect::kDeny;
  return EvaluateUnder(snapshot_->catalog->RulesOf(resource), action, resource, std::move(context),
                       now_s);
}

// An Allow of the resource's policy counts like one of the caller's own, so a session policy limits
// both.
policy::Effect Caller::EvaluateUnder(const ResourceRules* rules, absl::string_view action,
                                     const policy::Resource& resource, policy::Context context,
                                     int64_t now_s) const {
  if (is_root()) return policy::Effect::kAllow;
  if (is_anonymous()) return policy::Effect::kNone;
  AddKeysFor(rules, now_s, context);
  const policy::Request request{action, resource, context};
  policy::Effect effect = policy::Effect::kNone;
  for (const PolicyPtr& each : policies_) effect = std::max(effect, each->Evaluate(request));
  if (rules != nullptr) {
    for (const policy::Statement* statement : ApplyingStatements(*rules, request)) {
      effect = std::max(effect, statement->effect);
    }
  }
  if (session_policy_ == nullptr || effect == policy::Effect::kDeny) return effect;
  const policy::Effect limit = session_policy_->Evaluate(request);
  return limit == policy::Effect::kAllow ? effect : limit;
}

// A Deny goes by name, and reaches everybody if it names the account. An Allow needs the id that
// the name had when the policy was saved. One for the account only defers to the caller's policies.
std::vector<const policy::Statement*> Caller::ApplyingStatements(const ResourceRules& rules,
                                                                 policy::Request request) const {
  std::vector<const policy::Statement*> applying;
  if (rules.policy == nullptr || principal_ == nullptr) return applying;
  const std::string principal = ArnOf(*principal_);
  const std::string session = Arn();
  const std::array<absl::string_view, 3> names = {principal, session, policy::kAccountArn};
  request.denied_as = names;
  if (absl::c_linear_search(rules.stored->principal_ids(), principal_->id())) {
    request.principal = principal;
    request.session = session;
  }
  // Otherwise, the right to put a policy would include Ringleader's administrative actions.
  const bool may_allow = absl::StartsWithIgnoreCase(request.action, "dynamodb:") ||
                         absl::EqualsIgnoreCase(request.action, "ringleader:Lease");
  for (const policy::Statement& statement : rules.policy->statements()) {
    if (statement.effect == policy::Effect::kAllow && !may_allow) continue;
    if (statement.Applies(request)) applying.push_back(&statement);
  }
  return applying;
}

policy::KeySet Caller::KeysFor(const ResourceRules* rules) const {
  policy::KeySet keys = used_keys_;
  if (rules != nullptr && rules->policy != nullptr && !is_root())
    keys.Add(rules->policy->used_keys());
  return keys;
}

void Caller::AddKeysFor(const ResourceRules* rules, int64_t now_s, policy::Context& context) const {
  const policy::KeySet wanted = KeysFor(rules);
  AddKeys(wanted, now_s, context);
  if (rules == nullptr || !wanted.Has(policy::Key::kResourceTag)) return;
  if (rules->stream_tags != nullptr) {
    for (const v1::Tag& tag : *rules->stream_tags)
      context.Add({policy::Key::kResourceTag, tag.key()}, tag.value());
  }
  for (const v1::Tag& tag : rules->table->tags()) {
    // Policies compare the keys of tags without regard to case.
    const auto replaces = [&tag](const v1::Tag& own) {
      return absl::EqualsIgnoreCase(own.key(), tag.key());
    };
    if (rules->stream_tags == nullptr || std::ranges::none_of(*rules->stream_tags, replaces))
      context.Add({policy::Key::kResourceTag, tag.key()}, tag.value());
  }
}

bool Caller::HasSamePolicies(const Caller& other) const {
  if (this == &other || is_root()) return true;
  return policies_ == other.policies_ && snapshot_->region == other.snapshot_->region &&
         SameTags(principal_->tags(), other.principal_->tags()) &&
         snapshot_->catalog->HasSameTableRules(*other.snapshot_->catalog,
                                               used_keys_.Has(policy::Key::kResourceTag));
}

void Caller::AddKeys(const policy::KeySet& wanted, int64_t now_s, policy::Context& context) const {
  using policy::Key;
  if (wanted.empty() || is_root()) return;
  const auto add = [&](const policy::KeyName& name, const absl::AlphaNum& value) {
    if (!wanted.Has(name.key) || context.Find(name) != nullptr) return;
    context.Add(name, std::string(value.Piece()));
  };
  add(Key::kCurrentTime, now_s);
  add(Key::kEpochTime, now_s);
  add(Key::kSecureTransport, "true");
  add(Key::kRequestedRegion, snapshot_->region);
  add(Key::kResourceAccount, policy::kAccountId);
  add(Key::kViaService, "false");
  add(Key::kPrincipalIsService, "false");
  if (!origin_.source_ip().empty()) add(Key::kSourceIp, origin_.source_ip());
  if (provider_ != nullptr) {
    add(Key::kFederatedProvider, ArnOf(*provider_));
    add(policy::KeyName::OfClaim(provider_->name(), "sub"), identity_.subject());
    add(policy::KeyName::OfClaim(provider_->name(), "aud"), identity_.audience());
  }
  if (is_anonymous()) return;
  if (wanted.Has(Key::kPrincipalTag)) {
    // A session's tags come first, so they hide the role's.
    for (const Tags* tags : {&identity_.tags(), &principal_->tags()}) {
      for (const v1::Tag& tag : *tags) add({Key::kPrincipalTag, tag.key()}, tag.value());
    }
  }
  add(Key::kPrincipalAccount, policy::kAccountId);
  add(Key::kPrincipalType, is_role() ? "AssumedRole" : "User");
  if (wanted.Has(Key::kPrincipalArn)) add(Key::kPrincipalArn, ArnOf(*principal_));
  if (wanted.Has(Key::kUserId)) add(Key::kUserId, UserId());
  if (!is_role()) add(Key::kUserName, principal_->name());
  if (!is_temporary()) return;
  add(Key::kTokenIssueTime, identity_.issued_s());
  add(Key::kMfaPresent, identity_.mfa_s() != 0 ? "true" : "false");
  if (identity_.mfa_s() != 0) add(Key::kMfaAge, std::max<int64_t>(now_s - identity_.mfa_s(), 0));
}

absl::string_view Caller::principal_id() const {
  if (is_anonymous()) return identity_.provider_id();
  return is_root() ? policy::kAccountId : absl::string_view(principal_->id());
}

std::string Caller::Arn() const {
  if (is_root()) return std::string(policy::kAccountArn);
  if (is_anonymous())
    return provider_ == nullptr ? "anonymous"
                                : absl::StrCat(provider_->name(), ":", identity_.subject());
  if (!is_role()) return ArnOf(*principal_);
  return policy::Resource{
      "sts", absl::StrCat("assumed-role/", principal_->name(), "/", identity_.session_name())}
      .Arn();
}

std::string Caller::UserId() const {
  return absl::StrCat(principal_id(), is_role() ? ":" : "", identity_.session_name());
}

}  // namespace ringleader::access
