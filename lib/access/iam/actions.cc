#include "access/iam/actions.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "access/iam/handlers.h"
#include "access/iam/parameters.h"
#include "access/iam/query_protocol.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

// The resource that an action is authorized on. Its first parameter names it.
enum class Target : uint8_t {
  kExisting,  // if that parameter is optional, the default is the calling user
  kNew,
  kKeyOwner,   // the user who has the access key
  kPrincipal,  // the user, group or role that has the ARN
  kNone,       // the resource is "*"
  kSts,        // the handler authorizes
};

struct Action {
  absl::string_view name;
  absl::Status (*handler)(ActionCall&);
  Target target;
  v1::Kind kind = v1::KIND_USER;
  absl::string_view parameters = {};

  absl::string_view short_name() const { return name.substr(name.find(':') + 1); }
  bool is_paged() const {
    return absl::StartsWith(name, "iam:List") || name == "iam:GetGroup" ||
           handler == SimulatePrincipalPolicy;
  }
};

constexpr Target kOld = Target::kExisting;
constexpr Target kNew = Target::kNew;
constexpr Target kAny = Target::kNone;
constexpr v1::Kind kUser = v1::KIND_USER;
constexpr v1::Kind kGroup = v1::KIND_GROUP;
constexpr v1::Kind kRole = v1::KIND_ROLE;
constexpr v1::Kind kPolicy = v1::KIND_POLICY;
constexpr v1::Kind kDevice = v1::KIND_MFA_DEVICE;
constexpr v1::Kind kProvider = v1::KIND_OIDC_PROVIDER;

