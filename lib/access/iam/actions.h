// Plans the IAM and STS actions (docs/access-control.md). An action is authorized and planned under
// the caller's version of the records, and its change is valid only for that version.
#ifndef RINGLEADER_ACCESS_IAM_ACTIONS_H_
#define RINGLEADER_ACCESS_IAM_ACTIONS_H_

#include <string>

#include "access/authorizer.h"
#include "access/iam/secrets.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::oidc {
struct WebToken;
}  // namespace ringleader::oidc

namespace ringleader::iam {

struct Plan {
  // If it is not empty, it must be committed before the response is sent, even an error.
  access::v1::Change change;
  access::v1::CallResponse response;
  access::AuditEvent event;
  bool locks_device = false;

  bool changes_records() const { return !change.put().empty() || !change.remove().empty(); }
};

// Returns "sts" for the STS actions, and otherwise "iam".
absl::string_view SigningService(absl::string_view action);

// Returns whether a web identity token replaces the signature of the action.
bool TakesWebToken(absl::string_view action);
// Returns whether the action reports the uses of keys, so that unsaved ones should go with it.
bool ReadsKeyUses(absl::string_view action);

// Returns the identity that a token claims, or InvalidIdentityToken unless a provider has its
// issuer and its audience. It does not verify the token.
absl::StatusOr<access::v1::Identity> IdentityOfToken(const access::Records& records,
                                                     const oidc::WebToken& token);

// The action's name may differ in case and contain dashes, as in "create-user". If it takes a web
// identity token, the caller is anonymous and `verified` is that token.
Plan PlanAction(access::Authorizer& authorizer, const access::CallerPtr& caller,
                const Secrets& secrets, const access::v1::CallRequest& request,
                const oidc::WebToken* verified = nullptr);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_ACTIONS_H_
