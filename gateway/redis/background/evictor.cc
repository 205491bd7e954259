#include "gateway/redis/background/evictor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/background/page_sweeper.h"
#include "gateway/redis/background/settings.h"
#include "gateway/redis/background/size_meter.h"
#include "gateway/redis/execution/own_jobs.h"
#include "gateway/redis/execution/working_set.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr Duration kEvictionLockTime = std::chrono::seconds(3);
constexpr Duration kEvictionLockRenewal = std::chrono::seconds(1);
constexpr Duration kEvictionIdleMax = std::chrono::seconds(1);
constexpr Duration kEvictionPause = std::chrono::milliseconds(25);
constexpr Duration kEvictionSleep = std::chrono::milliseconds(250);
// After a sample that took longer, keys may have expired, so the round starts again.
constexpr Duration kExcessAgeMax = std::chrono::milliseconds(200);
constexpr size_t kEvictedKeysMax = 64;  // in one transaction
// Eviction is behind if the excess is above this part of the limit.
constexpr uint64_t kBehindLimitParts = 32;

// Takes the lock's key, the gateway's name, and "hold" or "release".
absl::Status SetEvictionLock(Call& call) {
  ASSIGN_OR_RETURN(const std::string* const holder, call.FindString(1));
  if (holder != nullptr && *holder != call[2]) return call.ReplyInteger(0);
  const int64_t ends_ms =
      call.keyspace.latest_ms() + kEvictionLockTime / std::chrono::milliseconds(1);
  call[3] == "hold" ? call.keyspace.Put(call.KeyAt(1), {call[2], ends_ms})
                    : call.keyspace.Erase(call.KeyAt(1));
  return call.ReplyInteger(1);
}

}  // namespace

void Evictor::Wake() {
  if (std::exchange(is_awake_, true)) return;
  evicted_ = engine_.clock.Now();
  BeginRound();
}

uint64_t Evictor::ExcessOf(const Usage& usage) const {
  const EvictionPolicy policy = state().policy_in_effect();
  const uint64_t limit = state().limit();
  if (policy == EvictionPolicy::kNone || limit == 0) return 0;
  if (!EvictsAllKeys(policy) && usage.volatile_keys == 0) return 0;
  if (EvictsByUse(policy) && !uses_.is_current()) return 0;
  return usage.bytes - std::min(usage.bytes, limit);
}

void Evictor::SetLock(bool holds, Callback<int64_t> done) {
  static constexpr Command kLock = {"lock", 4, kWrites, SetEvictionLock};
  Report();
  Arguments command = {"lock", absl::StrCat("{bus}evicting:", database_),
                       absl::StrCat(engine_.store.shared().origin), holds ? "hold" : "release"};
  RunOwnJob(scheduler_, kMessageDatabase, {{&kLock, std::move(command)}}, std::move(done));
}

void Evictor::BeginRound() {
  const Instant now = engine_.clock.Now();
  if (locked_.has_value() && HolderElapsed(*locked_, now) < kEvictionLockRenewal) return Count();
  SetLock(/*holds=*/true, [this, now](const absl::StatusOr<int64_t>& is_held) {
    locked_ = now;
    is_held.value_or(0) == 1 ? Count() : Sleep();
  });
}

void Evictor::Count() {
  CountDatabase(engine_, database_, [this](const absl::StatusOr<Usage>& usage) {
    if (!usage.ok() || ExcessOf(*usage) == 0) return Pause();
    const Instant counted = engine_.clock.Now();
    is_behind_ = ExcessOf(*usage) > state().limit() / kBehindLimitParts;
    pool_.Fill(state().policy_in_effect(), is_behind_,
               [this, usage, counted](const absl::Status& filled) {
                 if (!filled.ok()) return Pause();
                 if (HolderElapsed(counted, engine_.clock.Now()) > kExcessAgeMax)
                   return BeginRound();
                 // Another gateway may just have acknowledged a higher limit or another policy.
                 ReadSettings(engine_, [this, usage](const absl::Status& read) {
                   read.ok() ? Evict(*usage) : Pause();
                 });
               });
  });
}

void Evictor::Evict(const Usage& usage) {
  const Instant now = engine_.clock.Now();
  if (!locked_.has_value() || HolderElapsed(*locked_, now) >= kEvictionLockTime)
    return BeginRound();
  const auto victims = pool_.Take(state().policy_in_effect(), ExcessOf(usage));
  if (victims.empty()) return Pause();
  evicted_ = now;
  ++deletes_;
  for (size_t at = 0; at < victims.size(); at += kEvictedKeysMax) {
    const auto batch = absl::MakeConstSpan(victims).subspan(at, kEvictedKeysMax);
    Delete({batch.begin(), batch.end()});
  }
  EndDelete();
}

void Evictor::Delete(std::vector<Store::SampledKey> victims) {
  const auto keys = std::make_shared<WorkingSet>(engine_);
  Keyspace& keyspace = keys->keyspace();
  uint64_t live = 0;
  for (const Store::SampledKey& victim : victims) {
    const Key key{database_, victim.weight.name};
    keyspace.Add(key, {.version = Version{victim.item_version}, .is_changed = true});
    if (IsExpired(victim.weight.ends_ms, keyspace.now_ms())) {
      NotifyOfExpiry(keyspace, key, victim.weight.is_volatile);
    } else {
      Notify(keyspace, 'e', "evicted", key);
      ++live;
    }
  }
  ++deletes_;
  keys->Commit([this, keys, live, batch = std::move(victims)](const absl::Status& status) {
    if (status.ok()) {
      engine_.committed(keys->keyspace());
      engine_.counters.evicted.Add(live);
      unreported_keys_ += live;
    }
    for (const Store::SampledKey& victim : batch) {
      // One changed key fails its whole batch.
      if (IsConflict(status) && batch.size() > 1) Delete({victim});
      if (!status.ok() || victim.weight.space.generation == 0) continue;
      ++deletes_;
      ErasePageSpace(engine_.store, victim.weight.space,
                     [this](const absl::Status&) { EndDelete(); });
    }
    has_failed_ |= !status.ok() && !IsConflict(status);
    EndDelete();
  });
}

void Evictor::EndDelete() {
  if (--deletes_ > 0) return;
  // A short pause lets the excess grow, so that one round serves many writes.
  const Duration pause = std::exchange(has_failed_, false) ? kEvictionSleep
                         : is_behind_                      ? Duration(0)
                                                           : kEvictionPause;
  engine_.executor.PostAfter(pause, [this] { BeginRound(); });
}

void Evictor::Pause() {
  if (WaiterElapsed(evicted_, engine_.clock.Now()) > kEvictionIdleMax)
    return SetLock(/*holds=*/false, [this](const absl::StatusOr<int64_t>&) { Sleep(); });
  engine_.executor.PostAfter(kEvictionPause, [this] { BeginRound(); });
}

void Evictor::Sleep() {
  locked_.reset();
  engine_.executor.PostAfter(kEvictionSleep, [this] { is_awake_ = false; });
}

void Evictor::Report() {
  if (unreported_keys_ > 0) AddEvictedKeys(scheduler_, std::exchange(unreported_keys_, 0));
}

}  // namespace ringleader::redis
