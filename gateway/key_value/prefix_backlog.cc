#include "gateway/key_value/prefix_backlog.h"

namespace ringleader::gateway {
namespace {

constexpr size_t kPrefixMessageBytes = 128 << 10;
constexpr size_t kBesideSentKeyBytes = 16;
constexpr size_t kSpareChangedKeys = 1024;

}  // namespace

void PrefixBacklog::Add(const key_value::PrefixState& state) {
  for (const std::string& key : state.changed()) {
    if (!unsent_from_.has_value() || key < *unsent_from_) changed_.insert(key);
  }
  if (changed_.size() > state.entries().size() + kSpareChangedKeys) *this = PrefixBacklog();
}

kv::v1::WatchPrefixResponse PrefixBacklog::Take(const key_value::PrefixState& state) {
  const auto& entries = state.entries();
  kv::v1::WatchPrefixResponse message;
  size_t bytes = 0;
  const auto add = [&](const std::string& key, const std::string& value) {
    kv::v1::Entry& entry = *message.add_entries();
    entry.set_key(key);
    entry.set_value(value);
    bytes += key.size() + value.size() + kBesideSentKeyBytes;
  };
  if (unsent_from_.has_value()) {
    message.set_reset(unsent_from_->empty());
    auto next = entries.lower_bound(*unsent_from_);
    for (; next != entries.end() && bytes < kPrefixMessageBytes; ++next)
      add(next->first, next->second.value);
    unsent_from_ = next == entries.end() ? std::nullopt : std::optional(next->first);
  }
  for (; !changed_.empty() && bytes < kPrefixMessageBytes; changed_.erase(changed_.begin())) {
    const std::string& key = *changed_.begin();
    if (const auto found = entries.find(key); found != entries.end()) {
      add(key, found->second.value);
    } else {
      message.add_deleted(key);
      bytes += key.size() + kBesideSentKeyBytes;
    }
  }
  message.set_more(!empty());
  return message;
}

}  // namespace ringleader::gateway
