// The settings that all gateways share: notify-keyspace-events, and the eviction policy and limit
// of each database. They are fields of one hash in kMessageDatabase. The limit of a database with
// the default policy is that of its table. The hash also counts the evicted keys.
//
// Everything runs on the engine's executor. The message of every error is a reply for the client.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_SETTINGS_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_SETTINGS_H_

#include <optional>

#include "gateway/redis/execution/scheduler.h"

namespace ringleader::redis {

struct SettingChanges {
  std::optional<uint32_t> events;
  std::optional<EvictionPolicy> policy;
  std::optional<uint64_t> bytes_max;
};

// Returns the value of maxmemory-policy.
absl::string_view PolicyName(const DatabaseState& database);
std::optional<EvictionPolicy> PolicyNamed(absl::string_view name);

// Brings the shared state up to date, once a second from now on.
void FollowSettings(Engine& engine);
// Brings the settings up to date now. May call `done` at once.
void ReadSettings(Engine& engine, Done done);
// Adds to SharedState::evicted_keys of all gateways. After a failure, the keys stay uncounted.
void AddEvictedKeys(Scheduler& scheduler, uint64_t keys);
// Brings the settings and the size of one database up to date now.
void RefreshSettings(Engine& engine, int database, Done done);
void ChangeSettings(Engine& engine, Scheduler& scheduler, int database, SettingChanges changes,
                    Done done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_SETTINGS_H_
