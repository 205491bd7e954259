#include "node/execution/recent_keys.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/probes/mutants.h"
#include "model/token.h"

namespace ringleader {
namespace {

constexpr uint64_t kRecentBytesMax = 2 << 20;
constexpr uint64_t kFollowedBytesMax = 4 << 20;

uint64_t BytesOfWrite(const RecentKeys::Write& write) { return sizeof(write) + write.key.size(); }
uint64_t BytesOfFollowed(const model::KeyPrefix& prefix) { return 200 + 2 * prefix.head.size(); }

}  // namespace

void RecentKeys::Add(absl::string_view key, uint64_t index) {
  bool is_followed = false;
  followed_.ForEachContaining(key, [&](Followed& prefix) {
    if (!is_followed || !MUTANT("change-misses-nested-prefix")) prefix.written_at = index;
    is_followed = true;
  });
  if (!is_followed) return;
  bytes_ += BytesOfWrite(writes_.emplace_back(Write{index, std::string(key)}));
  while (bytes_ > kRecentBytesMax) DropOldestWrite();
}

// A prefix is forgotten once its last query is older than the memory.
void RecentKeys::DropOldestWrite() {
  const Write& oldest = writes_.front();
  std::vector<std::list<model::KeyPrefix>::iterator> unused;
  followed_.ForEachContaining(oldest.key, [&](Followed& prefix) {
    prefix.known_after = std::max(prefix.known_after, oldest.index);
    if (prefix.asked_at < oldest.index) unused.push_back(prefix.place);
  });
  for (const auto prefix : unused) Forget(prefix);
  bytes_ -= BytesOfWrite(oldest);
  writes_.pop_front();
}

void RecentKeys::Forget(std::list<model::KeyPrefix>::iterator prefix) {
  followed_bytes_ -= BytesOfFollowed(*prefix);
  followed_.Erase(*prefix);
  by_use_.erase(prefix);
}

data::v1::ChangePosition RecentKeys::Follow(const model::KeyPrefix& prefix, uint64_t applied) {
  Followed* followed = followed_.Find(prefix);
  if (followed == nullptr) {
    while (followed_bytes_ >= kFollowedBytesMax) Forget(by_use_.begin());
    followed_bytes_ += BytesOfFollowed(prefix);
    const std::string unique =
        absl::StrCat(clock_.WallMicros(), " ", clock_.Now().raw.count(), " ", applied);
    last_series_ = model::Xxh64(unique, last_series_) | 1;
    followed = &(followed_[prefix] = {.series = last_series_,
                                      .known_after = applied,
                                      .written_at = applied,
                                      .place = by_use_.insert(by_use_.end(), prefix)});
  }
  by_use_.splice(by_use_.end(), by_use_, followed->place);
  followed->asked_at = applied;
  data::v1::ChangePosition position;
  position.set_series(followed->series);
  position.set_index(applied);
  return position;
}

std::optional<RecentKeys::Writes> RecentKeys::After(const model::KeyPrefix& prefix,
                                                    const data::v1::ChangePosition& since) {
  const Followed* const followed = followed_.Find(prefix);
  if (followed == nullptr || since.series() == 0) return std::nullopt;
  const bool is_known =
      since.series() == followed->series && since.index() >= followed->known_after;
  if (!is_known && !MUTANT("changes-since-anything")) return std::nullopt;
  if (followed->written_at <= since.index()) return Writes{writes_.end(), writes_.end()};
  return Writes{std::ranges::upper_bound(writes_, since.index(), {}, &Write::index), writes_.end()};
}

}  // namespace ringleader
