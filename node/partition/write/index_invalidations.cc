#include "node/partition/write/index_invalidations.h"

#include <algorithm>
#include <utility>

#include "common/probes/mutants.h"
#include "model/codec/collection_key.h"

namespace ringleader {
namespace {

constexpr Duration kIndexHoldersWait = std::chrono::milliseconds(50);

}  // namespace

std::string IndexInvalidations::CollectionsOf(const data::v1::DeliverIndex& delivery) {
  std::string collections;
  for (const data::v1::DeliverIndex::Change& change : delivery.changes())
    collections.append(change.key(), 0, model::kKeyPrefixBytes);
  return collections;
}

void IndexInvalidations::Applied(Batch& batch) {
  if (leases_.gate().IsIdle() || MUTANT("delivery-keeps-pages")) return;
  const Instant now = context_.Now();
  for (WriteOutcome& outcome : batch.outcomes) {
    std::vector<std::string> held;
    for (absl::string_view rest = outcome.index_collections; !rest.empty();
         rest.remove_prefix(model::kKeyPrefixBytes)) {
      const absl::string_view collection = model::CollectionOf(rest);
      leases_.Recall(collection);
      if (leases_.gate().UntilReleased(collection, now) > Duration(0))
        held.emplace_back(collection);
    }
    if (!held.empty()) waiting_.push_back({std::exchange(outcome, {}), now, std::move(held)});
  }
}

void IndexInvalidations::Acknowledge(bool all) {
  for (Delivery& delivery : std::exchange(waiting_, {})) {
    const Instant now = context_.Now();
    Duration left(0);
    std::erase_if(delivery.held, [&](const std::string& collection) {
      const Duration until = leases_.gate().UntilReleased(collection, now);
      left = std::max(left, until);
      return until == Duration(0);
    });
    if (!all && left > Duration(0) && HolderElapsed(delivery.applied, now) < kIndexHoldersWait) {
      waiting_.push_back(std::move(delivery));
      continue;
    }
    WriteOutcome& outcome = delivery.outcome;
    outcome.response.set_retry_after_ms(
        static_cast<uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(left).count()));
    context_.requests.AnswerAll(outcome, outcome.response);
  }
}

}  // namespace ringleader
