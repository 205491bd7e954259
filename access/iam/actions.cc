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
  kNone,  // the resource is "*"
  kSts,   // the handler authorizes
};

struct Action {
  absl::string_view name;
  absl::Status (*handler)(ActionCall&);
  Target target;
  v1::Kind kind = v1::KIND_USER;
  absl::string_view parameters = {};

  absl::string_view short_name() const { return name.substr(name.find(':') + 1); }
  bool is_paged() const { return absl::StartsWith(name, "iam:List") || name == "iam:GetGroup"; }
};

constexpr Target kOld = Target::kExisting;
constexpr Target kNew = Target::kNew;
constexpr Target kAny = Target::kNone;
constexpr v1::Kind kUser = v1::KIND_USER;
constexpr v1::Kind kGroup = v1::KIND_GROUP;
constexpr v1::Kind kRole = v1::KIND_ROLE;
constexpr v1::Kind kPolicy = v1::KIND_POLICY;
constexpr v1::Kind kDevice = v1::KIND_MFA_DEVICE;

constexpr auto kActions = std::to_array<Action>({
    {"iam:CreateUser", CreateEntity, kNew, kUser, "UserName Path?"},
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
     "RoleName AssumeRolePolicyDocument Path? Description? MaxSessionDuration?"},
    {"iam:GetRole", GetEntity, kOld, kRole, "RoleName"},
    {"iam:ListRoles", ListEntities, kAny, kRole, "PathPrefix?"},
    {"iam:DeleteRole", DeleteEntity, kOld, kRole, "RoleName"},
    {"iam:UpdateRole", UpdateRole, kOld, kRole, "RoleName Description? MaxSessionDuration?"},
    {"iam:UpdateAssumeRolePolicy", UpdateRole, kOld, kRole, "RoleName PolicyDocument"},
    {"iam:ListInstanceProfilesForRole", ListInstanceProfilesForRole, kOld, kRole, "RoleName"},
    {"iam:PutRolePolicy", PutInlinePolicy, kOld, kRole, "RoleName PolicyName PolicyDocument"},
    {"iam:GetRolePolicy", GetInlinePolicy, kOld, kRole, "RoleName PolicyName"},
    {"iam:DeleteRolePolicy", DeleteInlinePolicy, kOld, kRole, "RoleName PolicyName"},
    {"iam:ListRolePolicies", ListInlinePolicies, kOld, kRole, "RoleName"},
    {"iam:AttachRolePolicy", AttachPolicy, kOld, kRole, "RoleName PolicyArn"},
    {"iam:DetachRolePolicy", DetachPolicy, kOld, kRole, "RoleName PolicyArn"},
    {"iam:ListAttachedRolePolicies", ListAttachedPolicies, kOld, kRole, "RoleName PathPrefix?"},

    {"iam:CreatePolicy", CreateEntity, kNew, kPolicy,
     "PolicyName PolicyDocument Path? Description?"},
    {"iam:GetPolicy", GetEntity, kOld, kPolicy, "PolicyArn"},
    {"iam:ListPolicies", ListEntities, kAny, kPolicy, "Scope? OnlyAttached? PathPrefix?"},
    {"iam:DeletePolicy", DeleteEntity, kOld, kPolicy, "PolicyArn"},
    {"iam:CreatePolicyVersion", CreatePolicyVersion, kOld, kPolicy,
     "PolicyArn PolicyDocument SetAsDefault?"},
    {"iam:GetPolicyVersion", GetPolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},
    {"iam:ListPolicyVersions", ListPolicyVersions, kOld, kPolicy, "PolicyArn"},
    {"iam:DeletePolicyVersion", DeletePolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},
    {"iam:SetDefaultPolicyVersion", SetDefaultPolicyVersion, kOld, kPolicy, "PolicyArn VersionId"},

    {"iam:CreateAccessKey", CreateAccessKey, kOld, kUser, "UserName?"},
    {"iam:ListAccessKeys", ListAccessKeys, kOld, kUser, "UserName?"},
    {"iam:UpdateAccessKey", UpdateAccessKey, kOld, kUser, "UserName? AccessKeyId Status"},
    {"iam:DeleteAccessKey", DeleteAccessKey, kOld, kUser, "UserName? AccessKeyId"},

    {"iam:CreateVirtualMFADevice", CreateVirtualMfaDevice, kNew, kDevice,
     "VirtualMFADeviceName Path?"},
    {"iam:EnableMFADevice", EnableMfaDevice, kOld, kUser,
     "UserName SerialNumber AuthenticationCode1 AuthenticationCode2"},
    {"iam:DeactivateMFADevice", DeactivateMfaDevice, kOld, kUser, "UserName SerialNumber"},
    {"iam:DeleteVirtualMFADevice", DeleteEntity, kOld, kDevice, "SerialNumber"},
    {"iam:ListMFADevices", ListMfaDevices, kOld, kUser, "UserName?"},
    {"iam:ListVirtualMFADevices", ListVirtualMfaDevices, kAny, kDevice, "AssignmentStatus?"},

    {"ringleader:ReencryptSecrets", ReencryptSecrets, kAny},
    {"ringleader:StartDataEvents", StartDataEvents, kAny, v1::KIND_AUDITED_TABLE, "TableName"},
    {"ringleader:StopDataEvents", StopDataEvents, kAny, v1::KIND_AUDITED_TABLE, "TableName"},
    {"ringleader:ListDataEventTables", ListDataEventTables, kAny},

    {"sts:AssumeRole", AssumeRole, Target::kSts, kRole,
     "RoleArn RoleSessionName Policy? DurationSeconds? ExternalId? SerialNumber? TokenCode?"},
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
  call.target_name = call[parameter];
  call.target = call.Named(action.kind, parameter).value_or(nullptr);
  if (call.target != nullptr && action.target == Target::kExisting) {
    return access::ResourceOf(action.kind, call.target->path(), call.target->name());
  }
  const std::string& name = call.target_name;
  return access::ResourceOf(action.kind, call["Path"].empty() ? "/" : call["Path"],
                            name.substr(name.rfind('/') + 1));
}