constexpr auto kActions = std::to_array<Action>({
    {"iam:CreateUser", CreateEntity, kNew, kUser, "UserName Path? Tags[]?"},
    {"iam:GetUser", GetEntity, kOld, kUser, "UserName?"},
    {"iam:ListUsers", ListEntities, kAny, kUser, "PathPrefix?"},
    {"iam:DeleteUser", DeleteEntity, kOld, kUser, "UserName"},
    {"iam:PutUserPolicy", PutInlinePolicy, kOld, kUser, "UserName PolicyName PolicyDocument"},
    {"iam:GetUserPolicy", GetInlinePolicy, kOld, kUser, "UserName PolicyName"},
    {"iam:DeleteUserPolicy", DeleteInlinePolicy, kOld, kUser, "UserName PolicyName"},
    {"iam:ListUserPolicies", ListInlinePolicies, kOld, kUser, "UserName"},
    {"iam:AttachUserPolicy", AttachPolicy, kOld, kUser, "UserName PolicyArn"},
    {"iam:DetachUserPolicy", DetachPolicy, kOld, kUser, "UserName PolicyArn"},
    {"iam:ListAttachedUserPolicies", ListAttachedPolicies, kOld, kUser, "UserName PathPrefix?"},
    {"iam:ListGroupsForUser", ListGroupsForUser, kOld, kUser, "UserName"},
    {"iam:TagUser", TagEntity, kOld, kUser, "UserName Tags[]"},
    {"iam:UntagUser", UntagEntity, kOld, kUser, "UserName TagKeys[]"},
    {"iam:ListUserTags", ListEntityTags, kOld, kUser, "UserName"},
    {"iam:ListSSHPublicKeys", ListSshPublicKeys, kOld, kUser, "UserName?"},
    {"iam:ListSigningCertificates", ListSigningCertificates, kOld, kUser, "UserName?"},
    {"iam:ListServiceSpecificCredentials", ListServiceCredentials, kOld, kUser,
     "UserName? ServiceName?"},
    {"iam:GetLoginProfile", FindLoginProfile, kOld, kUser, "UserName?"},
    {"iam:DeleteLoginProfile", FindLoginProfile, kOld, kUser, "UserName?"},

    {"iam:CreateGroup", CreateEntity, kNew, kGroup, "GroupName Path?"},
    {"iam:GetGroup", GetEntity, kOld, kGroup, "GroupName"},
    {"iam:ListGroups", ListEntities, kAny, kGroup, "PathPrefix?"},
    {"iam:DeleteGroup", DeleteEntity, kOld, kGroup, "GroupName"},
    {"iam:AddUserToGroup", AddUserToGroup, kOld, kGroup, "GroupName UserName"},
    {"iam:RemoveUserFromGroup", RemoveUserFromGroup, kOld, kGroup, "GroupName UserName"},
    {"iam:PutGroupPolicy", PutInlinePolicy, kOld, kGroup, "GroupName PolicyName PolicyDocument"},
    {"iam:GetGroupPolicy", GetInlinePolicy, kOld, kGroup, "GroupName PolicyName"},
    {"iam:DeleteGroupPolicy", DeleteInlinePolicy, kOld, kGroup, "GroupName PolicyName"},
    {"iam:ListGroupPolicies", ListInlinePolicies, kOld, kGroup, "GroupName"},
    {"iam:AttachGroupPolicy", AttachPolicy, kOld, kGroup, "GroupName PolicyArn"},
    {"iam:DetachGroupPolicy", DetachPolicy, kOld, kGroup, "GroupName PolicyArn"},
    {"iam:ListAttachedGroupPolicies", ListAttachedPolicies, kOld, kGroup, "GroupName PathPrefix?"},

    {"iam:CreateRole", CreateEntity, kNew, kRole,
     "RoleName AssumeRolePolicyDocument Path? Description? MaxSessionDuration? Tags[]?"},
    {"iam:GetRole", GetEntity, kOld, kRole, "RoleName"},
    {"iam:ListRoles", ListEntities, kAny, kRole, "PathPrefix?"},
    {"iam:DeleteRole", DeleteEntity, kOld, kRole, "RoleName"},
    {"iam:UpdateRole", UpdateRole, kOld, kRole, "RoleName Description? MaxSessionDuration?"},
    {"iam:UpdateRoleDescription", UpdateRoleDescription, kOld, kRole, "RoleName Description"},
    {"iam:UpdateAssumeRolePolicy", UpdateRole, kOld, kRole, "RoleName PolicyDocument"},
    {"iam:ListInstanceProfilesForRole", ListInstanceProfilesForRole, kOld, kRole, "RoleName"},
    {"iam:PutRolePolicy", PutInlinePolicy, kOld, kRole, "RoleName PolicyName PolicyDocument"},
    {"iam:GetRolePolicy", GetInlinePolicy, kOld, kRole, "RoleName PolicyName"},
    {"iam:DeleteRolePolicy", DeleteInlinePolicy, kOld, kRole, "RoleName PolicyName"},
    {"iam:ListRolePolicies", ListInlinePolicies, kOld, kRole, "RoleName"},
    {"iam:AttachRolePolicy", AttachPolicy, kOld, kRole, "RoleName PolicyArn"},
    {"iam:DetachRolePolicy", DetachPolicy, kOld, kRole, "RoleName PolicyArn"},
    {"iam:ListAttachedRolePolicies", ListAttachedPolicies, kOld, kRole, "RoleName PathPrefix?"},
    {"iam:TagRole", TagEntity, kOld, kRole, "RoleName Tags[]"},
    {"iam:UntagRole", UntagEntity, kOld, kRole, "RoleName TagKeys[]"},
    {"iam:ListRoleTags", ListEntityTags, kOld, kRole, "RoleName"},

    {"iam:CreatePolicy", CreateEntity, kNew, kPolicy,
     "PolicyName PolicyDocument Path? Description? Tags[]?"},
    {"iam:GetPolicy", GetEntity, kOld, kPolicy, "PolicyArn"},
    {"iam:ListPolicies", ListEntities, kAny, kPolicy, "Scope? OnlyAttached? PathPrefix?"},
    {"iam:DeletePolicy", DeleteEntity, kOld, kPolicy, "PolicyArn"},
    {"iam:CreatePolicyVersion", CreatePolicyVersion, kOld, kPolicy,
     "PolicyArn PolicyDocument SetAsDefault?"},
    {"iam:GetPolicyVersion", GetPolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},
    {"iam:ListPolicyVersions", ListPolicyVersions, kOld, kPolicy, "PolicyArn"},
    {"iam:DeletePolicyVersion", DeletePolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},
    {"iam:SetDefaultPolicyVersion", SetDefaultPolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},
    {"iam:ListEntitiesForPolicy", ListEntitiesForPolicy, kOld, kPolicy,
     "PolicyArn EntityFilter? PathPrefix? PolicyUsageFilter?"},
    {"iam:TagPolicy", TagEntity, kOld, kPolicy, "PolicyArn Tags[]"},
    {"iam:UntagPolicy", UntagEntity, kOld, kPolicy, "PolicyArn TagKeys[]"},
    {"iam:ListPolicyTags", ListEntityTags, kOld, kPolicy, "PolicyArn"},
    {"iam:SimulatePrincipalPolicy", SimulatePrincipalPolicy, Target::kPrincipal, kUser,
     "PolicySourceArn ActionNames[] ResourceArns[]? ContextEntries[]?"},

    {"iam:CreateOpenIDConnectProvider", CreateProvider, kNew, kProvider,
     "Url ClientIDList[]? ThumbprintList[]? Tags[]?"},
    {"iam:GetOpenIDConnectProvider", GetProvider, kOld, kProvider, "OpenIDConnectProviderArn"},
    {"iam:ListOpenIDConnectProviders", ListProviders, kAny, kProvider},
    {"iam:DeleteOpenIDConnectProvider", DeleteEntity, kOld, kProvider, "OpenIDConnectProviderArn"},
    {"iam:AddClientIDToOpenIDConnectProvider", AddAudience, kOld, kProvider,
     "OpenIDConnectProviderArn ClientID"},
    {"iam:RemoveClientIDFromOpenIDConnectProvider", RemoveAudience, kOld, kProvider,
     "OpenIDConnectProviderArn ClientID"},
    {"iam:UpdateOpenIDConnectProviderThumbprint", UpdateThumbprints, kOld, kProvider,
     "OpenIDConnectProviderArn ThumbprintList[]?"},
    {"iam:TagOpenIDConnectProvider", TagEntity, kOld, kProvider, "OpenIDConnectProviderArn Tags[]"},
    {"iam:UntagOpenIDConnectProvider", UntagEntity, kOld, kProvider,
     "OpenIDConnectProviderArn TagKeys[]"},
    {"iam:ListOpenIDConnectProviderTags", ListEntityTags, kOld, kProvider,
     "OpenIDConnectProviderArn"},

    {"iam:CreateAccessKey", CreateAccessKey, kOld, kUser, "UserName?"},
    {"iam:ListAccessKeys", ListAccessKeys, kOld, kUser, "UserName?"},
    {"iam:UpdateAccessKey", UpdateAccessKey, kOld, kUser, "UserName? AccessKeyId Status"},
    {"iam:DeleteAccessKey", DeleteAccessKey, kOld, kUser, "UserName? AccessKeyId"},
    {"iam:GetAccessKeyLastUsed", GetAccessKeyLastUsed, Target::kKeyOwner, kUser, "AccessKeyId"},

    {"iam:CreateVirtualMFADevice", CreateVirtualMfaDevice, kNew, kDevice,
     "VirtualMFADeviceName Path? Tags[]?"},
    {"iam:EnableMFADevice", EnableMfaDevice, kOld, kUser,
     "UserName SerialNumber AuthenticationCode1 AuthenticationCode2"},
    {"iam:DeactivateMFADevice", DeactivateMfaDevice, kOld, kUser, "UserName SerialNumber"},
    {"iam:DeleteVirtualMFADevice", DeleteEntity, kOld, kDevice, "SerialNumber"},
    {"iam:ListMFADevices", ListMfaDevices, kOld, kUser, "UserName?"},
    {"iam:ListVirtualMFADevices", ListVirtualMfaDevices, kAny, kDevice, "AssignmentStatus?"},
    {"iam:TagMFADevice", TagEntity, kOld, kDevice, "SerialNumber Tags[]"},
    {"iam:UntagMFADevice", UntagEntity, kOld, kDevice, "SerialNumber TagKeys[]"},
    {"iam:ListMFADeviceTags", ListEntityTags, kOld, kDevice, "SerialNumber"},

    {"ringleader:ReencryptSecrets", ReencryptSecrets, kAny},
    {"ringleader:StartDataEvents", StartDataEvents, kAny, v1::KIND_AUDITED_TABLE, "TableName"},
    {"ringleader:StopDataEvents", StopDataEvents, kAny, v1::KIND_AUDITED_TABLE, "TableName"},
    {"ringleader:ListDataEventTables", ListDataEventTables, kAny},

    {"sts:AssumeRole", AssumeRole, Target::kSts, kRole,
     "RoleArn RoleSessionName Policy? DurationSeconds? ExternalId? SerialNumber? TokenCode? "
     "Tags[]? TransitiveTagKeys[]?"},
    {"sts:AssumeRoleWithWebIdentity", AssumeRoleWithWebIdentity, Target::kSts, kRole,
     "RoleArn RoleSessionName WebIdentityToken Policy? DurationSeconds?"},
    {"sts:GetSessionToken", GetSessionToken, Target::kSts, kUser,
     "DurationSeconds? SerialNumber? TokenCode?"},
    {"sts:GetCallerIdentity", GetCallerIdentity, Target::kSts},
});

