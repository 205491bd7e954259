#include "node/storage/recent_items.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

constexpr size_t kRecentBytesPerSlot = 256;
// The copy of a larger item costs as much as its search.
constexpr size_t kRecentItemBytesMax = 4 << 10;

}  // namespace

// The hash is the same in every process, so that simulated runs repeat.
size_t RecentItems::SlotOf(absl::string_view key) const {
  return crc32c::Value(key) % slots_.size();
}

std::optional<absl::string_view> RecentItems::Find(absl::string_view key) const {
  if (slots_.empty() || key.empty()) return std::nullopt;
  const Slot& slot = slots_[SlotOf(key)];
  if (slot.key_bytes != key.size() ||
      slot.bytes.compare(0, key.size(), key.data(), key.size()) != 0)
    return std::nullopt;
  return absl::string_view(slot.bytes).substr(key.size());
}

void RecentItems::Add(absl::string_view key, absl::string_view value) {
  if (slots_.empty()) {
    slots_.resize(std::max<size_t>(bytes_max_ / kRecentBytesPerSlot, 1));
    bytes_ = slots_.size() * sizeof(Slot);
  }
  Slot& slot = slots_[SlotOf(key)];
  const size_t size = key.size() + value.size();
  if (size == slot.bytes.size()) {
    key.copy(slot.bytes.data(), key.size());
    value.copy(slot.bytes.data() + key.size(), value.size());
    slot.key_bytes = key.size();
    return;
  }
  Free(slot);
  if (size > kRecentItemBytesMax) return;
  // A full table makes room for a later item, so it follows a changing set of hot items.
  if (bytes_ + size > bytes_max_) return Free(slots_[next_victim_++ % slots_.size()]);
  slot = {absl::StrCat(key, value), key.size()};
  bytes_ += size;
}

void RecentItems::Free(Slot& slot) {
  bytes_ -= slot.bytes.size();
  std::string().swap(slot.bytes);
  slot.key_bytes = 0;
}

void RecentItems::Written(const leveldb::WriteBatch& batch) {
  if (slots_.empty()) return;
  ForEachWrite(batch, [this](absl::string_view key, absl::string_view value, bool is_deletion) {
    if (Find(key).has_value()) is_deletion ? Free(slots_[SlotOf(key)]) : Add(key, value);
  });
}

void RecentItems::Clear() {
  slots_ = std::vector<Slot>();
  bytes_ = 0;
}

}  // namespace ringleader
