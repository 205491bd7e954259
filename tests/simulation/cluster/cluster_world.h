// A whole simulated cluster: coordinators, storage nodes and processes with the client library,
// each on a machine with disk, clock, threads and network of its own. Everything from the log's
// bytes and LevelDB's files to the client's frames is the production code, assembled as main.cc
// does; only the seams are simulated.
//
// Watches over every run what must hold whatever happens (cluster_observer.h), and the gate of the
// client cache (cluster_gate.h).
//
// Not thread-safe: one simulation, one thread. Methods that wait (blocking_waits.h) are called
// between events, never from one.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_WORLD_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_WORLD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/connection/connection.h"
#include "common/base/check.h"
#include "coordinator/coordinator.h"
#include "coordinator/job_host.h"
#include "coordinator/placement/placement.h"
#include "node/node.h"
#include "tests/simulation/cluster/cluster_gate.h"
#include "tests/simulation/cluster/cluster_members.h"
#include "tests/simulation/cluster/cluster_observer.h"
#include "tests/simulation/cluster/cluster_tolerance.h"
#include "tests/simulation/env/blocking_waits.h"
#include "tests/simulation/env/simulated_encryption.h"
#include "tests/simulation/env/simulated_file_system.h"
#include "tests/simulation/env/simulated_network.h"
#include "tests/simulation/env/simulated_object_store.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::simulation {

struct ClusterOptions {
  int coordinators = 3;
  int spare_coordinators = 0;  // they run, and wait to be added
  int nodes = 4;
  int nodes_max = 5;  // the rest join later
  int clients = 3;
  int zones = 1;
  uint32_t partitions = 4;
  uint32_t replicas = 3;
  uint32_t first_replicas =
      0;                     // if not 0, the cluster starts with these and reaches `replicas` later
  bool times_syncs = false;  // the log measures the time of its syncs, so a slow disk is reported
  bool encrypts = false;     // servers encrypt their data, from their first start or a later one
  Duration task_time_max = std::chrono::microseconds(100);
  Duration sync_time_max{0};         // of a log's thread, where it is longer
  double clock_rate_spread = 0.004;  // each clock runs at 1 +- this
  bool gate_ends_run = true;   // that it was broken; otherwise what comes of it is seen as well
  Duration clock_step_max{0};  // both of a machine's clocks may gain this at once
  Duration clock_steps_apart = std::chrono::seconds(12);
  coordinator::BalancerOptions balancer;
  Duration shard_period = coordinator::kShardPeriodDefault;
  // For each node and coordinator; what belongs to one machine is filled in.
  NodeOptions node;
  // Of the client cache's leases, of the nodes in turn; a restarted one takes the next. Not empty.
  std::vector<Duration> lease_terms = {LeaseOptions().lease_term};
  replication::RuntimeOptions coordinator_runtime;
  std::vector<RoutePolicy> routes;    // of the clients, in turn; not empty
  std::vector<uint64_t> cache_bytes;  // of the clients' caches, in turn; not empty
  std::vector<client::CacheLaneOptions> lanes = {client::CacheLaneOptions()};  // likewise
  bool watches = false;           // each client that caches is told what it holds no longer
  uint64_t door_cache_bytes = 0;  // of each coordinator's cache
  Duration request_timeout = std::chrono::seconds(5);
  Duration attempt_timeout = std::chrono::seconds(3);
  std::optional<backup::JobLimits> jobs;  // without them, the coordinators run no jobs
  std::shared_ptr<triggers::TriggerTargets> trigger_targets;  // set together with `jobs`
  std::string directory_id;                // of each coordinator; empty: its path
  ObjectStore* backup_location = nullptr;  // of another world; null: this one has its own
  // With `jobs`: returns the options of a coordinator. Null: the cluster belongs to no region.
  std::function<regions::RegionOptions(HostId)> region;
  VersionRange coordinator_versions;                      // the cluster forms at the newest
  Duration watch_period = std::chrono::milliseconds(20);  // of the checks that read every replica
};

enum class MachineKind { kCoordinator, kNode, kClient };
// Machines are numbered from these on; coordinators from 1.
inline constexpr HostId kNodeHosts = 100, kClientHosts = 200;

// A machine. Its disk and clock survive the process.
struct ClusterMachine {
  HostId host = 0;
  MachineKind kind = MachineKind::kNode;
  uint64_t number = 0;  // among its kind, from 1
  std::string address;
  std::unique_ptr<SimulatedFileSystem> disk;
  std::unique_ptr<SimulatedClock> clock;
  std::unique_ptr<SimulatedEncryption> encryption;  // null: it never encrypts
  Duration sync_time_max{0};  // of its log's thread, where it is longer than of the others

