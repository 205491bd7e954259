// The state that commands share: that of one connection, and that of its thread. It belongs to
// that thread's executor, except for the counters and the job router.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "common/metrics/counters.h"
#include "gateway/redis/execution/job_router.h"
#include "gateway/redis/server/login.h"

namespace ringleader::redis {

inline constexpr const char* kRedisVersion = "7.0.0";
inline constexpr size_t kConnectionsMax = 10'000;

struct ClientState {
  uint64_t id = 0;
  Login login;
  int protocol = 2;
  int database = 0;
  std::string name = {};
  std::string library_name = {};
  std::string library_version = {};
};

struct ServerCounters {
  EngineCounters engine;
  // In the order of AllCommands.
  std::vector<StripedCounter> commands = std::vector<StripedCounter>(AllCommands().size());
  StripedCounter leased_reads;
  StripedHistogram latency{LatencyBounds()};
  std::atomic<uint64_t> connections{0};
  std::atomic<uint64_t> last_client_id{0};
  StripedCounter dropped_connections;  // for their number or their memory
  std::atomic<int64_t> held_bytes{0};  // of all connections, as their threads have published them

  uint64_t CommandsExecuted() const {
    uint64_t sum = 0;
    for (const StripedCounter& count : commands) sum += count.value();
    return sum;
  }
};

struct Server {
  Engine& engine;
  Scheduler& scheduler;
  const JobRouter& jobs;
  ServerCounters& counters;
  iam::Authenticator* authenticator = nullptr;  // null in an open cluster
  Instant started;
};

// Returns the error for an unknown subcommand, or one with wrong arguments.
inline absl::Status UnknownSubcommand(const Arguments& arguments) {
  return Refusal("unknown subcommand or wrong number of arguments for '" +
                 arguments[1].substr(0, 128) + "'. docs/redis.md lists the supported ones.");
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
