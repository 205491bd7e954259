// Runs a node on the real machine. ring-node and `ringleader start` share it.
#ifndef RINGLEADER_NODE_PROCESS_H_
#define RINGLEADER_NODE_PROCESS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "access/access_control.h"
#include "common/net/in_process_calls.h"
#include "common/server/process_security.h"
#include "node/node.h"

namespace ringleader {

inline constexpr int64_t kElectionTicksMin = 5;

struct NodeFlags {
  std::string data;
  std::string name;
  std::string listen = "127.0.0.1:7100";
  std::string advertise;
  std::string admin_listen = "127.0.0.1:9100";
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  std::string zone;
  std::string cluster;
  std::string read_mode = "lease";
  int64_t tick_ms = 100;
  int64_t election_ticks = 10;
  double clock_drift = 0.01;
  int64_t memory_bytes = 0;
  std::optional<int64_t> cache_bytes;
  std::optional<int64_t> memtable_bytes;
  int64_t replay_bytes = static_cast<int64_t>(CheckpointOptions().replay_bytes);
  int64_t free_bytes_min = 256 << 20;
  int64_t appliers = 0;
  int64_t compactors = 0;
  int64_t drain_s = 10;
  double hash_pass_h = 24;
  int64_t scrub_period_h = 24;
  std::string client_leases = "on";
  int64_t client_lease_term_ms = 1000;
  int64_t index_wait_ms = 1000;
  SecuritySettings security;
  access::AccessSettings access;
  InProcessCalls* in_process = nullptr;  // reaches the servers of the same process
};

// Starts the node, calls `while_serving`, and stops the node when that returns. Returns the exit
// code. It blocks SIGTERM and SIGINT in the calling thread.
int ServeNode(const NodeFlags& flags, absl::FunctionRef<void()> while_serving);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PROCESS_H_
