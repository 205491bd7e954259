#include "gateway/redis/background/victim_pool.h"

#include <algorithm>
#include <utility>

#include "model/item_codec.h"

namespace ringleader::redis {
namespace {

// A sample ends at the first number of keys. With large values, it ends sooner.
constexpr uint32_t kSampledKeysMax = 2500;
constexpr size_t kSampledKeysMin = 25;
constexpr uint64_t kSampledBytesMax = 16 << 20;
constexpr size_t kSampledPerVictim = 5;
constexpr size_t kSampledPerVictimWhenBehind = 3;
constexpr Duration kVictimAgeMax = std::chrono::seconds(10);
constexpr int kRankTimeBits = 46;

}  // namespace

VictimPool::VictimPool(Engine& engine, int database)
    : engine_(engine),
      database_(database),
      position_(model::EncodeItem(
          StartKeyOf(kCursorMark + engine.random.Below(kCursorMark)).value_or(model::Item()))) {}

void VictimPool::Fill(EvictionPolicy policy, bool is_behind, Done done) {
  if (std::exchange(policy_, policy) != policy ||
      WaiterElapsed(chosen_, engine_.clock.Now()) > kVictimAgeMax)
    victims_.clear();
  if (!victims_.empty()) return done(absl::OkStatus());
  sample_.clear();
  sampled_bytes_ = 0;
  sampled_per_victim_ = is_behind ? kSampledPerVictimWhenBehind : kSampledPerVictim;
  has_wrapped_ = false;
  Sample(std::move(done));
}

void VictimPool::Sample(Done done) {
  auto take = [this, then = std::move(done)](const absl::StatusOr<Store::Sample>& page) mutable {
    if (!page.ok()) return then(page.status());
    position_ = page->position;
    bool has_seen_all = position_.empty() && std::exchange(has_wrapped_, true);
    for (const Store::SampledKey& key : page->keys) {
      // The node has read only the root of a collection with pages.
      sampled_bytes_ += key.weight.space.generation == 0 ? key.weight.bytes
                                                         : key.weight.name.size() + kLeafBytesMax;
      if (key.weight.is_volatile || EvictsAllKeys(policy_))
        has_seen_all |= !sample_.emplace(key.weight.name, key).second;
    }
    const size_t wanted = sampled_bytes_ < kSampledBytesMax ? kSampledKeysMax : kSampledKeysMin;
    if (!has_seen_all && sample_.size() < wanted) return Sample(std::move(then));
    Choose();
    then(absl::OkStatus());
  };
  engine_.store.SampleKeys(database_, position_, kSampledKeysMax, std::move(take));
}

void VictimPool::Choose() {
  for (auto& [name, key] : std::exchange(sample_, {}))
    victims_.push_back({RankOf(key), std::move(key)});
  std::ranges::sort(victims_, {},
                    [](const Victim& each) { return std::pair(each.rank, each.key.written_ms); });
  victims_.resize((victims_.size() + sampled_per_victim_ - 1) / sampled_per_victim_);
  std::ranges::reverse(victims_);
  chosen_ = engine_.clock.Now();
  is_fresh_ = true;
}

uint64_t VictimPool::RankOf(const Store::SampledKey& key) {
  if (key.weight.ends_ms != 0 && IsExpired(key.weight.ends_ms, engine_.store.RoughlyNow()))
    return 0;
  if (policy_ == EvictionPolicy::kVolatileTtl) return key.weight.ends_ms;
  if (!EvictsByUse(policy_)) return engine_.random.Next();
  const Recency::Uses uses =
      engine_.store.shared().recency.UsesOf(HashOf({database_, key.weight.name}));
  const bool is_by_frequency =
      policy_ == EvictionPolicy::kAllKeysLfu || policy_ == EvictionPolicy::kVolatileLfu;
  return (is_by_frequency ? uint64_t{uses.frequency} << kRankTimeBits : 0) +
         std::max(uses.last_ms, key.written_ms);
}

std::vector<Store::SampledKey> VictimPool::Take(EvictionPolicy policy, uint64_t bytes) {
  std::vector<Store::SampledKey> taken;
  if (policy != policy_) return taken;
  // A fresh sample counts as it is, so eviction also advances while all keys are in use.
  const bool skips_used = !std::exchange(is_fresh_, false) && EvictsByUse(policy_);
  for (; bytes > 0 && !victims_.empty(); victims_.pop_back()) {
    Victim& victim = victims_.back();
    if (skips_used && RankOf(victim.key) > victim.rank) continue;
    bytes -= std::min(bytes, victim.key.weight.bytes);
    taken.push_back(std::move(victim.key));
  }
  return taken;
}

}  // namespace ringleader::redis
