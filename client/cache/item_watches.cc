#include "client/cache/item_watches.h"

#include <utility>
#include <vector>

namespace ringleader::client {
namespace {

constexpr Duration kWatchedLeaseCheckPeriod = std::chrono::milliseconds(500);

}  // namespace

bool ItemWatches::IsCached(const std::string& key, uint64_t version) {
  uint64_t cached = 0;
  const ItemCache::Found found = cache_.Lookup(key, Duration(0), &cached, [](model::PackedItem) {});
  return !ItemCache::IsMiss(found) && version == (found == ItemCache::Found::kItem ? cached : 0);
}

bool ItemWatches::Add(const std::string& key, uint64_t version, Task gone) {
  policy_.Want(key);
  if (!IsCached(key, version)) return false;
  watches_[key] = {version, std::move(gone)};
  CheckLeasesSoon();
  return true;
}

void ItemWatches::Gone(const std::string& key) {
  if (auto watch = watches_.extract(key); !watch.empty()) watch.mapped().gone();
}

void ItemWatches::EndExpired() {
  std::vector<std::string> ended;
  for (const auto& [key, watch] : watches_) {
    if (const auto held = cache_.Peek(key); !held.has_value() || held->is_over)
      ended.push_back(key);
  }
  for (const std::string& key : ended) Gone(key);
}

// No message announces that a lease has run out. These lookups also keep the leases renewed.
void ItemWatches::CheckLeasesSoon() {
  if (watches_.empty() || std::exchange(is_checking_, true)) return;
  executor_.PostAfter(kWatchedLeaseCheckPeriod, [this] {
    is_checking_ = false;
    std::vector<std::string> ended;
    for (const auto& [key, watch] : watches_) {
      if (!IsCached(key, watch.version)) ended.push_back(key);
    }
    for (const std::string& key : ended) Gone(key);
    CheckLeasesSoon();
  });
}

}  // namespace ringleader::client
