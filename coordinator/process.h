// Process runs a coordinator with its client ports and jobs on the real machine. ring-coordinator
// and `ringleader start` share it.
//
// The main thread calls the methods in their order, except that ListenForClients may follow Start.
// After an error it only destroys the object; ExitCodeOf gives the exit code.
#ifndef RINGLEADER_COORDINATOR_PROCESS_H_
#define RINGLEADER_COORDINATOR_PROCESS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "access/access_control.h"
#include "access/oidc/key_sources.h"
#include "common/net/in_process_calls.h"
#include "common/options/options.h"
#include "common/server/process_security.h"
#include "coordinator/outside_services.h"
#include "coordinator/placement/balancer.h"
#include "gateway/settings.h"

namespace ringleader::coordinator {

struct ProcessSettings {
  std::string data;
  std::string name;
  int64_t id = 0;
  std::vector<std::string> coordinators = {"127.0.0.1:7000"};
  std::string advertise;
  bool joins = false;
  bool is_standalone = false;  // it runs in `ringleader start`, and joins as a standby
  bool is_temporary = false;
  bool joins_itself = false;  // --join of `ringleader start` has this process's own address
  std::string node_address;   // of the node in the same process
  std::string listen;
  std::string admin_listen;
  gateway::GatewaySettings gateway;
  std::string cluster = "ringleader";
  int64_t partitions = 0;
  int64_t replicas = 3;
  int64_t dead_after_s = 300;
  int64_t split_bytes = static_cast<int64_t>(BalancerOptions().splits.bytes);
  int64_t split_load = static_cast<int64_t>(BalancerOptions().splits.load);
  int64_t split_load_for_s = 300;
  bool enforce_throughput = false;
  int64_t shard_period_s = kShardPeriodDefault / std::chrono::seconds(1);
  OutsideServices outside;
  std::string region;
  SecuritySettings security;
  access::AccessSettings access;
  oidc::KeySources issuers;
  InProcessCalls* in_process = nullptr;  // reaches the servers of the same process

  void DefineJobs(OptionSet& options);
  void DefineThroughput(OptionSet& options);
  // These return the option, or its default for this `id`.
  std::string Advertise() const;
  std::string Listen() const;
  std::string AdminListen() const;
};

class Process {
 public:
  enum class Stage {
    // A coordinator among others reaches the first at once, and the second when it has the map.
    kLeading,  // it leads the metadata, so nodes can register
    kServing,  // the leader of every partition has reported to it
  };

  explicit Process(ProcessSettings settings);
  ~Process();

  // Loads the secrets and binds the admin port. It does not open the data.
  absl::Status Prepare();
  // Binds the DynamoDB and Redis ports.
  absl::Status ListenForClients();
  // Opens the data and serves gRPC.
  absl::Status Start();
  // Returns once the stage is reached, or `gives_up` returns true.
  absl::Status Await(Stage stage, Duration wait_max, absl::FunctionRef<bool()> gives_up);
  void ServeClients();
  // Finishes the open requests and transfers leadership.
  void StopClients();

 private:
  struct Parts;

  const std::unique_ptr<Parts> parts_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PROCESS_H_
