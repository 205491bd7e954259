// The actions that ask for credentials and profiles which no cluster has. Terraform calls them
// before it deletes a user or a role.
#include "access/iam/handlers.h"

namespace ringleader::iam {
namespace {

absl::Status ListNone(ActionCall& call, absl::string_view list) {
  AddList(call.result, list);
  return absl::OkStatus();
}

}  // namespace

absl::Status ListInstanceProfilesForRole(ActionCall& call) {
  return ListNone(call, "InstanceProfiles");
}

absl::Status ListSshPublicKeys(ActionCall& call) { return ListNone(call, "SSHPublicKeys"); }

absl::Status ListSigningCertificates(ActionCall& call) { return ListNone(call, "Certificates"); }

absl::Status ListServiceCredentials(ActionCall& call) {
  return ListNone(call, "ServiceSpecificCredentials");
}

absl::Status FindLoginProfile(ActionCall& call) {
  return Error(Code::kNoSuchEntity, "The user ", call.target->name(),
               " has no login profile, because Ringleader has no passwords.");
}

}  // namespace ringleader::iam
