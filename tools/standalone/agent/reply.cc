#include "standalone/agent/reply.h"

#include "client/cache/uncached.h"

namespace ringleader::agent {

absl::string_view AdviceFor(absl::string_view reason) {
  if (reason == "not_allowed") {
    return "the credentials may not lease these items; allow ringleader:Lease and, for a batch or "
           "a "
           "projection, dynamodb:GetItem, without conditions on the time";
  }
  if (reason == "leases_off")
    return "the nodes grant no leases; start them without --client-leases off and --read-mode "
           "quorum";
  if (reason == "too_large")
    return "the results are too large to cache; read fewer items in a call, or raise the memory";
  if (reason == "old_server")
    return "the servers are too old to lease these reads; finish the cluster's upgrade";
  if (reason == "too_many_identities") {
    return "the agent has no room for more credentials with different rights; cache only the "
           "clients of a few roles";
  }
  if (reason == "credentials_refused") {
    return "the coordinators refuse the credentials, or they are about to expire; renew them, and "
           "check that `coordinators` names the endpoint's cluster";
  }
  if (reason == "no_coordinator")
    return "no coordinator confirms the credentials' rights; check the option `coordinators`";
  if (reason == "probation") return client::kProbationAdvice;
  if (reason == "blocked") return client::kBlockedAdvice;
  return "";
}

}  // namespace ringleader::agent