const Action* FindAction(absl::string_view name) {
  const std::string plain = absl::StrReplaceAll(name, {{"-", ""}});
  const auto* found = std::ranges::find_if(kActions, [&](const Action& action) {
    return absl::EqualsIgnoreCase(action.short_name(), plain);
  });
  return found == kActions.end() ? nullptr : found;
}

// Returns the record that the action's first parameter names, or null.
const Record* FindRecord(const Action& action, const std::string& parameter,
                         const ActionCall& call) {
  const access::Records& records = call.records;
  if (action.target == Target::kKeyOwner) {
    const Record* key = records.FindById(v1::KIND_ACCESS_KEY, call.target_name);
    return key == nullptr ? nullptr : records.FindById(kUser, key->user());
  }
  if (action.target == Target::kPrincipal) {
    for (const v1::Kind kind : {kUser, kGroup, kRole}) {
      if (const Record* found = records.FindByArn(kind, call.target_name)) return found;
    }
  }
  if (parameter == "Url") return records.FindByName(kProvider, call.target_name);
  return call.Named(action.kind, parameter).value_or(nullptr);
}

// Sets the call's target if it exists, and returns the resource to authorize on.
absl::StatusOr<policy::Resource> FindTarget(const Action& action, ActionCall& call) {
  if (action.target == Target::kNone) return policy::Resource();
  const std::string parameter(action.parameters.substr(0, action.parameters.find_first_of("? ")));
  if (!call.parameters.contains(parameter)) {
    if (call.caller->is_root() || call.caller->is_role()) {
      return Error(Code::kValidation, "UserName is required unless the caller is a user.");
    }
    call.parameters[parameter] = call.caller->principal()->name();
  }
  call.target_name =
      parameter == "Url" ? std::string(ProviderName(call[parameter])) : call[parameter];
  call.target = FindRecord(action, parameter, call);
  if (call.target != nullptr && action.target != Target::kNew) {
    return access::ResourceOf(call.target->kind(), call.target->path(), call.target->name());
  }
  const std::string& name = call.target_name;
  const size_t begin =
      parameter == "Url" ? 0 : (action.kind == kProvider ? name.find('/') : name.rfind('/')) + 1;
  return access::ResourceOf(action.kind, call["Path"].empty() ? "/" : call["Path"],
                            name.substr(begin));
}

