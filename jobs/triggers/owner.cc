#include "jobs/triggers/owner.h"

#include "absl/strings/str_cat.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "jobs/triggers/event.h"
#include "jobs/triggers/target_kinds.h"

namespace ringleader::triggers {
namespace {

constexpr absl::string_view kTriggerPrincipal = "lambda.amazonaws.com";

policy::Resource RoleResource(const access::v1::Record& role) {
  return access::ResourceOf(role.kind(), role.path(), role.name());
}

absl::Status CheckTrustsTriggers(const access::Caller& role, int64_t now_s) {
  const access::v1::Record& record = *role.principal();
  ASSIGN_OR_RETURN(const policy::Policy trust,
                   policy::Policy::Parse(record.trust_policy(), policy::PolicyType::kTrust));
  policy::Context context;
  role.AddKeys(trust.used_keys(), now_s, context);
  if (trust.Evaluate({.action = "sts:AssumeRole",
                      .resource = RoleResource(record),
                      .context = context,
                      .service = kTriggerPrincipal}) == policy::Effect::kAllow) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(absl::StrCat("the trust policy of the role ", record.name(),
                                                  " must allow sts:AssumeRole to the service ",
                                                  kTriggerPrincipal));
}

// Replaces the caller, who is the owner so far, by the role.
absl::Status PassRole(access::Authorizer& authorizer, v1::StoredTrigger& trigger) {
  v1::TriggerOwner& owner = *trigger.mutable_owner();
  ASSIGN_OR_RETURN(const access::CallerPtr caller,
                   authorizer.Admit(owner.identity(), owner.origin()));
  const access::v1::Record* role = caller->principal();
  if (const std::string& name = trigger.definition().role(); !name.empty()) {
    const access::Records& records = *caller->snapshot()->records;
    role = name.starts_with("arn:") ? records.FindByArn(access::v1::KIND_ROLE, name)
                                    : records.FindByName(access::v1::KIND_ROLE, name);
    if (role == nullptr) return absl::NotFoundError("there is no role " + name);
    owner.clear_identity();
    owner.mutable_identity()->set_role_id(role->id());
    owner.mutable_identity()->set_session_name(trigger.definition().name());
  }
  owner.set_is_role(true);
  policy::Context context;
  for (const access::v1::Tag& tag : role->tags())
    context.Add({policy::Key::kResourceTag, tag.key()}, tag.value());
  return authorizer.Authorize(caller, "iam:PassRole", RoleResource(*role), std::move(context));
}

absl::StatusOr<access::CallerPtr> AdmitOwner(access::Authorizer& authorizer,
                                             const v1::StoredTrigger& trigger) {
  const v1::TriggerOwner& owner = trigger.owner();
  if (!owner.is_role()) {
    if (owner.identity().temporary_key_id().empty())
      return authorizer.Admit(owner.identity(), owner.origin());
    return absl::PermissionDeniedError(
        "a trigger outlives temporary credentials; use a role or a permanent access key");
  }
  RETURN_IF_ERROR(authorizer.CheckFresh());
  ASSIGN_OR_RETURN(access::CallerPtr role,
                   access::Caller::OfRole(owner.identity(), owner.origin(), authorizer.snapshot()));
  if (!trigger.definition().role().empty())
    RETURN_IF_ERROR(CheckTrustsTriggers(*role, authorizer.NowSeconds()));
  return role;
}

}  // namespace

absl::Status TakeOwnership(access::Authorizer* authorizer, const v1::TriggerRequest& request,
                           v1::StoredTrigger& trigger) {
  trigger.clear_owner();
  if (authorizer != nullptr && request.has_caller()) *trigger.mutable_owner() = request.caller();
  if (trigger.has_owner()) trigger.mutable_owner()->clear_is_role();
  if (!trigger.definition().role().empty() || !trigger.owner().identity().role_id().empty()) {
    if (!trigger.has_owner())
      return absl::InvalidArgumentError("a trigger can have a role only in a secured cluster");
    RETURN_IF_ERROR(PassRole(*authorizer, trigger));
  }
  return AuthorizeOwner(authorizer, trigger);
}

absl::Status AuthorizeOwner(access::Authorizer* authorizer, const v1::StoredTrigger& trigger) {
  if (authorizer == nullptr || !trigger.has_owner() || trigger.owner().identity().root())
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const access::CallerPtr caller, AdmitOwner(*authorizer, trigger));
  const v1::TriggerDefinition& definition = trigger.definition();
  access::Copy copy{.action = "lambda:CreateEventSourceMapping",
                    .reads = access::StreamSource(CatalogStream(trigger.stream())),
                    .writes = {RightsOnTarget(definition)}};
  if (!definition.dead_letter_table().empty())
    copy.writes.push_back(access::TableTarget(definition.dead_letter_table(), "dynamodb:PutItem"));
  return access::AuthorizeCopy(*authorizer, caller, copy);
}

void HideErrors(access::Authorizer* authorizer, const v1::TriggerRequest& request,
                v1::TriggerResponse& response) {
  if (authorizer == nullptr || !request.has_caller()) return;
  const absl::StatusOr<access::CallerPtr> caller = access::Caller::Resolve(
      request.caller().identity(), request.caller().origin(), authorizer->snapshot());
  for (v1::TriggerInfo& info : *response.mutable_triggers()) {
    if (info.progress().last_error().empty() ||
        (caller.ok() &&
         access::MayCopy(**caller, access::StreamSource(CatalogStream(info.stream())),
                         authorizer->NowSeconds()))) {
      continue;
    }
    info.mutable_progress()->set_last_error("hidden, because you may not read the stream");
  }
}

}  // namespace ringleader::triggers
