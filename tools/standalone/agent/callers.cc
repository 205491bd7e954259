#include "standalone/agent/callers.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "access/verdict_class.h"
#include "client/connection/credentialed_network.h"
#include "common/crypto/digest.h"
#include "common/net/credential_keys.h"
#include "common/net/grpc_network.h"

namespace ringleader::agent {
namespace {

constexpr size_t kKnownCallersMax = 512;
constexpr Duration kDescribeTimeout = std::chrono::seconds(2);
// Each refusal leaves an event in the audit trail.
constexpr Duration kRefusalLife = std::chrono::seconds(5);

std::string LinesOf(const Credentials& keys) {
  return absl::StrCat(keys.access_key_id, "\n", keys.secret_access_key, "\n", keys.session_token);
}

absl::StatusOr<Caller> CallerOf(const Credentials& credentials, const std::string& answer,
                                Duration asked_boot) {
  access::v1::CallResponse response;
  const auto described =
      response.ParseFromString(answer) ? access::VerdictClass::Parse(response) : std::nullopt;
  if (!described.has_value())
    return absl::UnavailableError("the coordinator has not described the credentials; upgrade it");
  Caller caller{credentials, described->id, described->are_reads_alike};
  // The coordinator's clock has whole seconds.
  if (described->seconds_left.has_value())
    caller.expires_boot = asked_boot + std::chrono::seconds(*described->seconds_left - 1);
  return caller;
}

}  // namespace

Callers::Callers(const ClusterSettings& settings, Executor& executor)
    : coordinators_(settings.client.coordinators),
      network_(NewGrpcNetwork({.policy = {.tls = settings.identity}})),
      calls_(*network_, executor) {}

void Callers::Find(const Credentials& credentials, Found found) {
  const std::string key = LinesOf(credentials);
  const auto known = known_.find(key);
  if (known != known_.end() && SystemClock().Now().boot < known->second.until_boot)
    return found(absl::StatusOr<Caller>(known->second.caller));  // `found` may call Forget
  if (credentials.access_key_id.empty() || !client::CheckCredentials(credentials).ok())
    return found(absl::UnauthenticatedError("the credentials are malformed"));
  std::vector<Found>& waiting = waiting_[key];
  waiting.push_back(std::move(found));
  if (waiting.size() > 1) return;
  Describe(credentials, [this, key](const absl::StatusOr<Caller>& caller) {
    if (known_.size() >= kKnownCallersMax) known_.clear();
    if (caller.ok() || IsRefusal(caller.status())) {
      known_[key] = {caller,
                     caller.ok() ? Duration::max() : SystemClock().Now().boot + kRefusalLife};
    }
    const auto answered = waiting_.extract(key);
    for (const Found& each : answered.mapped()) each(caller);
  });
}

void Callers::Forget(const std::string& class_id) {
  std::erase_if(known_, [&class_id](const auto& each) {
    return each.second.caller.ok() && each.second.caller->class_id == class_id;
  });
}

void Callers::Ask(const Credentials& credentials, size_t attempts, Found found) {
  access::v1::CallRequest request;
  request.set_action(std::string(access::kDescribeVerdictClass));
  CallOptions options{.timeout = kDescribeTimeout, .server_role = PeerRole::kCoordinator};
  options.metadata.emplace_back(kKeyIdMetadata, credentials.access_key_id);
  options.metadata.emplace_back(kSecretMetadata, credentials.secret_access_key);
  options.metadata.emplace_back(kSessionTokenMetadata, credentials.session_token);
  const std::string& address = coordinators_[coordinator_ % coordinators_.size()];
  auto take = [this, credentials, attempts, address, used = coordinator_,
               asked = SystemClock().Now().boot,
               done = std::move(found)](const absl::StatusOr<std::string>& answer) {
    if (answer.ok()) return done(CallerOf(credentials, *answer, asked));
    if (IsRefusal(answer.status())) return done(answer.status());
    if (used == coordinator_) ++coordinator_;
    if (attempts > 1) return Ask(credentials, attempts - 1, done);
    done(absl::UnavailableError(absl::StrCat(
        "no coordinator has verified the credentials (in a secured cluster, `coordinators` cannot "
        "name a gateway): ",
        client::CoordinatorTrouble(address, answer.status()))));
  };
  calls_.Call(address, "/ringleader.access.v1.Access/Call", request.SerializeAsString(), options,
              std::move(take));
}

}  // namespace ringleader::agent