absl::StatusOr<policy::Context> ContextOf(const Action& action, const ActionCall& call) {
  policy::Context context;
  if (!call["PolicyArn"].empty()) context.Add(policy::Key::kPolicyArn, call["PolicyArn"]);
  ASSIGN_OR_RETURN(const access::Tags given, GivenTags(call));
  for (const v1::Tag& tag : given) context.AddRequestTag(tag.key(), tag.value());
  for (const std::string& key : call.List("TagKeys")) context.Add(policy::Key::kTagKeys, key);
  if (call.target == nullptr || action.target == Target::kNew) return context;
  // Tag keys ignore case and policy values do not, so a change also counts under the stored key.
  if (const policy::Values* keys = context.Find(policy::Key::kTagKeys)) {
    for (const std::string& key : std::vector(keys->list)) {
      const v1::Tag* stored = access::FindTag(call.target->tags(), key);
      if (stored != nullptr && stored->key() != key)
        context.Add(policy::Key::kTagKeys, stored->key());
    }
  }
  for (const v1::Tag& tag : call.target->tags())
    context.Add({policy::Key::kResourceTag, tag.key()}, tag.value());
  return context;
}

// Returns the action that tags a record of the kind.
absl::string_view TagActionOf(v1::Kind kind) {
  return std::ranges::find_if(kActions,
                              [kind](const Action& action) {
                                return action.handler == TagEntity && action.kind == kind;
                              })
      ->name;
}

absl::Status AuthorizeAction(const Action& action, ActionCall& call, policy::Resource& resource) {
  ASSIGN_OR_RETURN(resource, FindTarget(action, call));
  const access::Caller& caller = *call.caller;
  if (caller.is_temporary() && !caller.is_role() && caller.identity().mfa_s() == 0) {
    return call.authorizer.Deny(call.caller, action.name, resource,
                                "because a session token needs MFA to call IAM");
  }
  ASSIGN_OR_RETURN(const policy::Context context, ContextOf(action, call));
  RETURN_IF_ERROR(call.authorizer.Authorize(call.caller, action.name, resource, context));
  if (action.target == Target::kNew && context.Find(policy::Key::kTagKeys) != nullptr) {
    RETURN_IF_ERROR(
        call.authorizer.Authorize(call.caller, TagActionOf(action.kind), resource, context));
  }
  if (action.target == Target::kNew && call.target != nullptr) {
    return Error(Code::kEntityExists, "The ", KindName(action.kind), " ", call.target->name(),
                 " already exists.");
  }
  if (action.target == Target::kNew || action.target == Target::kNone) return absl::OkStatus();
  if (call.target == nullptr) {
    return NoSuch(action.target == Target::kKeyOwner ? v1::KIND_ACCESS_KEY : action.kind,
                  call.target_name);
  }
  if (access::IsBuiltIn(*call.target) && !access::IsReadOnlyAction(action.name)) {
    return Error(Code::kValidation, "The built-in policy ", call.target->name(), " cannot change.");
  }
  return absl::OkStatus();
}

