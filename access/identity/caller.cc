#include "access/identity/caller.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/identity/errors.h"
#include "common/base/status.h"

namespace ringleader::access {

absl::StatusOr<CallerPtr> Caller::Resolve(v1::Identity identity, v1::Origin origin,
                                          SnapshotPtr snapshot) {
  const std::shared_ptr<Caller> caller(new Caller());
  const Records& records = *snapshot->records;
  if (const v1::Record* key = records.FindById(v1::KIND_ACCESS_KEY, identity.key_id());
      key != nullptr && !key->inactive() && !identity.root()) {
    caller->principal_ = identity.role_id().empty()
                             ? records.FindById(v1::KIND_USER, key->user())
                             : records.FindById(v1::KIND_ROLE, identity.role_id());
  }
  if (identity.root() ? identity.key_id() != snapshot->keys->root_key_id()
                      : caller->principal_ == nullptr) {
    return Error(Code::kUnknownKey, "The security token included in the request is invalid.");
  }
  if (!identity.root()) caller->policies_ = records.PoliciesOf(*caller->principal_);
  for (const PolicyPtr& each : caller->policies_) caller->used_keys_.Add(each->used_keys());
  if (!identity.session_policy().empty()) {
    ASSIGN_OR_RETURN(policy::Policy parsed, policy::Policy::Parse(identity.session_policy(),
                                                                  policy::PolicyType::kIdentity));
    caller->used_keys_.Add(parsed.used_keys());
    caller->session_policy_ = std::make_shared<const policy::Policy>(std::move(parsed));
  }
  caller->identity_ = std::move(identity);
  caller->origin_ = std::move(origin);
  caller->snapshot_ = std::move(snapshot);
  return caller;
}

policy::Effect Caller::Evaluate(absl::string_view action, const policy::Resource& resource,
                                policy::Context context, int64_t now_s) const {
  if (is_root()) return policy::Effect::kAllow;
  AddKeys(used_keys_, now_s, context);
  const policy::Request request{action, resource, context};
  policy::Effect effect = policy::Effect::kNone;
  for (const PolicyPtr& each : policies_) effect = std::max(effect, each->Evaluate(request));
  if (session_policy_ == nullptr || effect == policy::Effect::kDeny) return effect;
  const policy::Effect limit = session_policy_->Evaluate(request);
  return limit == policy::Effect::kAllow ? effect : limit;
}

void Caller::AddKeys(const policy::KeySet& wanted, int64_t now_s, policy::Context& context) const {
  using policy::Key;
  if (wanted.empty() || is_root()) return;
  const auto add = [&](Key key, const absl::AlphaNum& value) {
    if (wanted.Has(key)) context.Add(key, std::string(value.Piece()));
  };
  add(Key::kCurrentTime, now_s);
  add(Key::kEpochTime, now_s);
  add(Key::kPrincipalAccount, policy::kAccountId);
  add(Key::kPrincipalType, is_role() ? "AssumedRole" : "User");
  add(Key::kSecureTransport, "true");
  add(Key::kSourceIp, origin_.source_ip());
  if (wanted.Has(Key::kPrincipalArn)) add(Key::kPrincipalArn, ArnOf(*principal_));
  if (wanted.Has(Key::kUserId)) add(Key::kUserId, UserId());
  if (!is_role()) add(Key::kUserName, principal_->name());
  if (!is_temporary()) return;
  add(Key::kTokenIssueTime, identity_.issued_s());
  add(Key::kMfaPresent, identity_.mfa_s() != 0 ? "true" : "false");
  if (identity_.mfa_s() != 0) add(Key::kMfaAge, std::max<int64_t>(now_s - identity_.mfa_s(), 0));
}

absl::string_view Caller::principal_id() const {
  return is_root() ? policy::kAccountId : absl::string_view(principal_->id());
}

std::string Caller::Arn() const {
  if (is_root()) return std::string(policy::kAccountArn);
  if (!is_role()) return ArnOf(*principal_);
  return policy::Resource{
      "sts", absl::StrCat("assumed-role/", principal_->name(), "/", identity_.session_name())}
      .Arn();
}

std::string Caller::UserId() const {
  return absl::StrCat(principal_id(), is_role() ? ":" : "", identity_.session_name());
}

}  // namespace ringleader::access
