// The state that commands share: that of one connection, and that of its thread. It belongs to
// that thread's executor, except for the counters and the parts that all threads share.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/serving/activity/activity.h"
#include "common/metrics/counters.h"
#include "common/net/socket_acceptor.h"
#include "gateway/redis/execution/job_router.h"
#include "gateway/redis/server/cluster_mode.h"
#include "gateway/redis/server/login.h"
#include "gateway/redis/server/slow_log.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::redis {

// Clients choose their commands by this version.
inline constexpr const char* kRedisVersion = "7.4.0";

class Census;
class KeyWatcher;
class MessageHub;
class Waiters;

inline constexpr size_t kConnectionsMax = 10'000;

enum class ReplyMode : uint8_t { kOn, kOff, kSkipsNext };

// The facts about a connection that only CLIENT LIST needs. Session::client brings them up to date.
struct ClientDetails {
  int64_t queued_commands = -1;  // -1: it is not in MULTI
  size_t watched_keys = 0;
  int64_t redirect = -1;  // as in CLIENT GETREDIR
  size_t pending_bytes = 0;
  size_t running_bytes = 0;
  size_t multi_bytes = 0;
  size_t output_bytes = 0;
  size_t held_bytes = 0;
};

struct ClientState {
  uint64_t id = 0;
  Login login;
  int protocol = 2;
  int database = 0;
  std::string name = {};
  std::string library_name = {};
  std::string library_version = {};
  std::string address = {};
  std::string local_address = {};
  int descriptor = -1;
  Instant connected = {};
  Instant active = {};  // when it last began a command
  absl::string_view last_command = "NULL";
  bool is_blocked = false;
  bool touches_keys = true;  // CLIENT NO-TOUCH is off
  bool is_spared = false;    // CLIENT NO-EVICT is on
  ReplyMode reply_mode = ReplyMode::kOn;
  int64_t channels = 0;
  int64_t patterns = 0;
  int64_t sharded_channels = 0;
  ClientDetails details = {};

  bool is_subscribed() const { return channels + patterns + sharded_channels > 0; }
};

// A count of which INFO shows the part since CONFIG RESETSTAT. The metrics keep rising.
class ResettableCount {
 public:
  void Add(uint64_t count = 1) { total_.Add(count); }
  void Reset() { reset_ = total_.value(); }
  uint64_t total() const { return total_.value(); }
  uint64_t since_reset() const {
    const uint64_t reset = reset_;
    return total_.value() - reset;
  }

 private:
  StripedCounter total_;
  std::atomic<uint64_t> reset_{0};
};

struct CommandCounts {
  ResettableCount calls;
  ResettableCount nanoseconds;
  std::atomic<uint64_t> rejected{0};  // before they ran
  std::atomic<uint64_t> failed{0};
  std::atomic<uint64_t> errors{0};  // both, and never reset
};

// ErrorCounts counts error replies by their first word. Thread-safe.
class ErrorCounts {
 public:
  ErrorCounts();

  void Add(absl::string_view message);
  void Reset();
  std::map<std::string, uint64_t> by_code() const;
  uint64_t total() const { return total_; }
  // Returns the counts since the start, which Reset does not change.
  std::map<std::string, uint64_t> lasting() const;

 private:
  std::atomic<uint64_t> total_{0};
  mutable Mutex mutex_;
  std::map<std::string, uint64_t> by_code_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> lasting_ ABSL_GUARDED_BY(mutex_);
};

struct ServerCounters {
  EngineCounters engine;
  // In the order of AllCommands.
  std::vector<CommandCounts> commands = std::vector<CommandCounts>(AllCommands().size());
  ErrorCounts errors;
  std::array<serving::TableCounts, kDatabases> databases;
  StripedCounter unanswered;  // connections that were closed instead of a reply, in an outage
  std::atomic<uint64_t> commands_per_second{0};
  ResettableCount received_bytes;
  ResettableCount sent_bytes;
  ResettableCount rejected_connections;
  ResettableCount evicted_connections;
  StripedCounter leased_reads;
  StripedHistogram latency{LatencyBounds()};
  std::atomic<uint64_t> connections{0};
  std::atomic<uint64_t> accepted_connections{0};
  std::atomic<int64_t> tracking_clients{0};
  std::atomic<int64_t> subscribed_clients{0};
  std::atomic<int64_t> watching_clients{0};
  std::atomic<uint64_t> last_subscriber_id{0};
  SlowLog slow_log;
  std::shared_ptr<ConnectionPacer> pacer;  // null without a listener
  StripedCounter dropped_connections;      // for their number or their memory
  std::atomic<int64_t> held_bytes{0};  // of all connections, as their threads have published them
  std::atomic<int64_t> turn_waiters{0};

  std::atomic<uint64_t> name_changes{0};  // rises when a named connection appears or ends
  std::atomic<size_t> tracked_bytes{0};
  std::atomic<size_t> tracked_keys{0};  // once for each connection that tracks them
  std::atomic<int64_t> outage_logged_s{0};
  // INFO subtracts these, which CONFIG RESETSTAT has taken. The metrics keep rising.
  std::atomic<uint64_t> reset_connections{0};
  std::atomic<uint64_t> reset_hits{0};
  std::atomic<uint64_t> reset_misses{0};
  std::atomic<uint64_t> reset_evicted{0};
  std::atomic<uint64_t> reset_expired{0};

  uint64_t CommandsExecuted() const {
    uint64_t sum = 0;
    for (const CommandCounts& counts : commands) sum += counts.calls.total();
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
  serving::Activity& activity;
  std::shared_ptr<gateway::CallPath> calls;
  const ClusterMode& cluster_mode;
  // Visits the connections of all threads, one thread at a time, and then runs `done` on this one.
  // The connection with the id `caller` is closed only after its reply.
  std::function<void(uint64_t caller, ClientVisitor visit, Task done)> visit_clients;
  // Visits the running scripts in the same way.
  std::function<void(ScriptPool::Visitor visit, Task done)> visit_scripts;
  int port = 0;  // 0: the gateway has no listener, as in the simulator

  // With less than 2 GiB, connections take about half of the gateway's memory at most.
  uint64_t connections_max() const {
    const uint64_t full = authenticator != nullptr ? kConnectionsMax : 3 * kConnectionsMax;
    return std::min<uint64_t>(kConnectionsMax, gateway::BufferLimit(full, 1024));
  }
  const char* mode() const { return cluster_mode.address.has_value() ? "cluster" : "standalone"; }
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CLIENT_STATE_H_
