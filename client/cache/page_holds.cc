#include "client/cache/page_holds.h"

#include <utility>

#include "common/probes/mutants.h"
#include "model/codec/key_codec.h"

namespace ringleader::client {

size_t PageHolds::SlotOf(absl::string_view collection) {
  return model::TokenInKey(collection) % kSlots;
}

std::vector<ItemCache::Dropped> PageHolds::Insert(
    const std::string& key, const cache::v1::Filled& grant, absl::string_view page,
    const std::shared_ptr<const GrantDeadline>& deadline) {
  const std::string& collection = grant.collection();
  std::optional<ItemCache::Dropped> former;
  if (const auto old = holds_.find(collection);
      old != holds_.end() && old->second.deadline != deadline) {
    for (const std::string& each : old->second.pages) cache_.Drop(each, nullptr);
    former = Forget(old);
  }
  const auto [found, is_new] = holds_.try_emplace(collection, Hold{deadline});
  if (is_new) ++counts_[SlotOf(collection)];
  Hold& hold = found->second;
  hold.fill = grant.number();
  if (hold.pages.size() >= kPagesMax)
    cache_.Drop(hold.pages.extract(hold.pages.begin()).value(), nullptr);
  hold.pages.insert(key);
  std::vector<ItemCache::Dropped> dropped =
      cache_.InsertPage(key, collection, page, grant.applied_index(), deadline);
  if (former.has_value()) dropped.push_back(*std::move(former));
  return dropped;
}

std::optional<ItemCache::Dropped> PageHolds::Evicted(const ItemCache::Dropped& page) {
  const auto hold = holds_.find(page.collection);
  if (hold == holds_.end() || hold->second.pages.erase(page.key) == 0) return std::nullopt;
  if (!hold->second.pages.empty() && !MUTANT("releases-with-pages")) return std::nullopt;
  return Forget(hold);
}

std::optional<ItemCache::Dropped> PageHolds::Invalidate(const std::string& collection,
                                                        const GrantDeadline* deadline) {
  const auto hold = holds_.find(collection);
  if (hold == holds_.end() || (deadline != nullptr && hold->second.deadline.get() != deadline))
    return std::nullopt;
  for (const std::string& key : hold->second.pages) {
    if (const auto page = cache_.Erase(key, nullptr)) policy_.Invalidated(key, page->hits);
  }
  return Forget(hold);
}

ItemCache::Dropped PageHolds::Forget(Holds::iterator hold) {
  --counts_[SlotOf(hold->first)];
  auto node = holds_.extract(hold);
  if (on_removed_) {
    for (const std::string& key : node.mapped().pages) on_removed_(key);
  }
  return {std::move(node.key()), std::move(node.mapped().deadline), node.mapped().fill};
}

}  // namespace ringleader::client
