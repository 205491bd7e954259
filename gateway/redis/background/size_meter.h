// SizeMeter keeps the sizes of the databases current. It counts one with a limit as often as its
// Room asks, and takes the sizes of the others from the nodes' passes, which costs writes nothing.
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_SIZE_METER_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_SIZE_METER_H_

#include <array>
#include <functional>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

// Counts a database and updates its Room.
void CountDatabase(Engine& engine, int database, Callback<Usage> done);

class SizeMeter {
 public:
  // `exceeded` is called after each count that finds a database above a limit that the gateways
  // enforce.
  SizeMeter(Engine& engine, std::function<void(int database)> exceeded)
      : engine_(engine), exceeded_(std::move(exceeded)) {}

  void Start() { Tick(); }

 private:
  struct Polling {
    bool is_counting = false;
    bool is_estimating = false;
    Instant estimated;
  };

  void Tick();
  void Count(int database);
  void EstimateIfDue(int database);

  Engine& engine_;
  const std::function<void(int)> exceeded_;
  std::array<Polling, kDatabases> polling_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_SIZE_METER_H_
