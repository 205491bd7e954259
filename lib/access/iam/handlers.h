// The handlers of the IAM and STS actions. actions.cc calls one only after it has checked the
// parameters, authorized the caller and found the target. A handler that serves users, groups and
// roles alike goes by the target's kind.
#ifndef RINGLEADER_ACCESS_IAM_HANDLERS_H_
#define RINGLEADER_ACCESS_IAM_HANDLERS_H_

#include "access/iam/action_call.h"

namespace ringleader::iam {

// entities.cc
void Describe(const ActionCall& call, const Record& record, Element& description);
absl::Status CreateEntity(ActionCall& call);
absl::Status GetEntity(ActionCall& call);
absl::Status ListEntities(ActionCall& call);
absl::Status DeleteEntity(ActionCall& call);
absl::Status UpdateRole(ActionCall& call);
absl::Status UpdateRoleDescription(ActionCall& call);
absl::Status AddUserToGroup(ActionCall& call);
absl::Status RemoveUserFromGroup(ActionCall& call);
absl::Status ListGroupsForUser(ActionCall& call);
absl::Status StartDataEvents(ActionCall& call);
absl::Status StopDataEvents(ActionCall& call);
absl::Status ListDataEventTables(ActionCall& call);

// policies.cc
absl::StatusOr<policy::Policy> ParsePolicy(const std::string& text, policy::PolicyType type);
// Adds the parameter PolicyDocument to a managed policy as its next version.
absl::Status AddVersion(const ActionCall& call, bool is_default, Record& managed);
absl::Status PutInlinePolicy(ActionCall& call);
absl::Status GetInlinePolicy(ActionCall& call);
absl::Status DeleteInlinePolicy(ActionCall& call);
absl::Status ListInlinePolicies(ActionCall& call);
absl::Status AttachPolicy(ActionCall& call);
absl::Status DetachPolicy(ActionCall& call);
absl::Status ListAttachedPolicies(ActionCall& call);
absl::Status ListEntitiesForPolicy(ActionCall& call);
absl::Status CreatePolicyVersion(ActionCall& call);
absl::Status GetPolicyVersion(ActionCall& call);
absl::Status ListPolicyVersions(ActionCall& call);
absl::Status DeletePolicyVersion(ActionCall& call);
absl::Status SetDefaultPolicyVersion(ActionCall& call);

// access_keys.cc
absl::Status CreateAccessKey(ActionCall& call);
absl::Status ListAccessKeys(ActionCall& call);
absl::Status UpdateAccessKey(ActionCall& call);
absl::Status DeleteAccessKey(ActionCall& call);
absl::Status GetAccessKeyLastUsed(ActionCall& call);
absl::Status ReencryptSecrets(ActionCall& call);

// absent_features.cc
absl::Status ListInstanceProfilesForRole(ActionCall& call);
absl::Status ListSshPublicKeys(ActionCall& call);
absl::Status ListSigningCertificates(ActionCall& call);
absl::Status ListServiceCredentials(ActionCall& call);
absl::Status FindLoginProfile(ActionCall& call);

// tags.cc
// Returns a ValidationError unless the tags are well-formed and few enough, with distinct keys.
absl::Status CheckTags(const access::Tags& tags);
// Returns the parameter Tags, checked.
absl::StatusOr<access::Tags> GivenTags(const ActionCall& call);
// Adds the parameter Tags to a record, or replaces the values of those that it has.
absl::Status ApplyTags(const ActionCall& call, Record& record);
void DescribeTags(const Record& record, Element& description);
absl::Status TagEntity(ActionCall& call);
absl::Status UntagEntity(ActionCall& call);
absl::Status ListEntityTags(ActionCall& call);

// providers.cc
// Returns the name of the provider with that URL.
absl::string_view ProviderName(absl::string_view url);
absl::Status CreateProvider(ActionCall& call);
absl::Status GetProvider(ActionCall& call);
absl::Status ListProviders(ActionCall& call);
absl::Status AddAudience(ActionCall& call);
absl::Status RemoveAudience(ActionCall& call);
absl::Status UpdateThumbprints(ActionCall& call);

// simulation.cc
absl::Status SimulatePrincipalPolicy(ActionCall& call);

// mfa.cc
// Checks the parameters SerialNumber and TokenCode, and records the use or the failure.
absl::Status UseMfaCode(ActionCall& call);
absl::Status CreateVirtualMfaDevice(ActionCall& call);
absl::Status EnableMfaDevice(ActionCall& call);
absl::Status DeactivateMfaDevice(ActionCall& call);
absl::Status ListMfaDevices(ActionCall& call);
absl::Status ListVirtualMfaDevices(ActionCall& call);

// sessions.cc. These authorize their callers themselves.
absl::Status AssumeRole(ActionCall& call);
absl::Status AssumeRoleWithWebIdentity(ActionCall& call);
absl::Status GetSessionToken(ActionCall& call);
absl::Status GetCallerIdentity(ActionCall& call);

template <typename Strings>
bool Lists(const Strings& strings, const std::string& wanted) {
  return std::find(strings.begin(), strings.end(), wanted) != strings.end();
}

template <typename Strings>
void Remove(Strings& strings, const std::string& unwanted) {
  strings.erase(std::remove(strings.begin(), strings.end(), unwanted), strings.end());
}

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_HANDLERS_H_
