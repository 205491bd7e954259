// KeyWatcher follows keys for blocked clients, the inbox and CLIENT TRACKING.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_MESSAGING_KEY_WATCHER_H_
#define RINGLEADER_GATEWAY_REDIS_MESSAGING_KEY_WATCHER_H_

#include <functional>
#include <optional>

#include "client/cache/lease_watcher.h"
#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class KeyWatcher : public client::LeaseWatcher<Key, Slot> {
 public:
  // The id under which the gateway itself listens. Clients use their own ids.
  static constexpr uint64_t kOwnId = 0;

  explicit KeyWatcher(Engine& engine) : LeaseWatcher(engine.executor), engine_(engine) {}

  Engine& engine() { return engine_; }

 private:
  void Read(const Key& key, ReadDone done) override;
  void WhenUncached(const Key& key, const Slot& slot, std::function<void(bool)> done) override;
  void Forget(const Key& key) override;
  std::optional<Duration> UntilExpiry(const Slot& slot) override;
  Duration NextPause(const Key& key, Duration previous) override;

  Engine& engine_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_MESSAGING_KEY_WATCHER_H_
