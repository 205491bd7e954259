// The balancer's exchange of replicas between nodes that differ in bytes or load.
#include "coordinator/placement/balancer_round.h"

namespace ringleader::coordinator {

// It waits until the counts are even and nothing moves, because reports lag behind a move.
void Balancer::EvenWeights(Round& round) {
  if (round.is_resizing || round.moves > 0 || !balancing_moves_.empty() ||
      round.leaders.size() != balanced_.size() ||
      round.leaders.size() != round.metadata.partitions().size()) {
    weights_even_ = round.now;
    return;
  }
  std::vector<PartitionWeight> weights;
  std::vector<const v1::PartitionRecord*> records;
  const double replicas = round.metadata.replicas();
  for (const auto& [id, led] : round.leaders) {
    // Every replica applies each write, and the leaders take turns with the reads.
    const v1::Load& load = led.report->load();
    weights.push_back({led.report->bytes(), load.writes() + load.reads() / replicas});
    records.push_back(&round.metadata.partitions().at(id));
  }
  const std::vector<Move> moves =
      ExchangeByWeight(balanced_nodes_, balanced_, weights, options_.weights);
  if (moves.empty()) weights_even_ = round.now;
  if (WaiterElapsed(weights_even_, round.now) < options_.weights_settle) return;
  for (const Move& move : moves) {
    if (!MayMove(round, *records[move.partition], move)) return;
  }
  for (const Move& move : moves) {
    const v1::PartitionRecord& record = *records[move.partition];
    for (const v1::Replica& replica : record.wish()) {
      if (replica.node() == move.from)
        StartMove(round, record, move.to, replica.id(), "balance of bytes and load");
    }
  }
}

}  // namespace ringleader::coordinator
