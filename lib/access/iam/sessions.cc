// The STS actions, which issue temporary credentials.
#include <algorithm>

#include "access/iam/actions.h"
#include "access/iam/handlers.h"
#include "access/oidc/web_token.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

using policy::Effect;

constexpr int64_t kSessionMinS = 900;
constexpr int64_t kHourS = 3600;
constexpr absl::string_view kAssumeRole = "sts:AssumeRole";
constexpr absl::string_view kAssumeWithToken = "sts:AssumeRoleWithWebIdentity";
constexpr absl::string_view kTagSession = "sts:TagSession";
// Session tokens and tickets hold the identity, and travel in headers of limited size.
constexpr size_t kIdentityBytesMax = 4000;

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

// A request for a session of a role, by either kind of caller.
struct RoleRequest {
  absl::string_view action;
  access::CallerPtr asking;  // includes an MFA code of this request, or the verified token
  v1::Identity identity;     // of the new session; it has the tags that it inherits
  access::Tags tags;
  std::vector<std::string> transitive_tag_keys;
  policy::Context context = {};
};

policy::Context TrustContext(const ActionCall& call, const RoleRequest& request,
                             const Record& role) {
  policy::Context context = request.context;
  context.Add(policy::Key::kRoleSessionName, call["RoleSessionName"]);
  for (const v1::Tag& tag : request.tags) context.AddRequestTag(tag.key(), tag.value());
  for (const v1::Tag& tag : role.tags())
    context.Add({policy::Key::kResourceTag, tag.key()}, tag.value());
  return context;
}

// A trust policy that names the caller suffices. One that names the account also needs the
// caller's own permission, as does a caller with a session policy. Any Deny wins.
absl::StatusOr<bool> MayAssume(const ActionCall& call, const RoleRequest& request,
                               absl::string_view action, const Record& role,
                               const policy::Resource& resource) {
  const access::Caller& caller = *request.asking;
  policy::Context context = TrustContext(call, request, role);
  const Effect own = caller.Evaluate(action, resource, context, call.now_s);
  ASSIGN_OR_RETURN(const policy::Policy trust,
                   ParsePolicy(role.trust_policy(), policy::PolicyType::kTrust));
  caller.AddKeys(trust.used_keys(), call.now_s, context);
  const Record& named = caller.is_anonymous() ? *caller.provider() : *caller.principal();
  const std::string arn = Lists(role.trusted(), named.id()) ? access::ArnOf(named) : "";
  if (caller.is_anonymous()) {
    return !arn.empty() &&
           trust.Evaluate(
               {.action = action, .resource = resource, .context = context, .provider = arn}) ==
               Effect::kAllow;
  }
  const Effect direct = trust.Evaluate({action, resource, context, arn});
  const Effect delegated = trust.Evaluate({action, resource, context, policy::kAccountArn});
  if (std::max({own, direct, delegated}) == Effect::kDeny) return false;
  if (own == Effect::kAllow) return direct == Effect::kAllow || delegated == Effect::kAllow;
  return direct == Effect::kAllow && !caller.has_session_policy();
}

absl::StatusOr<const Record*> AuthorizeRole(const ActionCall& call, const RoleRequest& request) {
  const std::string& arn = call["RoleArn"];
  const policy::Resource resource{"iam", arn.substr(arn.rfind(':') + 1)};
  const Record* role = call.records.FindByArn(v1::KIND_ROLE, arn);
  for (const absl::string_view action : {request.action, kTagSession}) {
    // Inherited tags need the permission too, because they hide the role's own.
    if (action == kTagSession && request.tags.empty() && request.identity.tags().empty()) continue;
    ASSIGN_OR_RETURN(const bool is_allowed,
                     role == nullptr ? false : MayAssume(call, request, action, *role, resource));
    if (is_allowed) continue;
    return call.authorizer.Deny(call.caller, action, resource,
                                "because the role's trust policy or the caller's policies do not "
                                "allow it, or the role does not exist");
  }
  return role;
}

