#include "gateway/readiness.h"

namespace ringleader::gateway {
namespace {

constexpr absl::string_view kHealthCheckMethod = "/grpc.health.v1.Health/Check";
constexpr Duration kSearchPeriod = std::chrono::milliseconds(250);

}  // namespace

Readiness::Readiness(coordinator::DataDoor& door, const access::Authorizer* authorizer,
                     Random random)
    : door_(door), authorizer_(authorizer), random_(random) {
  door_.worker(0).executor().Post([this] { Probe(); });
}

std::string Readiness::Trouble() const {
  if (is_stopping_) return "The process is stopping.";
  if (std::string refusal = door_.Refusal(); !refusal.empty()) return refusal;
  if (answered_.load() < door_.clock().Now().raw - kUnreachedMax) {
    return "No storage node answers. Check the nodes, and the network to their gRPC ports.";
  }
  return authorizer_ == nullptr ? "" : std::string(authorizer_->CheckFresh().message());
}

// It stays with a node that answers, which costs one connection. Otherwise it asks nodes at random,
// often enough to find a live one in time while most are lost.
void Readiness::Probe() {
  Worker& worker = door_.worker(0);
  worker.executor().PostAfter(answering_.empty() ? kSearchPeriod : kProbePeriod,
                              [this] { Probe(); });
  if (!answering_.empty()) return Ask(answering_);
  const auto& partitions = worker.router().map().partitions();
  if (partitions.empty()) return;
  const auto& replicas = partitions[random_.Below(partitions.size())]->replicas();
  if (replicas.empty()) return;
  const auto chosen = static_cast<int>(random_.Below(static_cast<uint64_t>(replicas.size())));
  const coordinator::v1::Node* const node = worker.router().map().FindNode(replicas[chosen].node());
  if (node != nullptr && !node->address().empty()) Ask(node->address());
}

void Readiness::Ask(const std::string& address) {
  door_.worker(0).admin().CallUnary(address, kHealthCheckMethod, "", kProbePeriod,
                                    [this, address](const absl::StatusOr<std::string>& answer) {
                                      // A node without the health service has answered too.
                                      if (answer.ok() || absl::IsUnimplemented(answer.status())) {
                                        answered_ = door_.clock().Now().raw;
                                        answering_ = address;
                                      } else if (answering_ == address) {
                                        answering_.clear();
                                      }
                                    });
}

}  // namespace ringleader::gateway
