// GatewayWorkload drives both protocols through the gateways, and checks what comes back:
//
//   registers  The history of each key is linearizable, whichever gateways and caches served it.
//   bank       Every snapshot of the accounts sums to zero and has every acknowledged transfer.
//   names      A shard or an index that one gateway has shown exists at every gateway.
//
// Not thread-safe. Prepare, Finish and Check wait, so no event may call them.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_WORKLOAD_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_WORKLOAD_H_

#include <array>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/checkers/linearizability.h"
#include "tests/simulation/gateways/gateway_clients.h"

namespace ringleader::simulation {

struct GatewayWorkloadOptions {
  int keys = 4;   // registers of each protocol
  int lanes = 6;  // clients with one request under way each
  Duration pause_max = std::chrono::milliseconds(100);
  bool follows_names = true;
  bool has_large_values = false;  // they take the bulk threads' paths
};

class GatewayWorkload {
 public:
  GatewayWorkload(ClusterWorld& world, GatewayClients& clients,
                  const GatewayWorkloadOptions& options)
      : world_(world),
        clients_(clients),
        options_(options),
        random_(world.simulation().random().Fork()) {}

  // Creates the tables.
  void Prepare();
  void Start();
  // Adds the index that the lanes query.
  void AddIndex();
  // Stops the lanes and waits for their requests.
  void Finish();
  // Changes and reads every register and the bank, and repeats each request until it is served.
  void UseEverything();
  void Check();

  uint64_t succeeded() const { return succeeded_; }

 private:
  enum Protocol : uint8_t { kDynamoDb, kRedis };
  using Done = GatewayClients::Done;
  struct Transfers {
    int64_t acknowledged = 0;
    int64_t possible = 0;  // sent, and not known to have failed
  };

  void Lane();
  void UseRegister(Protocol protocol, int key, RegisterOperation operation, const Done& done);
  void UseLongList(const Done& done);
  // Returns a callback that completes `event` and adds it to the history of `name`.
  Done Recorder(const std::string& name, RegisterEvent event, const Done& done);
  void Transfer(Protocol protocol, const Done& done);
  void Audit(Protocol protocol, const Done& done);
  void FollowShard(const Done& done);
  void QueryIndex(const Done& done);

  ClusterWorld& world_;
  GatewayClients& clients_;
  const GatewayWorkloadOptions options_;
  Random random_;
  std::map<std::string, std::vector<RegisterEvent>> histories_;
  std::map<std::string, int64_t> last_seen_;
  std::array<Transfers, 2> transfers_;  // by protocol
  std::string stream_arn_;
  bool has_seen_index_ = false;
  bool is_stopped_ = true;
  int lanes_running_ = 0;
  int64_t clock_ = 0;  // orders calls and returns
  uint64_t succeeded_ = 0;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_WORKLOAD_H_