absl::Status AddSessionTags(RoleRequest& request) {
  for (const std::string& key : request.transitive_tag_keys) {
    const v1::Tag* tag = access::FindTag(request.tags, key);
    if (tag == nullptr)
      return Error(Code::kValidation, "The transitive tag ", key, " is not among the tags.");
    request.identity.add_transitive_tag_keys(tag->key());
  }
  request.identity.mutable_tags()->MergeFrom(request.tags);
  return CheckTags(request.identity.tags());
}

// Returns the new session.
absl::StatusOr<access::CallerPtr> StartRoleSession(ActionCall& call, RoleRequest request,
                                                   int64_t duration_s) {
  ASSIGN_OR_RETURN(const Record* role, AuthorizeRole(call, request));
  const int64_t duration_max_s = call.caller->is_role() ? kHourS : role->session_max_s();
  if (duration_s > duration_max_s) {
    return Error(Code::kValidation, "DurationSeconds exceeds the limit of ", duration_max_s,
                 call.caller->is_role() ? " for role chaining." : " that the role sets.");
  }
  RETURN_IF_ERROR(AddSessionTags(request));
  v1::Identity& identity = request.identity;
  identity.set_role_id(role->id());
  identity.set_session_name(call["RoleSessionName"]);
  identity.set_session_policy(call["Policy"]);
  if (identity.ByteSizeLong() > kIdentityBytesMax) {
    return Error(Code::kSessionTooLarge, "The session's policy and tags exceed ", kIdentityBytesMax,
                 " bytes.");
  }
  IssueCredentials(call, identity, duration_s);
  ASSIGN_OR_RETURN(
      access::CallerPtr session,
      access::Caller::Resolve(identity, call.caller->origin(), call.caller->snapshot()));
  Element& user = AddStructure(call.result, "AssumedRoleUser");
  AddText(user, "AssumedRoleId", session->UserId());
  AddText(user, "Arn", session->Arn());
  return session;
}

// Checks the parameters Policy and DurationSeconds, and returns the latter.
absl::StatusOr<int64_t> CheckSessionParameters(const ActionCall& call) {
  if (!call["Policy"].empty()) {
    RETURN_IF_ERROR(ParsePolicy(call["Policy"], policy::PolicyType::kIdentity).status());
  }
  return call.Number("DurationSeconds", kSessionMinS, 12 * kHourS, kHourS);
}

policy::Context ClaimsOf(const oidc::WebToken& token, const std::string& provider) {
  policy::Context context;
  const auto original_audience = policy::KeyName::OfClaim(provider, "oaud");
  for (const std::string& audience : token.audiences) context.Add(original_audience, audience);
  for (const auto& [claim, value] : token.claims) {
    // The identity supplies sub and aud, so a claim such as "SUB" cannot add a value to them.
    const auto key = policy::KeyName::OfClaim(provider, claim);
    if (key.key == policy::Key::kTokenClaim && key != original_audience) context.Add(key, value);
  }
  return context;
}

// As in AWS, the key `aud` is the token's client if the token names one. It stays the claim `aud`
// if a statement that tests `azp` itself admits the token, or if a Deny of that audience applies.
bool KeepsAudience(const ActionCall& call, const RoleRequest& request) {
  const std::string& arn = call["RoleArn"];
  const Record* role = call.records.FindByArn(v1::KIND_ROLE, arn);
  if (role == nullptr) return false;
  const auto trust = ParsePolicy(role->trust_policy(), policy::PolicyType::kTrust);
  if (!trust.ok()) return false;
  policy::Context context = TrustContext(call, request, *role);
  request.asking->AddKeys(trust->used_keys(), call.now_s, context);
  const policy::Resource resource{"iam", arn.substr(arn.rfind(':') + 1)};
  const std::string provider = access::ArnOf(*request.asking->provider());
  const auto party = policy::KeyName::OfClaim(request.asking->provider()->name(), "azp");
  return std::ranges::any_of(trust->statements(), [&](const policy::Statement& statement) {
    const bool decides =
        statement.effect == Effect::kDeny ||
        std::ranges::count(statement.conditions, party, &policy::KeyCheck::key) > 0;
    return decides && statement.Applies({.action = request.action,
                                         .resource = resource,
                                         .context = context,
                                         .provider = provider});
  });
}

}  // namespace

