// LiveMap owns a process's copy of the cluster map, and wakes the tasks that wait for it to change.
// A MapWatcher feeds it, or the server that receives the updates. Each router has one.
//
// Threads: one executor, which is stopped before the object is destroyed if a task still waits.
// Any thread may call Now.
#ifndef RINGLEADER_CLIENT_ROUTING_LIVE_MAP_H_
#define RINGLEADER_CLIENT_ROUTING_LIVE_MAP_H_

#include <cstdint>
#include <functional>
#include <map>

#include "absl/status/statusor.h"
#include "client/routing/map.h"
#include "common/env/clock.h"
#include "common/env/executor.h"

namespace ringleader::client {

class LiveMap {
 public:
  // The references outlive the object. `on_change` runs inside Apply, before any waiting task.
  LiveMap(Executor& executor, Clock& clock, std::function<void()> on_change = {});
  LiveMap(const LiveMap&) = delete;
  LiveMap& operator=(const LiveMap&) = delete;

  // Applies an update, with the results of ClusterMap::Apply.
  absl::StatusOr<bool> Apply(const coordinator::v1::MapUpdate& update);
  // Runs `task` once, after the next update that changes the map or after `timeout`.
  void WhenChanged(Duration timeout, Task task);

  const ClusterMap& map() const { return map_; }
  // Returns the map for corrections of its leaders, which wake no task.
  ClusterMap& mutable_map() { return map_; }

  // Returns the time that the map's methods take. It advances while the machine sleeps, so a write
  // that wakes up is not sent again when the cluster may have forgotten its first copy.
  Duration Now() const { return started_.raw + HolderElapsed(started_, clock_.Now()); }

 private:
  struct Waiter {
    Task task;
    TimerId timer = 0;
  };

  Executor& executor_;
  Clock& clock_;
  const Instant started_;
  const std::function<void()> on_change_;
  ClusterMap map_;
  std::map<uint64_t, Waiter> waiters_;  // in the order of arrival
  uint64_t last_waiter_ = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_LIVE_MAP_H_