  // The process; all null while it is down.
  std::unique_ptr<SimulatedThreads> threads;
  std::unique_ptr<Network> network;  // a client's is its connection's own
  std::unique_ptr<Node> node;
  std::unique_ptr<coordinator::Coordinator> coordinator;
  std::unique_ptr<coordinator::JobHost> jobs;
  std::unique_ptr<client::Connection> connection;
  bool ending = false;   // a client's connection is being destroyed, which takes time
  bool failed = false;   // it said that it has to end
  bool leaving = false;  // it was asked to hand its leaderships over and end: it leads nothing more
  // Of a coordinator that starts without a place in the list.
  std::optional<coordinator::v1::RejoinRequest::Join> join;
  bool may_be_removed = false;  // a coordinator, which then ends itself
  uint64_t starts = 0;
  std::map<std::string, uint64_t> struck_at_start;  // what its disk had done by then
  Duration may_step_at{0};  // virtual time from when its clocks may gain a step again
  Duration resumed_at{0};   // when it last went on after it had stood still
  absl::Status refused;     // why the last start did not succeed, or what the process ended with
  bool wiped = false;       // once in the run
  bool harmed = false;      // what its disk was told to keep may be gone
  bool damaged = false;     // files of its disk were changed
  uint64_t cut_start_after = 0;  // disk operations of the next start until power fails; 0: it won't

  // Returns the file system for a process that starts.
  absl::StatusOr<FileSystem*> OpenFiles(const DataDirectory& directory) const {
    if (encryption == nullptr) return disk.get();
    return encryption->Start(*disk, directory);
  }
  bool up() const { return node != nullptr || coordinator != nullptr || connection != nullptr; }
  // What its disk was told to keep may be gone, or be given up for gone.
  bool MayHaveLost() const { return harmed || MayBeEmptied() || disk->Struck("disk: failed read"); }
  // When its process says DATA_LOSS, an operator empties the disk.
  bool MayBeEmptied() const { return damaged || disk->Struck("disk: misdirected write"); }
  const replication::Runtime* runtime() const {
    if (node != nullptr) return node->runtime();
    return coordinator != nullptr ? coordinator->runtime() : nullptr;
  }
};

std::string MembersText(const replication::Configuration& members);

class ClusterWorld {
 public:
  ClusterWorld(Simulation& simulation, const ClusterOptions& options);
  // Ends every process. Time passes meanwhile, so what has set events outlives this.
  ~ClusterWorld();

  // Starts everything but the nodes that join later. The cluster forms as time passes.
  void Create();

  // Process and machine.
  void Start(HostId host);  // a start that fails (a broken disk) leaves it down
  void StartLater(HostId host, Duration delay);  // until it works
  void Kill(HostId host);  // the process only: what was written stays. A client's takes some time
  void CutPower(HostId host);  // what was not synced may be gone
  void Wipe(HostId host);      // down, with an empty disk
  // Wipes every coordinator. The checks start again with the group that they form next.
  void WipeCoordinators();
  // Makes the coordinators that start from now on able to run every cluster version.
  void InstallNewestBuild() { coordinator_versions_ = {}; }
  // All that was ever written, and when, becomes part of the run's trace.
  void TraceDisks();
  // Its log takes up to this for a write, until it is told otherwise.
  void SlowDisk(HostId host, Duration sync_time_max);
  // Its state takes up to this for each step instead, and the log is fast.
  void SlowState(HostId host, Duration step_time_max);
  // Its two clocks for durations gain up to clock_step_max, if the bound on drift allows another
  // step. False: it does not.
  bool StepClock(HostId host);
  void Pause(HostId host);
  void Resume(HostId host);
  ClusterMachine& machine(HostId host) { return *machines_.at(host); }
  // Its disk may be harmed for good: all that its groups need beside it is whole.
  bool OthersAreWhole(HostId host) const { return MembersOf(host).OthersAreWhole(host); }
  // Of a kind, in the order of their numbers.
  std::vector<HostId> Hosts(MachineKind kind) const;
  client::Connection& connection(int client);
  client::Connection& administration();
  // Its process runs: what is in its memory can be looked at.
  bool ClientRuns(int client);
  // It has not stood still since.
  bool ClientRanSince(int client, Duration since);
  // Told when a client's process is killed, before its calls end: what it has under way nobody
  // hears of any more.
  void OnClientKilled(std::function<void(int client)> told) { client_killed_ = std::move(told); }

  // Told with ClusterOptions::watches.
  void OnInvalidated(
      std::function<void(int client, absl::string_view table, const Item& key)> told) {
    invalidated_ = std::move(told);
  }

  // Adds the caches of processes that the world does not own to the check of the gate.
  void WatchCaches(std::function<std::vector<CachingProcess>()> more) {
    more_caches_ = std::move(more);
  }

  // The host of the coordinator that leads the metadata; 0: none does.
  HostId MetadataLeader() const;
  replication::Term MetadataTerm() const;  // of that; 0: none
  // The host of the node whose replica serves as the partition's leader; 0: none does.
  HostId LeaderOf(replication::GroupId partition) const;
  // Those that run or stand still.
  std::vector<CachingProcess> CachingProcesses() const;
  // As the leading coordinator has them; empty: none leads.
  std::map<uint64_t, coordinator::v1::PartitionRecord> Partitions() const;
  std::vector<uint64_t> NodesIn(coordinator::v1::NodeState state) const;
  // The host at a node's address, by the leading coordinator's metadata; 0: unknown.
  HostId HostOf(uint64_t node) const;
  // Another node has its address, by the same metadata.
  bool IsReplaced(uint64_t node) const;