absl::Status AuthorizeAction(const Action& action, ActionCall& call, policy::Resource& resource) {
  ASSIGN_OR_RETURN(resource, FindTarget(action, call));
  const access::Caller& caller = *call.caller;
  if (caller.is_temporary() && !caller.is_role() && caller.identity().mfa_s() == 0) {
    return call.authorizer.Deny(call.caller, action.name, resource,
                                "because a session token needs MFA to call IAM");
  }
  policy::Context context;
  if (!call["PolicyArn"].empty()) context.Add(policy::Key::kPolicyArn, call["PolicyArn"]);
  RETURN_IF_ERROR(call.authorizer.Authorize(call.caller, action.name, resource, context));
  if (action.target == Target::kNew && call.target != nullptr) {
    return Error(Code::kEntityExists, "The ", KindName(action.kind), " ", call.target->name(),
                 " already exists.");
  }
  if (action.target != Target::kExisting) return absl::OkStatus();
  if (call.target == nullptr) return NoSuch(action.kind, call.target_name);
  if (access::IsBuiltIn(*call.target) && !access::IsReadOnlyAction(action.name)) {
    return Error(Code::kValidation, "The built-in policy ", call.target->name(), " cannot change.");
  }
  return absl::OkStatus();
}

// The marker is the position in the list.
absl::Status CutPage(ActionCall& call) {
  ASSIGN_OR_RETURN(const int64_t limit, call.Number("MaxItems", 1, 1000, 1000));
  auto& list = *call.result.mutable_children()->rbegin()->mutable_children();
  ASSIGN_OR_RETURN(const int64_t marker, call.Number("Marker", 0, INT32_MAX, 0));
  list.DeleteSubrange(0, std::min(static_cast<int>(marker), list.size()));
  const int excess = std::max(list.size() - static_cast<int>(limit), 0);
  list.DeleteSubrange(list.size() - excess, excess);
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

Plan PlanAction(access::Authorizer& authorizer, const access::CallerPtr& caller,
                const Secrets& secrets, const v1::CallRequest& request) {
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
    status = RunAction(*action, request, call, plan.event);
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