absl::Status AssumeRole(ActionCall& call) {
  if (call.caller->is_root()) {
    return call.authorizer.Deny(call.caller, kAssumeRole, {}, "because root cannot assume roles");
  }
  ASSIGN_OR_RETURN(const int64_t duration_s, CheckSessionParameters(call));
  ASSIGN_OR_RETURN(access::Tags tags, GivenTags(call));
  ASSIGN_OR_RETURN(v1::Identity identity, StartSession(call, kAssumeRole));
  ASSIGN_OR_RETURN(
      access::CallerPtr asking,
      access::Caller::Resolve(identity, call.caller->origin(), call.caller->snapshot()));
  identity.clear_tags();
  for (const v1::Tag& tag : asking->identity().tags()) {
    if (Lists(identity.transitive_tag_keys(), tag.key())) *identity.add_tags() = tag;
  }
  RoleRequest request{kAssumeRole, std::move(asking), std::move(identity), std::move(tags),
                      call.List("TransitiveTagKeys")};
  if (!call["ExternalId"].empty())
    request.context.Add(policy::Key::kExternalId, call["ExternalId"]);
  return StartRoleSession(call, std::move(request), duration_s).status();
}

absl::Status AssumeRoleWithWebIdentity(ActionCall& call) {
  if (call.web_token == nullptr)
    return Error(Code::kInvalidWebToken, "The token was not verified.");
  const oidc::WebToken& token = *call.web_token;
  ASSIGN_OR_RETURN(v1::Identity identity, IdentityOfToken(call.records, token));
  call.caller = access::Caller::Anonymous(identity, call.caller->origin(), call.caller->snapshot());
  ASSIGN_OR_RETURN(const int64_t duration_s, CheckSessionParameters(call));
  RoleRequest request{kAssumeWithToken, call.caller, identity, {}, token.transitive_tag_keys};
  for (const auto& [key, value] : token.tags) {
    v1::Tag& tag = *request.tags.Add();
    tag.set_key(key);
    tag.set_value(value);
  }
  RETURN_IF_ERROR(CheckTags(request.tags));
  request.context = ClaimsOf(token, call.caller->provider()->name());
  if (!token.authorized_party.empty() && !KeepsAudience(call, request)) {
    identity.set_audience(token.authorized_party);
    request.identity = identity;
    request.asking = call.caller =
        access::Caller::Anonymous(identity, call.caller->origin(), call.caller->snapshot());
  }
  ASSIGN_OR_RETURN(const access::CallerPtr session,
                   StartRoleSession(call, std::move(request), duration_s));
  AddText(call.result, "SubjectFromWebIdentityToken", identity.subject());
  AddText(call.result, "Provider", access::ArnOf(*session->provider()));
  AddText(call.result, "Audience", identity.audience());
  return absl::OkStatus();
}

absl::StatusOr<v1::Identity> IdentityOfToken(const access::Records& records,
                                             const oidc::WebToken& token) {
  const Record* provider = records.FindByName(v1::KIND_OIDC_PROVIDER, ProviderName(token.issuer));
  if (provider == nullptr || provider->issuer() != token.issuer) {
    return Error(Code::kInvalidWebToken, "No OpenID Connect provider has the URL ", token.issuer,
                 ".");
  }
  const auto audience = std::ranges::find_first_of(token.audiences, provider->audiences());
  const bool is_listed = audience != token.audiences.end();
  if (!is_listed && !Lists(provider->audiences(), token.authorized_party)) {
    return Error(Code::kInvalidWebToken, "The token's audience ",
                 token.authorized_party.empty() ? token.audiences.front() : token.authorized_party,
                 " is not a client id of the provider ", token.issuer, ".");
  }
  v1::Identity identity;
  identity.set_provider_id(provider->id());
  identity.set_subject(token.subject);
  identity.set_audience(is_listed ? *audience : token.authorized_party);
  return identity;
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
