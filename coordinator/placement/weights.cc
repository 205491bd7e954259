#include "coordinator/placement/weights.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>

namespace ringleader::coordinator {
namespace {

constexpr double kToleratedImbalance = 1.2;
// An exchange copies two replicas, so it must remove at least this part of the difference.
constexpr double kExchangeGainMin = 0.25;
// Bounds the search on nodes with thousands of replicas.
constexpr size_t kExchangeCandidatesMax = 64;

std::vector<double> SharesOf(const std::vector<PartitionWeight>& weights, double replicas_per_node,
                             const WeightOptions& options) {
  double bytes = 0;
  double load = 0;
  for (const PartitionWeight& weight : weights) {
    bytes += static_cast<double>(weight.bytes);
    load += weight.load;
  }
  const bool bytes_count =
      bytes * replicas_per_node >= std::max(static_cast<double>(options.node_bytes_min), 1.0);
  const bool load_counts = load * replicas_per_node >= std::max(options.node_load_min, 1.0);
  std::vector<double> shares;
  shares.reserve(weights.size());
  for (const PartitionWeight& weight : weights) {
    shares.push_back((bytes_count ? static_cast<double>(weight.bytes) / bytes : 0) +
                     (load_counts ? weight.load / load : 0));
  }
  return shares;
}

class Exchanges {
 public:
  Exchanges(const std::vector<PlacementNode>& nodes, const Assignment& current,
            std::vector<double> shares)
      : current_(current),
        shares_(std::move(shares)),
        zone_cap_(ZoneCap(nodes, current.front().size())) {
    for (const PlacementNode& node : nodes) hosts_[node.id].zone = node.zone;
    for (size_t partition = 0; partition < current.size(); ++partition) {
      for (const uint64_t node : current[partition]) {
        hosts_[node].weight += shares_[partition];
        hosts_[node].partitions.push_back(partition);
      }
    }
  }

  std::vector<Move> Best() const {
    std::vector<std::pair<double, uint64_t>> by_weight;
    by_weight.reserve(hosts_.size());
    for (const auto& [id, host] : hosts_) by_weight.emplace_back(host.weight, id);
    std::sort(by_weight.begin(), by_weight.end());
    const auto [heavy_weight, heavy] = by_weight.back();
    for (const auto& [weight, light] : by_weight) {
      if (heavy_weight <= kToleratedImbalance * weight) break;
      if (std::vector<Move> moves = Between(heavy, light); !moves.empty()) return moves;
    }
    return {};
  }

 private:
  struct Host {
    std::string zone;
    double weight = 0;
    std::vector<size_t> partitions;
  };

  // Returns partitions that may move, evenly spread over their weights.
  std::vector<size_t> Movable(uint64_t from, uint64_t to) const {
    std::vector<size_t> movable;
    for (const size_t partition : hosts_.at(from).partitions) {
      const std::vector<uint64_t>& nodes = current_[partition];
      const auto in_zone = std::ranges::count_if(nodes, [&](uint64_t node) {
        return node != from && hosts_.at(node).zone == hosts_.at(to).zone;
      });
      if (std::ranges::count(nodes, to) == 0 && static_cast<size_t>(in_zone) < zone_cap_)
        movable.push_back(partition);
    }
    if (movable.size() <= kExchangeCandidatesMax) return movable;
    std::stable_sort(movable.begin(), movable.end(),
                     [this](size_t a, size_t b) { return shares_[a] < shares_[b]; });
    std::vector<size_t> chosen(kExchangeCandidatesMax);
    for (size_t i = 0; i < chosen.size(); ++i)
      chosen[i] = movable[i * (movable.size() - 1) / (chosen.size() - 1)];
    return chosen;
  }

  std::vector<Move> Between(uint64_t heavy, uint64_t light) const {
    const double difference = hosts_.at(heavy).weight - hosts_.at(light).weight;
    double best = (1 - kExchangeGainMin) * difference;
    std::vector<Move> moves;
    const std::vector<size_t> returning = Movable(light, heavy);
    for (const size_t out : Movable(heavy, light)) {
      for (const size_t back : returning) {
        const double after = std::abs(difference - 2 * (shares_[out] - shares_[back]));
        if (after >= best) continue;
        best = after;
        moves = {{out, heavy, light}, {back, light, heavy}};
      }
    }
    return moves;
  }

  const Assignment& current_;
  const std::vector<double> shares_;
  const size_t zone_cap_;
  std::map<uint64_t, Host> hosts_;
};

}  // namespace

std::vector<Move> ExchangeByWeight(const std::vector<PlacementNode>& nodes,
                                   const Assignment& current,
                                   const std::vector<PartitionWeight>& weights,
                                   const WeightOptions& options) {
  if (current.empty() || nodes.size() <= current.front().size()) return {};
  const double replicas_per_node =
      static_cast<double>(current.front().size()) / static_cast<double>(nodes.size());
  return Exchanges(nodes, current, SharesOf(weights, replicas_per_node, options)).Best();
}

}  // namespace ringleader::coordinator
