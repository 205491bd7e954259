// PeerClient makes calls to the coordinators of another region.
//
// Threads: one executor, on which the callbacks run too. Destruction drops the callbacks of the
// calls in progress.
#ifndef RINGLEADER_JOBS_REGIONS_PEER_CLIENT_H_
#define RINGLEADER_JOBS_REGIONS_PEER_CLIENT_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/net/unary_client.h"
#include "jobs/regions/members.h"

namespace ringleader::regions {

// Returns a network that trusts the peer's certificates, or INVALID_ARGUMENT.
using PeerDialer = std::function<absl::StatusOr<std::unique_ptr<Network>>(const v1::RegionPeer&)>;

class PeerClient {
 public:
  // Gets NOT_FOUND only from the region itself.
  using Done = std::function<void(const absl::StatusOr<v1::RegionResponse>&)>;

  PeerClient(v1::RegionPeer peer, std::unique_ptr<Network> network, Executor& executor)
      : peer_(std::move(peer)), network_(std::move(network)), calls_(*network_, executor) {}

  // Tries up to two addresses, and `timeout` is for both. The next call begins where this one ends.
  void Call(absl::string_view method, const v1::RegionRequest& request, Duration timeout,
            Done done);

 private:
  struct Run;

  void Attempt(const std::shared_ptr<Run>& run);

  const v1::RegionPeer peer_;
  const std::unique_ptr<Network> network_;
  UnaryClient calls_;
  int address_ = 0;
  // An answer may be queued on the executor when the object is destroyed.
  const std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);
};

// Converts between the statuses of this folder and the outcome of a call.
v1::RegionResponse RefusalOf(const absl::Status& status);
absl::Status StatusOfOutcome(const v1::Outcome& outcome);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_PEER_CLIENT_H_
