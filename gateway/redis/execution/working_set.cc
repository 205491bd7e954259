#include "gateway/redis/execution/working_set.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::redis {
namespace {

constexpr size_t kWorkingSetBytesMax = 48 << 20;

absl::Status TooManyKeys() {
  return absl::OutOfRangeError(
      absl::StrCat("ERR a command, a transaction or a script may use at most ", kTransactionKeysMax,
                   " keys; nothing was changed"));
}

}  // namespace

void WorkingSet::Load(std::vector<Key> keys, bool sets_time, Done done) {
  std::erase_if(keys, [this](const Key& key) { return keyspace_.Has(key); });
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keys.empty()) return done(absl::OkStatus());
  if (keyspace_.slots().size() + keys.size() > kTransactionKeysMax) return done(TooManyKeys());
  ++loads_;
  engine_.store.Load(keys, [this, keys, sets_time, done = std::move(done)](
                               absl::StatusOr<Store::Snapshot> snapshot) mutable {
    if (!snapshot.ok()) return done(snapshot.status());
    CHECK_EQ(snapshot->slots.size(), keys.size());
    if (sets_time) keyspace_ = Keyspace(snapshot->now_ms, engine_.store.LatestNow());
    keyspace_.Charge(snapshot->bytes);
    for (size_t i = 0; i < keys.size(); ++i)
      keyspace_.Add(std::move(keys[i]), std::move(snapshot->slots[i]));
    done(CheckSize());
  });
}

bool WorkingSet::HoldWatches(const Watches& watches) {
  for (const auto& [key, watch] : watches) {
    std::optional<Version>& version = keyspace_.SlotOf(key).version;
    if (!version.has_value() || version->item_version != watch.version.item_version) return false;
    if (IsExpired(watch.expires_ms, keyspace_.now_ms())) return false;
    // A key that is absent again may have existed in between. The older read index reveals that.
    version = watch.version;
    has_watches_ = true;
  }
  return true;
}

absl::Status WorkingSet::CheckSize() const {
  if (keyspace_.slots().size() > kTransactionKeysMax) return TooManyKeys();
  if (keyspace_.charged_bytes() <= kWorkingSetBytesMax) return absl::OkStatus();
  return absl::OutOfRangeError(
      "ERR the transaction or script reads and writes too many bytes; nothing was changed");
}

void WorkingSet::Commit(Done done) {
  const Keyspace::Slots& slots = keyspace_.slots();
  const bool writes = std::any_of(slots.begin(), slots.end(),
                                  [](const auto& each) { return each.second.is_changed; });
  // One load is a snapshot by itself.
  if (!writes && !has_watches_ && loads_ <= 1) return done(absl::OkStatus());
  engine_.store.Commit(slots, std::move(done));
}

}  // namespace ringleader::redis
