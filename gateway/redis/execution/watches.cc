#include "gateway/redis/execution/watches.h"

#include <memory>
#include <utility>

#include "gateway/redis/execution/field_purge.h"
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

std::vector<Key> HashesWithExpiredFields(const Keyspace& keyspace) {
  std::vector<Key> hashes;
  for (const auto& [key, slot] : keyspace.slots()) {
    if (slot.value.has_value() && IsExpired(slot.value->changes_ms(), keyspace.now_ms()))
      hashes.push_back(key);
  }
  return hashes;
}

// Purges only once, because further fields may expire all the time.
void AttemptWatches(Engine& engine, std::vector<Key> keys, Callback<Watches> done, int attempt,
                    bool has_purged) {
  const auto read =
      std::make_shared<WorkingSet>(engine, AttemptOptions{.is_validated_later = true});
  const auto finish = std::make_shared<Callback<Watches>>(std::move(done));
  const auto retry = [&engine, keys, finish, attempt, has_purged](const absl::Status& status) {
    const bool may_pass = absl::IsAborted(status) || absl::IsResourceExhausted(status);
    if (!status.ok() && (!may_pass || attempt >= kWatchAttemptsMax)) return (*finish)(status);
    engine.executor.PostAfter(kWatchPause, [&engine, keys, finish, attempt, has_purged] {
      AttemptWatches(engine, keys, std::move(*finish), attempt + 1, has_purged);
    });
  };
  auto take = [=, &engine](const absl::Status& status) {
    if (!status.ok()) return retry(status);
    std::optional<Watches> watches = WatchesOf(read->keyspace());
    if (!watches.has_value()) return read->Commit(retry);
    std::vector<Key> hashes = HashesWithExpiredFields(read->keyspace());
    if (has_purged || hashes.empty()) return (*finish)(*std::move(watches));
    PurgeExpiredFields(engine, std::move(hashes), [&engine, keys, finish, attempt] {
      AttemptWatches(engine, keys, std::move(*finish), attempt, /*has_purged=*/true);
    });
  };
  read->Load(std::move(keys), /*sets_time=*/true, std::move(take));
}

}  // namespace

void ReadWatches(Engine& engine, std::vector<Key> keys, Callback<Watches> done) {
  AttemptWatches(engine, std::move(keys), std::move(done), 0, /*has_purged=*/false);
}

}  // namespace ringleader::redis
