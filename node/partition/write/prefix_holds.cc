#include "node/partition/write/prefix_holds.h"

#include <algorithm>
#include <utility>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

// Each write is compared with all holds. Further readers get none, and try again.
constexpr size_t kPrefixHoldsMax = 256;

}  // namespace

std::optional<Duration> PrefixHolds::Change(const data::v1::Request& query) {
  const data::v1::Prefix& asked = query.query().prefix();
  if (asked.purpose() == data::v1::Prefix::PURPOSE_RELEASE)
    return holds_.erase(asked.reader()) > 0 ? std::optional(Duration(0)) : std::nullopt;
  if (asked.hold_ms() == 0 || holds_.size() >= kPrefixHoldsMax) return std::nullopt;
  data::v1::Response error;
  const auto table = context_.state.FindTable(query, /*is_current=*/false, &error);
  if (table == nullptr || model::BucketKindOf(table->schema.key) == model::BucketKind::kNone)
    return std::nullopt;
  const Duration length = std::min<Duration>(std::chrono::milliseconds(asked.hold_ms()), kHoldMax);
  holds_.try_emplace(asked.reader(), Hold{model::KeyPrefix::Of(table->schema, asked.text()),
                                          context_.Now(), length});
  return length;
}

bool PrefixHolds::Await(WaitingRequest& waiting, absl::Span<const std::string> keys) {
  std::vector<uint64_t> readers;
  for (const auto& [reader, hold] : holds_) {
    const auto is_held = [&prefix = hold.prefix](const std::string& key) {
      return prefix.Contains(key);
    };
    if (WaiterElapsed(hold.since, waiting.pending.received) >= Duration(0) && Lasts(hold) &&
        std::ranges::any_of(keys, is_held))
      readers.push_back(reader);
  }
  if (readers.empty() || MUTANT("writes-ignore-holds")) return false;
  RARE_BRANCH("prefix: a write waits for a hold");
  const auto is_blocked = [this, awaited = std::move(readers)] {
    return std::ranges::any_of(awaited, [this](uint64_t reader) {
      const auto hold = holds_.find(reader);
      return hold != holds_.end() && Lasts(hold->second);
    });
  };
  context_.waiters.Wait(WaitReason::kHold, "", {std::move(waiting), kHoldMax, is_blocked});
  return true;
}

void PrefixHolds::Maintain() {
  std::erase_if(holds_, [this](const auto& each) { return !Lasts(each.second); });
}

}  // namespace ringleader
