// The STS actions, which issue temporary credentials.
#include <algorithm>

#include "access/iam/handlers.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

using policy::Effect;

constexpr int64_t kSessionMinS = 900;
constexpr int64_t kHourS = 3600;
constexpr absl::string_view kAssumeRole = "sts:AssumeRole";

// Returns the caller's identity as of the new session: it has MFA if the request has a valid code.
absl::StatusOr<v1::Identity> StartSession(ActionCall& call, absl::string_view action) {
  v1::Identity identity = call.caller->identity();
  if (call.parameters.contains("SerialNumber") != call.parameters.contains("TokenCode")) {
    return Error(Code::kValidation, "SerialNumber and TokenCode must be given together.");
  }
  if (!call.parameters.contains("TokenCode")) return identity;
  if (absl::Status used = UseMfaCode(call); absl::IsPermissionDenied(used)) {
    return call.authorizer.Deny(
        call.caller, action, {},
        absl::StrCat("because MultiFactorAuthentication failed. ", used.message()));
  } else if (!used.ok()) {
    return used;
  }
  identity.set_mfa_s(call.now_s);
  identity.set_issued_s(call.now_s);
  identity.set_temporary_key_id(RandomId("ASIA"));
  return identity;
}

void IssueCredentials(ActionCall& call, v1::Identity identity, int64_t duration_s) {
  identity.set_temporary_key_id(RandomId("ASIA"));
  identity.set_issued_s(call.now_s);
  identity.set_expires_s(call.now_s + duration_s);
  v1::SessionToken token;
  *token.mutable_identity() = identity;
  token.set_secret(RandomSecretKey());
  Element& credentials = AddStructure(call.result, "Credentials");
  AddText(credentials, "AccessKeyId", identity.temporary_key_id());
  AddText(credentials, "SecretAccessKey", token.secret());
  AddText(credentials, "SessionToken", call.secrets.SealToken(token));
  AddTime(credentials, "Expiration", identity.expires_s());
  call.audited_result = {{"accessKeyId", identity.temporary_key_id()},
                         {"expiration", access::IsoTime(identity.expires_s())}};
}

// A trust policy that names the caller suffices. One that names the account also needs the
// caller's own permission, as does a caller with a session policy. Any Deny wins.
absl::StatusOr<bool> MayAssume(const ActionCall& call, const access::Caller& caller,
                               const Record& role, const policy::Resource& resource) {
  policy::Context context;
  context.Add(policy::Key::kRoleSessionName, call["RoleSessionName"]);
  if (!call["ExternalId"].empty()) context.Add(policy::Key::kExternalId, call["ExternalId"]);
  const Effect own = caller.Evaluate(kAssumeRole, resource, context, call.now_s);
  ASSIGN_OR_RETURN(const policy::Policy trust,
                   ParsePolicy(role.trust_policy(), policy::PolicyType::kTrust));
  caller.AddKeys(trust.used_keys(), call.now_s, context);
  const std::string arn =
      Lists(role.trusted(), caller.principal()->id()) ? access::ArnOf(*caller.principal()) : "";
  const Effect direct = trust.Evaluate({kAssumeRole, resource, context, arn});
  const Effect delegated = trust.Evaluate({kAssumeRole, resource, context, policy::kAccountArn});
  if (std::max({own, direct, delegated}) == Effect::kDeny) return false;
  if (own == Effect::kAllow) return direct == Effect::kAllow || delegated == Effect::kAllow;
  return direct == Effect::kAllow && !caller.has_session_policy();
}

}  // namespace

absl::Status AssumeRole(ActionCall& call) {
  if (call.caller->is_root()) {
    return call.authorizer.Deny(call.caller, kAssumeRole, {}, "because root cannot assume roles");
  }
  if (!call["Policy"].empty()) {
    RETURN_IF_ERROR(ParsePolicy(call["Policy"], policy::PolicyType::kIdentity).status());
  }
  ASSIGN_OR_RETURN(const int64_t duration_s,
                   call.Number("DurationSeconds", kSessionMinS, 12 * kHourS, kHourS));
  ASSIGN_OR_RETURN(v1::Identity identity, StartSession(call, kAssumeRole));
  const access::SnapshotPtr& snapshot = call.caller->snapshot();
  ASSIGN_OR_RETURN(const access::CallerPtr asking,
                   access::Caller::Resolve(identity, call.caller->origin(), snapshot));
  const std::string& arn = call["RoleArn"];
  const policy::Resource resource{"iam", arn.substr(arn.rfind(':') + 1)};
  const Record* role = call.records.FindByArn(v1::KIND_ROLE, arn);
  ASSIGN_OR_RETURN(const bool may_assume,
                   role == nullptr ? false : MayAssume(call, *asking, *role, resource));
  if (!may_assume) {
    return call.authorizer.Deny(call.caller, kAssumeRole, resource,
                                "because the role's trust policy or the caller's policies do not "
                                "allow it, or the role does not exist");
  }
  const int64_t duration_max_s = call.caller->is_role() ? kHourS : role->session_max_s();
  if (duration_s > duration_max_s) {
    return Error(Code::kValidation, "DurationSeconds exceeds the limit of ", duration_max_s,
                 call.caller->is_role() ? " for role chaining." : " that the role sets.");
  }
  identity.set_role_id(role->id());
  identity.set_session_name(call["RoleSessionName"]);
  identity.set_session_policy(call["Policy"]);
  ASSIGN_OR_RETURN(const access::CallerPtr session,
                   access::Caller::Resolve(identity, call.caller->origin(), snapshot));
  IssueCredentials(call, identity, duration_s);
  Element& user = AddStructure(call.result, "AssumedRoleUser");
  AddText(user, "AssumedRoleId", session->UserId());
  AddText(user, "Arn", session->Arn());
  return absl::OkStatus();
}

// Temporary credentials could otherwise shed their session policy or renew themselves forever.
absl::Status GetSessionToken(ActionCall& call) {
  constexpr absl::string_view kAction = "sts:GetSessionToken";
  if (call.caller->is_root() || call.caller->is_temporary()) {
    return call.authorizer.Deny(call.caller, kAction, {},
                                "because it needs the permanent access key of a user");
  }
  ASSIGN_OR_RETURN(const int64_t duration_s,
                   call.Number("DurationSeconds", kSessionMinS, 36 * kHourS, 12 * kHourS));
  ASSIGN_OR_RETURN(const v1::Identity identity, StartSession(call, kAction));
  IssueCredentials(call, identity, duration_s);
  return absl::OkStatus();
}

absl::Status GetCallerIdentity(ActionCall& call) {
  AddText(call.result, "UserId", call.caller->UserId());
  AddText(call.result, "Account", policy::kAccountId);
  AddText(call.result, "Arn", call.caller->Arn());
  return absl::OkStatus();
}

}  // namespace ringleader::iam