// The marker is the position in the result's lists, taken as one.
absl::Status CutPage(ActionCall& call) {
  ASSIGN_OR_RETURN(const int64_t limit, call.Number("MaxItems", 1, 1000, 1000));
  ASSIGN_OR_RETURN(const int64_t marker, call.Number("Marker", 0, INT32_MAX, 0));
  auto to_skip = static_cast<int>(marker);
  auto room = static_cast<int>(limit);
  int excess = 0;
  for (Element& child : *call.result.mutable_children()) {
    if (child.type() != Element::TYPE_LIST) continue;
    auto& list = *child.mutable_children();
    const int skipped = std::min(to_skip, list.size());
    const int kept = std::min(room, list.size() - skipped);
    excess += list.size() - skipped - kept;
    list.DeleteSubrange(skipped + kept, list.size() - skipped - kept);
    list.DeleteSubrange(0, skipped);
    to_skip -= skipped;
    room -= kept;
  }
  AddLiteral(call.result, "IsTruncated", excess > 0 ? "true" : "false");
  if (excess > 0) AddText(call.result, "Marker", absl::StrCat(marker + limit));
  return absl::OkStatus();
}

absl::Status RunAction(const Action& action, const v1::CallRequest& request, ActionCall& call,
                       access::AuditEvent& event) {
  ASSIGN_OR_RETURN(
      call.parameters,
      ReadParameters(
          request, absl::StrCat(action.parameters, action.is_paged() ? " MaxItems? Marker?" : "")));
  event.parameters = AuditedParameters(call.parameters);
  if (call.caller->is_anonymous() && action.handler != AssumeRoleWithWebIdentity) {
    return Error(Code::kMissingCredentials, "Request is missing Authentication Token");
  }
  if (action.target != Target::kSts) RETURN_IF_ERROR(AuthorizeAction(action, call, event.resource));
  if (!event.is_read_only) RETURN_IF_ERROR(call.authorizer.trail().CheckMayChange(*call.caller));
  RETURN_IF_ERROR(action.handler(call));
  return action.is_paged() ? CutPage(call) : absl::OkStatus();
}

}  // namespace

absl::string_view SigningService(absl::string_view action) {
  const Action* found = FindAction(action);
  return found != nullptr && found->target == Target::kSts ? "sts" : "iam";
}

bool TakesWebToken(absl::string_view action) {
  const Action* found = FindAction(action);
  return found != nullptr && found->handler == AssumeRoleWithWebIdentity;
}

bool ReadsKeyUses(absl::string_view action) {
  const Action* found = FindAction(action);
  return found != nullptr && found->handler == GetAccessKeyLastUsed;
}

Plan PlanAction(access::Authorizer& authorizer, const access::CallerPtr& caller,
                const Secrets& secrets, const v1::CallRequest& request,
                const oidc::WebToken* verified) {
  Plan plan;
  plan.event.caller = caller;
  const Action* action = FindAction(request.action());
  absl::Status status;
  if (action == nullptr) {
    plan.event.action = absl::StrCat("iam:", request.action());
    plan.event.is_read_only = true;
    status = Error(Code::kInvalidAction, "Ringleader does not support the action '",
                   request.action(), "'. docs/access-control.md lists the actions.");
  } else {
    plan.event.action = std::string(action->name);
    plan.event.is_read_only =
        access::IsReadOnlyAction(action->name) && action->handler != GetSessionToken;
    const access::Records& records = *caller->snapshot()->records;
    ActionCall call{authorizer, caller, records, secrets, authorizer.NowSeconds(), action->kind};
    call.web_token = verified;
    status = RunAction(*action, request, call, plan.event);
    plan.event.caller = call.caller;
    plan.change = std::move(call.change);
    plan.change.set_expected_version(records.version());
    plan.locks_device = call.locked_device;
    *plan.response.mutable_result() = std::move(call.result);
    plan.event.response = std::move(call.audited_result);
  }
  plan.event.SetError(status);
  if (!status.ok()) plan.response = ErrorResponse(status);
  return plan;
}

}  // namespace ringleader::iam
