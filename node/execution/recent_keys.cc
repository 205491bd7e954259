#include "node/execution/recent_keys.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/probes/mutants.h"
#include "model/codec/key_codec.h"
#include "model/token.h"

namespace ringleader {
namespace {

constexpr uint64_t kRecentBytesMax = 2 << 20;
constexpr size_t kFollowedCollectionsMax = 4096;

absl::string_view FollowedPartOf(absl::string_view key) {
  return key.substr(0, model::kKeyPrefixBytes);
}

absl::string_view TablePartOf(absl::string_view key) {
  return key.substr(0, model::kKeyPrefixBytes - sizeof(model::Token));
}

uint64_t BytesOfWrite(const RecentKeys::Write& write) { return sizeof(write) + write.key.size(); }

}  // namespace

// A collection is dropped once its last query is older than the memory.
void RecentKeys::Add(absl::string_view key, uint64_t index) {
  if (!collections_.contains(FollowedPartOf(key)) && !collections_.contains(TablePartOf(key)))
    return;
  bytes_ += BytesOfWrite(writes_.emplace_back(Write{index, std::string(key)}));
  for (; bytes_ > kRecentBytesMax; writes_.pop_front()) {
    const Write& oldest = writes_.front();
    bytes_ -= BytesOfWrite(oldest);
    if (const auto table = collections_.find(TablePartOf(oldest.key));
        table != collections_.end() && table->second.known_after < oldest.index)
      collections_.erase(table);
    const auto found = collections_.find(FollowedPartOf(oldest.key));
    if (found == collections_.end()) continue;
    Collection& collection = found->second;
    collection.known_after = std::max(collection.known_after, oldest.index);
    if (collection.asked_at < oldest.index) collections_.erase(found);
  }
}

data::v1::ChangePosition RecentKeys::Follow(absl::string_view key, uint64_t applied) {
  auto found = collections_.find(FollowedPartOf(key));
  if (found == collections_.end()) {
    if (collections_.size() >= kFollowedCollectionsMax) {
      collections_.erase(std::ranges::min_element(
          collections_, {}, [](const auto& each) { return each.second.asked_at; }));
    }
    const std::string unique =
        absl::StrCat(clock_.WallMicros(), " ", clock_.Now().raw.count(), " ", applied);
    last_series_ = model::Xxh64(unique, last_series_) | 1;
    found = collections_.emplace(FollowedPartOf(key), Collection{last_series_, applied}).first;
  }
  found->second.asked_at = applied;
  data::v1::ChangePosition position;
  position.set_series(found->second.series);
  position.set_index(applied);
  return position;
}

uint64_t RecentKeys::StampOfTable(absl::string_view key, uint64_t applied,
                                  absl::FunctionRef<bool(absl::string_view)> counts) {
  const absl::string_view part = TablePartOf(key);
  const uint64_t series = Follow(part, applied).series();
  const uint64_t began = collections_.find(part)->second.known_after;
  for (auto write = writes_.rbegin(); write != writes_.rend() && write->index > began; ++write) {
    if (TablePartOf(write->key) == part && counts(write->key))
      return model::Xxh64(absl::StrCat(write->index), series);
  }
  return series;
}

std::optional<RecentKeys::Writes> RecentKeys::After(absl::string_view key,
                                                    const data::v1::ChangePosition& since) const {
  const auto found = collections_.find(FollowedPartOf(key));
  if (found == collections_.end() || since.series() == 0) return std::nullopt;
  const bool is_known =
      since.series() == found->second.series && since.index() >= found->second.known_after;
  if (!is_known && !MUTANT("changes-since-anything")) return std::nullopt;
  return Writes{std::ranges::upper_bound(writes_, since.index(), {}, &Write::index), writes_.end()};
}

}  // namespace ringleader
