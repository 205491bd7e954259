#include "jobs/regions/peer_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/admin.h"
#include "common/net/credential_keys.h"
#include "model/item_codec.h"

namespace ringleader::regions {

struct PeerClient::Run {
  std::string path;
  std::string request;
  CallOptions options;
  Done done;
  int attempts_left = 0;
};

v1::RegionResponse RefusalOf(const absl::Status& status) {
  v1::RegionResponse response;
  v1::Outcome& outcome = *response.mutable_outcome();
  outcome.set_message(model::Readable(status.message()));
  outcome.set_error(v1::ERROR_UNAVAILABLE);
  outcome.set_may_have_happened(absl::IsUnknown(status));
  if (absl::IsInvalidArgument(status)) outcome.set_error(v1::ERROR_INVALID);
  if (absl::IsNotFound(status)) outcome.set_error(v1::ERROR_NOT_FOUND);
  return response;
}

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

void PeerClient::Call(absl::string_view method, const v1::RegionRequest& request, Duration timeout,
                      Done done) {
  const int attempts = std::min(peer_.addresses_size(), 2);
  CallOptions options{.timeout = timeout / attempts, .connection = std::string(method)};
  options.metadata.emplace_back(client::kCallTimeoutKey,
                                absl::StrCat(options.timeout / std::chrono::milliseconds(1)));
  if (!peer_.identity_pem().empty()) {
    options.server_role = PeerRole::kCoordinator;
    options.metadata.emplace_back(kKeyIdMetadata, peer_.access_key_id());
    options.metadata.emplace_back(kSecretMetadata, peer_.secret_access_key());
  }
  Attempt(std::make_shared<Run>(Run{absl::StrCat("/ringleader.coordinator.v1.Regions/", method),
                                    request.SerializeAsString(), std::move(options),
                                    std::move(done), attempts}));
}

void PeerClient::Attempt(const std::shared_ptr<Run>& run) {
  const int address = address_;
  const auto take = [this, run, address,
                     alive = std::weak_ptr(is_alive_)](const absl::StatusOr<std::string>& answer) {
    if (alive.expired()) return;
    v1::RegionResponse response;
    const bool is_answered = answer.ok() && response.ParseFromString(*answer);
    if (is_answered && response.outcome().error() != v1::ERROR_NOT_LEADER) {
      const absl::Status status = StatusOfOutcome(response.outcome());
      return status.ok() ? run->done(response) : run->done(status);
    }
    if (address_ == address) address_ = (address + 1) % peer_.addresses_size();
    if (--run->attempts_left > 0) return Attempt(run);
    const std::string why =
        absl::StrCat(peer_.addresses(address), ": ",
                     answer.ok() ? "it knows no metadata leader" : answer.status().message());
    const bool is_final = IsRefusal(answer.status()) || absl::IsUnimplemented(answer.status());
    run->done(is_final ? absl::InvalidArgumentError(why) : absl::UnavailableError(why));
  };
  calls_.Call(peer_.addresses(address), run->path, run->request, run->options, take);
}

}  // namespace ringleader::regions
