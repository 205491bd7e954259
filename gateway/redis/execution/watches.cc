#include "gateway/redis/execution/watches.h"

#include <memory>
#include <utility>

#include "gateway/redis/execution/working_set.h"

namespace ringleader::redis {
namespace {

constexpr int kWatchAttemptsMax = 100;
constexpr Duration kWatchPause = std::chrono::milliseconds(2);

// Returns nothing if a key has expired.
std::optional<Watches> WatchesOf(const Keyspace& keyspace) {
  Watches watches;
  for (const auto& [key, slot] : keyspace.slots()) {
    if (slot.is_changed) return std::nullopt;
    int64_t changes_ms = slot.value.has_value() ? slot.value->changes_ms() : 0;
    // A field that has expired before the WATCH is no change.
    if (slot.value.has_value() && IsExpired(changes_ms, keyspace.now_ms()))
      changes_ms = slot.value->ends_ms();
    watches[key] = {slot.version.value_or(Version()), changes_ms};
    watches[key].version.is_watched = true;
  }
  return watches;
}

}  // namespace

void ReadWatches(Engine& engine, std::vector<Key> keys, Callback<Watches> done, int attempt) {
  const auto read = std::make_shared<WorkingSet>(
      engine, AttemptOptions{.is_validated_later = engine.store.HasVersion(kClusterVersionVolume)});
  const auto finish = std::make_shared<Callback<Watches>>(std::move(done));
  const auto retry = [&engine, keys, finish, attempt](const absl::Status& status) {
    const bool may_pass = absl::IsAborted(status) || absl::IsResourceExhausted(status);
    if (!status.ok() && (!may_pass || attempt >= kWatchAttemptsMax)) return (*finish)(status);
    engine.executor.PostAfter(kWatchPause, [&engine, keys, finish, attempt] {
      ReadWatches(engine, keys, std::move(*finish), attempt + 1);
    });
  };
  read->Load(std::move(keys), /*sets_time=*/true,
             [read, finish, retry](const absl::Status& status) {
               if (!status.ok()) return retry(status);
               std::optional<Watches> watches = WatchesOf(read->keyspace());
               watches.has_value() ? (*finish)(*std::move(watches)) : read->Commit(retry);
             });
}

}  // namespace ringleader::redis
