#include "jobs/regions/peer_client.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/calls/admin.h"
#include "common/net/credential_keys.h"

namespace ringleader::regions {
namespace {

absl::Status StatusOfOutcome(const v1::Outcome& outcome) {
  switch (outcome.error()) {
    case v1::ERROR_NONE:
      return absl::OkStatus();
    case v1::ERROR_INVALID:
      return absl::InvalidArgumentError(outcome.message());
    case v1::ERROR_NOT_FOUND:
      return absl::NotFoundError(outcome.message());
    default:
      return absl::UnavailableError(outcome.message());
  }
}

CallOptions PeerCallOptions(const v1::RegionPeer& peer, absl::string_view method,
                            Duration timeout) {
  CallOptions options{.timeout = timeout, .connection = std::string(method)};
  options.metadata.emplace_back(client::kCallTimeoutKey,
                                absl::StrCat(options.timeout / std::chrono::milliseconds(1)));
  if (!peer.identity_pem().empty()) {
    options.server_role = PeerRole::kCoordinator;
    options.metadata.emplace_back(kKeyIdMetadata, peer.access_key_id());
    options.metadata.emplace_back(kSecretMetadata, peer.secret_access_key());
  }
  return options;
}

}  // namespace

struct PeerClient::Connection {
  Connection(StoredPeer to, std::unique_ptr<Network> dialed, Executor& executor)
      : stored(std::move(to)), network(std::move(dialed)), calls(*network, executor) {}

  const StoredPeer stored;
  const std::unique_ptr<Network> network;
  UnaryClient calls;
  int address = 0;
};

RegionResult PeerClient::Call(jobs::Runtime& runtime, const StoredPeer& stored,
                              absl::string_view method, const v1::RegionRequest& request,
                              Duration timeout) {
  if (stored.peer.addresses().empty())
    co_return absl::InvalidArgumentError("the region has no address");
  std::shared_ptr<Connection> connection = connections_[stored.peer.name()];
  if (connection == nullptr || connection->stored.revision != stored.revision) {
    CO_ASSIGN_OR_RETURN(std::unique_ptr<Network> network, dial_(stored.peer));
    connection = std::make_shared<Connection>(stored, std::move(network), runtime.executor());
    connections_[stored.peer.name()] = connection;
  }
  const v1::RegionPeer& peer = connection->stored.peer;
  const int attempts = std::min(peer.addresses_size(), 2);
  absl::Status failure;
  for (int attempt = 0; attempt < attempts; ++attempt) {
    const int address = connection->address;
    async::Future<absl::StatusOr<std::string>> call(runtime.loop());
    connection->calls.Call(peer.addresses(address),
                           absl::StrCat("/ringleader.coordinator.v1.Regions/", method),
                           request.SerializeAsString(),
                           PeerCallOptions(peer, method, timeout / attempts), call.Callback());
    const absl::StatusOr<std::string> answer = co_await call;
    v1::RegionResponse response;
    if (answer.ok() && response.ParseFromString(*answer) &&
        response.outcome().error() != v1::ERROR_NOT_LEADER) {
      CO_RETURN_IF_ERROR(StatusOfOutcome(response.outcome()));
      co_return response;
    }
    if (connection->address == address) connection->address = (address + 1) % peer.addresses_size();
    const std::string why =
        absl::StrCat(peer.addresses(address), ": ",
                     answer.ok() ? "it knows no metadata leader" : answer.status().message());
    const bool is_final = IsRefusal(answer.status()) || absl::IsUnimplemented(answer.status());
    failure = is_final ? absl::InvalidArgumentError(why) : absl::UnavailableError(why);
  }
  co_return failure;
}

}  // namespace ringleader::regions
