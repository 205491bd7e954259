// The state that commands share: that of one connection, and that of its thread. It belongs to
// that thread's executor, except for the counters and the parts that all threads share.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/activity/activity.h"
#include "common/metrics/counters.h"
#include "gateway/redis/execution/job_router.h"
#include "gateway/redis/server/cluster_mode.h"
#include "gateway/redis/server/login.h"
#include "gateway/redis/server/slow_log.h"

namespace ringleader::redis {

class Census;
class KeyWatcher;
class MessageHub;
class Waiters;

inline constexpr size_t kConnectionsMax = 10'000;

enum class ReplyMode : uint8_t { kOn, kOff, kSkipsNext };

struct ClientState {
  uint64_t id = 0;
  Login login;
  int protocol = 2;
  int database = 0;
  std::string name = {};
  std::string library_name = {};
  std::string library_version = {};
  std::string address = {};
  Instant connected = {};
  Instant active = {};  // when it last began a command
  absl::string_view last_command = "NULL";
  bool is_blocked = false;
  bool touches_keys = true;  // CLIENT NO-TOUCH is off
  ReplyMode reply_mode = ReplyMode::kOn;
  int64_t channels = 0;
  int64_t patterns = 0;
  int64_t sharded_channels = 0;

  bool is_subscribed() const { return channels + patterns + sharded_channels > 0; }
};

struct ServerCounters {
  EngineCounters engine;
  // In the order of AllCommands.
  std::vector<StripedCounter> commands = std::vector<StripedCounter>(AllCommands().size());
  StripedCounter leased_reads;
  StripedHistogram latency{LatencyBounds()};
  std::atomic<uint64_t> connections{0};
  std::atomic<uint64_t> last_client_id{0};
  std::atomic<uint64_t> last_subscriber_id{0};
  SlowLog slow_log;
  StripedCounter dropped_connections;  // for their number or their memory
  std::atomic<int64_t> held_bytes{0};  // of all connections, as their threads have published them

  std::atomic<uint64_t> name_changes{0};  // rises when a named connection appears or ends
  std::atomic<size_t> tracked_bytes{0};
  std::atomic<int64_t> outage_logged_s{0};
  // INFO subtracts these, which CONFIG RESETSTAT has taken. The metrics keep rising.
  std::vector<std::atomic<uint64_t>> reset_commands =
      std::vector<std::atomic<uint64_t>>(AllCommands().size());
  std::atomic<uint64_t> reset_connections{0};
  std::atomic<uint64_t> reset_hits{0};
  std::atomic<uint64_t> reset_misses{0};
  std::atomic<uint64_t> reset_evicted{0};
  std::atomic<uint64_t> reset_expired{0};

  uint64_t CommandsExecuted() const {
    uint64_t sum = 0;
    for (const StripedCounter& count : commands) sum += count.value();
    return sum;
  }
};

// What is to happen to a connection. The last two end its blocked command.
enum class ClientFate : uint8_t { kStays, kClosed, kTimedOut, kUnblocked };
using ClientVisitor = std::function<ClientFate(const ClientState&)>;

struct Server {
  Engine& engine;
  Scheduler& scheduler;
  const JobRouter& jobs;
  ServerCounters& counters;
  iam::Authenticator* authenticator = nullptr;  // null in an open cluster
  Instant started;
  MessageHub& hub;
  Waiters& waiters;
  Census& census;
  KeyWatcher& watcher;
  client::Activity& activity;
  const ClusterMode& cluster_mode;
  // Visits the connections of all threads, one thread at a time, and then runs `done` on this one.
  // The connection with the id `caller` is closed only after its reply.
  std::function<void(uint64_t caller, ClientVisitor visit, Task done)> visit_clients;
  // Visits the running scripts in the same way.
  std::function<void(ScriptPool::Visitor visit, Task done)> visit_scripts;

  // Clients choose their commands by this version, and hash fields expire only from version 9.
  const char* redis_version() const {
    return engine.store.HasVersion(kClusterVersionIntegrity) ? "7.4.0" : "7.0.0";
  }
  const char* mode() const { return cluster_mode.address.has_value() ? "cluster" : "standalone"; }
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
