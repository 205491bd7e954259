// Keeps a LiveMap current: one Cluster.Watch stream to a coordinator, another coordinator when it
// breaks or is refused. Changes are asked for from the version that is held; a change that does not
// fit makes it ask for the whole map. All on the map's executor; owned by a shared_ptr.
#ifndef RINGLEADER_CLIENT_ROUTING_MAP_WATCHER_H_
#define RINGLEADER_CLIENT_ROUTING_MAP_WATCHER_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/live_map.h"
#include "common/async/loop.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/net/network.h"

namespace ringleader::client {

inline constexpr absl::string_view kWatchMapMethod = "/ringleader.coordinator.v1.Cluster/Watch";

// Why a call to what was given as a coordinator's address failed, in words.
std::string CoordinatorTrouble(absl::string_view address, const absl::Status& status);

class MapWatcher : public std::enable_shared_from_this<MapWatcher> {
 public:
  static constexpr Duration kRetryMin = std::chrono::milliseconds(50);
  static constexpr Duration kRetryMax = std::chrono::seconds(2);
  // The first message may be a large map. After it, a coordinator sends one every 5 s.
  static constexpr Duration kSilenceMax = std::chrono::seconds(15);
  static constexpr Duration kLaterSilenceMax = std::chrono::seconds(7);

  // `map` outlives this; `executor` is its own.
  MapWatcher(LiveMap& map, std::vector<std::string> coordinators, Network& network,
             Executor& executor, Random random);
  ~MapWatcher();

  // Passes on each update that the map has accepted, and the error of each stream that ended.
  using Observer = std::function<void(const absl::StatusOr<coordinator::v1::MapUpdate>&)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }

  // Once. On the executor.
  void Start();
  void Stop();

  // Why there is no map yet, for people; empty: nothing is wrong.
  const std::string& trouble() const { return trouble_; }

 private:
  class Handler;

  void Open();
  void AwaitSilence(uint64_t stream, Duration wait);
  void Update(uint64_t stream, const coordinator::v1::MapUpdate& update);
  void Ended(uint64_t stream, const absl::Status& status);

  LiveMap& map_;
  const std::vector<std::string> coordinators_;
  Network& network_;
  Executor& executor_;
  async::Loop loop_{executor_};  // for the events of its streams
  Random random_;
  Observer observer_;
  std::shared_ptr<Call> call_;
  uint64_t stream_ = 0;
  size_t coordinator_ = 0;
  std::string address_;
  int failures_ = 0;  // streams in a row without an update
  bool wants_complete_ = false;
  Duration silent_at_{0};  // by the map's clock, unless a message arrives first
  bool is_stopped_ = false;
  std::string trouble_;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_MAP_WATCHER_H_