  // Whether the key's partition has no leader, an entry in doubt on one node and nothing of a
  // voter, or no state, on another: the fault model promises no service then. Counted.
  bool StandsStillInDoubt(absl::string_view table, const AttributeValue& key);
  // Everybody is well: all are up, `ringctl health` has nothing to say, nothing moves. Waits.
  bool Healthy(std::string* why_not);
  // Every partition has the members that its plan names, spread over zones as far as the nodes that
  // are alive allow; replicas and leaders are even.
  bool Placed(std::string* why_not) const;
  // Every replica of every partition holds the same items, by an eventually consistent scan of
  // each. Waits.
  bool ReplicasAgree(absl::string_view table, std::string* why_not);
  // Every coordinator's copy of the metadata is the same.
  // While jobs keep writing, each may show that image at another call with the same `seen`.
  using SeenImages = std::map<std::string, std::set<HostId>>;
  bool CoordinatorsAgree(std::string* why_not, SeenImages* seen = nullptr) const;
  // Sends one request to a node, from a host that no fault touches. Waits.
  absl::StatusOr<data::v1::Response> Ask(HostId host, const data::v1::Request& request);

  SimulatedNetwork& network() { return network_; }
  SimulatedObjectStore& backup_location() { return backup_location_; }
  Simulation& simulation() { return simulation_; }
  const ClusterOptions& options() const { return options_; }

  // What broke first, with the virtual time; empty if nothing did.
  const std::string& violation() const { return violation_; }
  // The gate, where that does not end the run.
  const std::string& gate_violation() const { return gate_violation_; }
  void Violation(const std::string& what);
  uint64_t elections() const { return invariants_.elections(); }
  // How often what is rare happened in the processes, those that have ended included.
  std::map<std::string, uint64_t> Happened();

 private:
  // Of a server.
  const ClusterMembers& MembersOf(HostId host) const {
    CHECK_LE(host, kClientHosts);
    return host > kNodeHosts ? nodes_ : coordinators_;
  }
  ClusterMembers& MembersOf(HostId host) {
    return const_cast<ClusterMembers&>(std::as_const(*this).MembersOf(host));
  }
  std::vector<std::string> AllCoordinators() const;
  void AddMachine(MachineKind kind, uint64_t number);
  absl::Status StartNode(ClusterMachine& machine);
  absl::Status StartCoordinator(ClusterMachine& machine);
  void StartClient(ClusterMachine& machine);
  void KillClient(ClusterMachine& machine);
  void ForgetDisk(const ClusterMachine& machine);
  void Watch();
  void CheckTolerance(ClusterMachine& leader);
  std::unique_ptr<SimulatedFileSystem> NewDisk(HostId host);
  void EndSoon(HostId host);
  void JudgeEnd(const ClusterMachine& machine);
  std::string AtThisTime(const std::string& what) const;
  void LogState() const;
  void GateViolation(const std::string& what);
  bool HasItsMembers(const coordinator::v1::Partition& planned, size_t nodes_alive,
                     std::string* why_not) const;
  bool Balanced(const std::vector<coordinator::PlacementNode>& nodes, std::string* why_not) const;
  static ClusterMembers::Views ViewsOf(const replication::Runtime& runtime);
  GroupInvariants::Replicas ReplicasOf(MachineKind kind) const;
  void Observe(const ClusterMachine& machine);
  // One page after the other, of one replica.
  absl::StatusOr<std::string> Dump(HostId host, absl::string_view table, uint64_t partition);

  Simulation& simulation_;
  const BlockingWaits waits_;
  const ClusterOptions options_;
  VersionRange coordinator_versions_ = options_.coordinator_versions;
  Random random_;
  SimulatedNetwork network_;
  SimulatedObjectStore backup_location_{simulation_};
  std::map<HostId, std::unique_ptr<ClusterMachine>> machines_;
  std::vector<std::string> coordinator_addresses_;
  std::unique_ptr<Network> observer_;  // a place in the network that no fault touches
  ClusterGate gate_;
  ClusterObserver invariants_;
  ToleranceCheck tolerance_;
  Duration tolerance_checked_{0};
  ClusterMembers coordinators_;
  ClusterMembers nodes_;
  std::function<void(int client)> client_killed_;
  std::function<void(int client, absl::string_view table, const Item& key)> invalidated_;
  std::function<std::vector<CachingProcess>()> more_caches_;
  std::string violation_;
  std::string gate_violation_;
  std::map<std::string, uint64_t> happened_;  // in processes that have ended, and seen from outside
};

// Nobody was there, or too much to do, or no time left.
inline bool IsRefusalOfAFault(ErrorKind kind) {
  return kind == ErrorKind::kUnavailable || kind == ErrorKind::kThrottled ||
         kind == ErrorKind::kDeadline;
}

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_WORLD_H_
