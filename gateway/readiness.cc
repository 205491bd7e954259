#include "gateway/readiness.h"

#include <algorithm>
#include <set>
#include <utility>

#include "access/authorizer.h"
#include "gateway/data/data_door.h"

namespace ringleader::gateway {
namespace {

constexpr Duration kSearchPeriod = std::chrono::milliseconds(250);

}  // namespace

Readiness::Readiness(DataDoor& door, const access::Authorizer* authorizer, Random random)
    : door_(door),
      authorizer_(authorizer),
      probes_(door.clock(), random.Next(),
              [this](const std::string& address, absl::string_view method, std::string request,
                     UnaryClient::Done done) {
                door_.worker(0).admin().CallUnary(
                    address, method, std::move(request), LinkProbes::kTimeout,
                    [this, then = std::move(done)](absl::StatusOr<std::string> answer) mutable {
                      then(std::move(answer));
                      Judge();
                    });
              }) {
  door_.worker(0).executor().Post([this] { Probe(); });
}

std::string Readiness::Trouble() const {
  if (is_stopping_) return "The process is stopping.";
  if (std::string refusal = door_.Refusal(); !refusal.empty()) return refusal;
  if (!reaches_data_) {
    return "Too few storage nodes answer for a quorum. Check the nodes, and the network to their "
           "gRPC ports.";
  }
  return authorizer_ == nullptr ? "" : std::string(authorizer_->CheckFresh().message());
}

void Readiness::Probe() {
  Worker& worker = door_.worker(0);
  worker.executor().PostAfter(reaches_data_ ? LinkProbes::kPeriod : kSearchPeriod,
                              [this] { Probe(); });
  std::set<std::string> addresses;
  for (const auto& [id, node] : worker.router().map().nodes()) {
    if (node.state() != coordinator::v1::NODE_STATE_REMOVED) addresses.insert(node.address());
  }
  probes_.Probe(addresses);
}

// A ready process stays so while a new node has not been probed yet.
void Readiness::Judge() {
  const client::ClusterMap& map = door_.worker(0).router().map();
  const std::vector<std::string> broken = probes_.Broken();
  door_.SetUnreachable(broken);
  if (reaches_data_ && broken.empty()) return;
  reaches_data_ = std::ranges::any_of(map.partitions(), [&](const auto* partition) {
    int lead = 0;
    for (const coordinator::v1::Replica& replica : partition->replicas()) {
      const coordinator::v1::Node* const node = map.FindNode(replica.node());
      if (replica.voter()) lead += node != nullptr && probes_.Reaches(node->address()) ? 1 : -1;
    }
    return lead > 0;
  });
}

}  // namespace ringleader::gateway
