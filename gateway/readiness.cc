#include "gateway/readiness.h"

#include <algorithm>
#include <set>
#include <utility>

#include "access/authorizer.h"
#include "common/server/stopping.h"
#include "gateway/data/data_door.h"

namespace ringleader::gateway {

Readiness::Readiness(DataDoor& door, const access::Authorizer* authorizer)
    : door_(door), authorizer_(authorizer) {
  CHECK(door_.links() != nullptr);
  door_.worker(0).executor().Post([this] {
    door_.links()->Observe([this] { Judge(); });
    Judge();
  });
}

std::string Readiness::Trouble() const {
  if (is_stopping_) return kProcessIsStopping;
  if (std::string refusal = door_.Refusal(); !refusal.empty()) return refusal;
  if (!reaches_data_) {
    return "Too few storage nodes answer for a quorum. Check the nodes, and the network to their "
           "gRPC ports.";
  }
  return authorizer_ == nullptr ? "" : std::string(authorizer_->CheckFresh().message());
}

// A ready process stays so while a new node has not been probed yet.
void Readiness::Judge() {
  const client::ClusterMap& map = door_.worker(0).router().map();
  const LinkProbes& probes = door_.links()->probes();
  if (reaches_data_ && probes.Broken().empty()) return;
  reaches_data_ = std::ranges::any_of(map.partitions(), [&](const auto* partition) {
    int lead = 0;
    for (const coordinator::v1::Replica& replica : partition->replicas()) {
      const coordinator::v1::Node* const node = map.FindNode(replica.node());
      if (replica.voter()) lead += node != nullptr && probes.Reaches(node->address()) ? 1 : -1;
    }
    return lead > 0;
  });
}

}  // namespace ringleader::gateway
