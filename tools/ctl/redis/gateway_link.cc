#include "ctl/redis/gateway_link.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"

namespace ringleader::ctl {
namespace {

// Returns 0 if the default address is used and has no coordinator, as on a machine that runs only a
// gateway.
absl::StatusOr<uint64_t> ClusterOfCoordinators(const Context& context) {
  if (!context.names_cluster) {
    const auto answers = context.Connect()->CallEach(context.coordinators,
                                                     "/ringleader.coordinator.v1.Cluster/Status",
                                                     std::chrono::milliseconds(context.timeout_ms));
    if (!answers.front().ok()) return 0;
  }
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  uint64_t cluster = 0;
  connection->RunAndWait(
      [&cluster](client::RequestSender& router) { cluster = router.map().formation(); });
  return cluster;
}

}  // namespace

absl::StatusOr<RedisLink> OpenRedisGateway(const Context& context, const std::string& url) {
  const bool is_secured = !context.certificates.empty();
  const std::string local = is_secured ? "rediss://127.0.0.1" : "redis://127.0.0.1";
  ASSIGN_OR_RETURN(RedisEndpoint endpoint, ParseRedisUrl(url.empty() ? local : url));
  if (is_secured) endpoint.authority_file = context.certificates + "/ca.pem";
  if (endpoint.has_tls && endpoint.password.empty() && context.credentials != nullptr) {
    const Credentials keys = context.credentials();
    endpoint.user = keys.access_key_id;
    endpoint.password = absl::StrCat(keys.secret_access_key, keys.session_token.empty() ? "" : ":",
                                     keys.session_token);
  }
  ASSIGN_OR_RETURN(RedisLink link, RedisLink::Open(endpoint));
  // During a migration, the default port may well be that of the old Redis.
  ASSIGN_OR_RETURN(const RedisReply info, link.Call({"INFO", "server"}));
  if (!absl::StrContains(info.text, "server_name:ringleader")) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(endpoint.address,
                                  " is not a Redis port of Ringleader; name one with --gateway"));
  }
  if (!context.names_cluster && !url.empty()) return link;
  ASSIGN_OR_RETURN(const uint64_t cluster, ClusterOfCoordinators(context));
  const std::string served = InfoValue(info.text, "ringleader_cluster_id");
  if (cluster == 0 || served == absl::StrCat(cluster)) return link;
  const std::string coordinators = absl::StrJoin(context.coordinators, ",");
  if (served.empty() || served == "0") {
    return MakeError(
        ErrorKind::kConflict,
        absl::StrCat("the Redis port ", endpoint.address, " does not show whether it belongs to ",
                     coordinators,
                     ", because it is starting or older than release 0.12. Try again, ",
                     "or name it with --gateway, without --coordinators and RING_COORDINATORS"));
  }
  return MakeError(
      ErrorKind::kConflict,
      absl::StrCat("the Redis port ", endpoint.address, " belongs to another cluster than ",
                   coordinators, "; name a Redis port of that one with --gateway"));
}

}  // namespace ringleader::ctl
