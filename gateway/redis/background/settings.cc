#include "gateway/redis/background/settings.h"

#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/execution/own_jobs.h"
#include "redis/commands/notifications.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr const char* kSettingsKey = "{bus}settings";
constexpr Duration kSettingsPeriod = std::chrono::seconds(1);
constexpr Duration kNoSettingsPeriod = std::chrono::milliseconds(500);  // it then reads nothing
// In the order of EvictionPolicy.
constexpr std::array kPolicyNames = {"",
                                     "noeviction",
                                     "volatile-lru",
                                     "allkeys-lru",
                                     "volatile-lfu",
                                     "allkeys-lfu",
                                     "volatile-random",
                                     "allkeys-random",
                                     "volatile-ttl"};

void TakeSettings(const Hash& settings, SharedState& shared) {
  const auto text = [&settings](const std::string& field) {
    const std::string* const found = settings.Find(field);
    return found == nullptr ? "" : *found;
  };
  shared.events = EventsOf(text("events")).value_or(0);
  shared.evicted_keys = ParseInteger(text("evicted")).value_or(0);
  for (int number = 0; number < kDatabases; ++number) {
    DatabaseState& database = shared.databases[number];
    database.policy_bytes_max = ParseInteger(text(absl::StrCat("limit:", number))).value_or(0);
    database.policy =
        PolicyNamed(text(absl::StrCat("policy:", number))).value_or(EvictionPolicy::kDefault);
  }
}

void WriteSettings(Engine& engine, Scheduler& scheduler, Arguments fields, Done done) {
  if (fields.empty()) return done(absl::OkStatus());
  fields.insert(fields.begin(), {"hset", kSettingsKey});
  RunOwnJob(scheduler, kMessageDatabase, {RequestOf(std::move(fields))},
            [&engine, then = std::move(done)](const absl::StatusOr<int64_t>& reply) mutable {
              if (!reply.ok()) return then(reply.status());
              // The change is stored, so a failed read only delays its effect on this gateway.
              ReadSettings(engine, [last = std::move(then)](const absl::Status&) mutable {
                last(absl::OkStatus());
              });
            });
}

void ApplySettings(Engine& engine, Scheduler& scheduler, int number, const SettingChanges& changes,
                   Done done) {
  const DatabaseState& database = engine.store.shared().databases[number];
  Arguments fields;
  if (changes.events.has_value()) fields = {"events", LettersOf(*changes.events)};
  std::optional<uint64_t> table_limit = changes.bytes_max;
  // A limit never changes the policy that CONFIG GET has shown.
  const bool keeps_default = database.bytes_max != 0;
  const EvictionPolicy policy =
      changes.policy.value_or(keeps_default ? database.policy.load() : database.policy_in_effect());
  if (policy != EvictionPolicy::kDefault &&
      (changes.policy.has_value() || table_limit.has_value())) {
    fields.insert(fields.end(),
                  {absl::StrCat("policy:", number), kPolicyNames[static_cast<size_t>(policy)],
                   absl::StrCat("limit:", number),
                   absl::StrCat(changes.bytes_max.value_or(database.limit()))});
    table_limit = 0;
  }
  if (!table_limit.has_value())
    return WriteSettings(engine, scheduler, std::move(fields), std::move(done));
  // The nodes stop evicting first, so that they never act against a policy that is in effect.
  engine.databases.SetLimit(
      number, *table_limit,
      [&engine, &scheduler, fields, then = std::move(done)](const absl::Status& status) mutable {
        status.ok() ? WriteSettings(engine, scheduler, fields, std::move(then)) : then(status);
      });
}

}  // namespace

absl::string_view PolicyName(const DatabaseState& database) {
  return kPolicyNames[static_cast<size_t>(database.policy_in_effect())];
}

std::optional<EvictionPolicy> PolicyNamed(absl::string_view name) {
  for (size_t number = 1; number < kPolicyNames.size(); ++number) {
    if (IsWord(name, kPolicyNames[number])) return static_cast<EvictionPolicy>(number);
  }
  return std::nullopt;
}

// A cluster that has never had a setting or a subscriber has no table for them, and gets none here.
void ReadSettings(Engine& engine, Done done) {
  SharedState& shared = engine.store.shared();
  if (!shared.databases[kMessageDatabase].exists) return done(absl::OkStatus());
  engine.store.Read({kMessageDatabase, kSettingsKey},
                    [&shared, then = std::move(done)](const absl::StatusOr<Slot>& slot) mutable {
                      if (slot.ok() && slot->value.has_value()) {
                        if (const auto* hash = std::get_if<Hash>(&slot->value->data))
                          TakeSettings(*hash, shared);
                      }
                      then(slot.status());
                    });
}

void AddEvictedKeys(Scheduler& scheduler, uint64_t keys) {
  RunOwnJob(scheduler, kMessageDatabase,
            {RequestOf({"hincrby", kSettingsKey, "evicted", absl::StrCat(keys)})},
            [](const absl::StatusOr<int64_t>&) {});
}

void FollowSettings(Engine& engine) {
  const Duration pause = engine.store.shared().databases[kMessageDatabase].exists
                             ? kSettingsPeriod
                             : kNoSettingsPeriod;
  ReadSettings(engine, [&engine, pause](const absl::Status&) {
    engine.executor.PostAfter(pause, [&engine] { FollowSettings(engine); });
  });
}

// Measuring the table of the settings also finds it if another gateway has just created it.
void RefreshSettings(Engine& engine, int database, Done done) {
  engine.databases.Measure(database, [&engine, database, then = std::move(done)](
                                         const absl::StatusOr<Databases::Size>& size) mutable {
    if (!size.ok()) return then(size.status());
    database == kMessageDatabase ? ReadSettings(engine, std::move(then))
                                 : RefreshSettings(engine, kMessageDatabase, std::move(then));
  });
}

void ChangeSettings(Engine& engine, Scheduler& scheduler, int database, SettingChanges changes,
                    Done done) {
  RefreshSettings(engine, database,
                  [&engine, &scheduler, database, changes,
                   then = std::move(done)](const absl::Status& status) mutable {
                    status.ok()
                        ? ApplySettings(engine, scheduler, database, changes, std::move(then))
                        : then(status);
                  });
}

}  // namespace ringleader::redis
