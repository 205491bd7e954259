// A storage node, assembled from the seams: the production process gives it the machine's, the
// simulator its own.
//
//   data directory
//     lock, identity         whose this is (identity.h)
//     peers, address         where the other nodes and this one were (peers.h)
//     scrub-position         scrub.h
//     plans/                 token ranges of replicas made by plans (partition_factory.h)
//     log/, groups/, outgoing/   replication/runtime/runtime.h
//
// Start opens what is there and serves it at once; a node that was never registered waits for a
// coordinator to give it an id. Executors: `node` (everything here), the runtime's, a few for
// compactions, one for what must not wait behind those, one that waits for the compactions of
// deleted ranges, and one that reads for the scrub.
//
// Threads: Start, the destructor, and Drain from the owner; the rest is internal.
#ifndef RINGLEADER_NODE_NODE_H_
#define RINGLEADER_NODE_NODE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/serving/activity/inspector.h"
#include "common/env/random.h"
#include "common/process/cluster_version.h"
#include "common/server/admin_server.h"
#include "common/server/clock_echoes.h"
#include "leveldb/cache.h"
#include "node/maintenance/checkpointer.h"
#include "node/maintenance/task_rounds.h"
#include "node/membership/agent.h"
#include "node/membership/changing_tables.h"
#include "node/membership/child_creator.h"
#include "node/membership/contact_check.h"
#include "node/membership/demand_meter.h"
#include "node/membership/disaster_guard.h"
#include "node/membership/disk_space.h"
#include "node/membership/drainer.h"
#include "node/membership/identity.h"
#include "node/membership/kept_metadata.h"
#include "node/membership/peer_links.h"
#include "node/membership/peers.h"
#include "node/membership/processor_report.h"
#include "node/membership/repairs.h"
#include "node/partition/partition_factory.h"
#include "node/search/search_pool.h"
#include "node/service/cache_service.h"
#include "node/service/courier.h"
#include "node/service/data_service.h"
#include "node/service/service_router.h"
#include "node/storage/reads/read_pool.h"
#include "node/storage/storage_metrics.h"
#include "replication/runtime/runtime.h"

namespace ringleader {

struct NodeOptions {
  std::string data;
  std::string listen;     // host:port; port 0: any
  std::string advertise;  // host:port by which others reach it
  std::string admin_address;
  std::string zone;
  VersionRange versions;   // that this build can run
  uint64_t formation = 0;  // expected; 0: whatever the coordinators say
  AgentOptions agent;
  replication::RuntimeOptions runtime;  // what is this node's own is filled in
  PartitionOptions partition;
  AdmissionOptions admission;
  TableQueueOptions table_queues;
  DataServiceOptions service;
  CacheSessionsOptions cache_sessions;
  CacheServiceOptions cache_service;
  Service* audit_trail = nullptr;  // serves ringleader.audit.v1.Trail; null in an open cluster
  ProcessProbes process;
  bool probes_links = false;
  bool lacks_master_keys = false;  // an encrypted cluster refuses such a node if it is new
  SearchPoolOptions searches;
  ReadPoolOptions reads;
  ScrubOptions scrub;
  CheckpointOptions checkpoint;
  uint64_t block_cache_bytes = 256 << 20;
  // These four are for all replicas together (storage_budgets.h).
  uint64_t memtable_bytes = 256 << 20;
  uint64_t recent_items_bytes = 128 << 20;
  uint64_t open_tables_bytes = 256 << 20;
  uint64_t open_tables_max = 16384;
  int compactors = 2;
  int64_t slow_step_us = 100;  // StorePlace
  // Expiry and the counting of items share this rate, and backfills have as much again.
  uint64_t walk_bytes_per_second = 16 << 20;
  // Writes are refused while the disk has less free than this.
  uint64_t free_bytes_min = 256 << 20;
  Duration maintain_period = std::chrono::milliseconds(100);
  // A restarted node that no coordinator has checked takes calls after this time. Its replicas then
  // follow their leaders, but stay unchecked (membership/disaster_guard.h).
  Duration start_check_wait = std::chrono::seconds(5);
  // Gets the coordinators that the node has learned of, at its start and with each new copy of the
  // metadata.
  std::function<void(std::vector<std::string>)> on_coordinators;
  // Told on some thread, at most a few times, when the process has to end.
  std::function<void(const absl::Status&)> on_fatal;
};

class Node {
 public:
  // UNAVAILABLE: the data directory is in use. FAILED_PRECONDITION: the port is taken, the
  // directory belongs to another cluster or to a newer build. DATA_LOSS: damaged.
  static absl::StatusOr<std::unique_ptr<Node>> Start(const NodeOptions& options,
                                                     const replication::RuntimeSeams& seams,
                                                     Random random);
  // Stops at once, as a crash would, but for what is durable.
  ~Node();

  int port() const { return listener_->port(); }

  // Hands every leadership over; `done` is called when none is left or `timeout` has passed, with
  // how many were left.
  void Drain(Duration timeout, std::function<void(size_t)> done);

  // What the admin pages show; the node outlives the server that they are attached to.
  AdminHost Admin();

  // What runs here, for observers in tests; null until the node is in a cluster.
  const replication::Runtime* runtime() const { return runtime_.get(); }
  const Registry& registry() const { return registry_; }

 private:
  // Refuses calls until the runtime is open.
  class Gate;

  Node(const NodeOptions& options, const replication::RuntimeSeams& seams, Random random);
  absl::Status Open();
  absl::Status OpenRuntime();
  // Opens the runtime that Open has left closed, once the cluster has a version that this build
  // runs.
  absl::Status OpenOlderData();
  void OpenCacheService(CacheService::FindReplica find);
  PartitionPlace PlaceOfPartitions();
  AgentHost MakeHost();
  void OpenGateIfAllowed();
  void Maintain();
  void MaintainPartitions();
  void Pace(Duration elapsed);
  void FollowCatchUp();
  void ReportSoon();

  // node_metrics.cc: tasks of `executor_`
  void Collect(MetricSink& sink) const;
  std::vector<std::string> Missing() const;

  // node_orders.cc: tasks of `executor_`
  coordinator::v1::RegisterRequest Introduce() const;
  bool Registered(const coordinator::v1::RegisterResponse& response);
  coordinator::v1::NodeReport Report();
  void ReportReplica(replication::Replica& replica, coordinator::v1::ReplicaReport* report) const;
  void ReportTables(replication::GroupId group, coordinator::v1::ReplicaReport* report) const;
  void CarryOut(const coordinator::v1::NodeOrders& orders);
  void Create(const coordinator::v1::CreateReplica& order);
  void Change(const coordinator::v1::ChangeMembers& order);
  void Destroy(const coordinator::v1::DestroyReplica& order);
  void ApplySchemas(const coordinator::v1::NodeOrders& orders);
  void Seal(const coordinator::v1::SealPartition& order);
  void CloseShard(const coordinator::v1::CloseShard& order);
  void Outdated(const std::string& why);
  void TakeClusterVersion(uint32_t version);
  void TakeMap(const coordinator::v1::MapUpdate& update);
  void FindPeers();
  void StoreAddresses();
  void AnnounceCoordinators() const;

  const NodeOptions options_;
  const replication::RuntimeSeams seams_;
  Random random_;
  std::unique_ptr<FileLock> lock_;
  Instant alone_since_;  // when it was taken
  NodeIdentity identity_;
  std::unique_ptr<KeptMetadata> kept_metadata_;
  PeerAddresses peers_;
  std::optional<PeerAddresses> saved_peers_;  // what the file has, unless that is distrusted
  bool has_stored_address_ = false;           // peers.h
  uint64_t process_ = 0;                      // RegisterRequest.process
  ChangingTables changing_tables_;
  Registry registry_;
  Admission admission_;
  DiskSpace disk_{{options_.data, options_.free_bytes_min, options_.runtime.replica.disk_stall_max},
                  seams_.file_system,
                  registry_,
                  admission_};
  ClockEchoes clock_echoes_{seams_.clock};
  mutable serving::Activity activity_{seams_.clock};
  serving::Inspector inspector_{activity_, options_.process};
  CapacityLimits capacity_{seams_.clock};
  TableQueues queues_{options_.table_queues, seams_.clock};
  DemandMeter demand_{seams_.clock.Now(), registry_, activity_};
  ProcessorReport processor_{options_.process.measure_processor, options_.compactors,
                             seams_.clock.Now()};
  Checkpointer checkpointer_{options_.checkpoint};
  TaskRounds maintenance_;
  CacheSessions cache_sessions_;
  StorageMetrics storage_metrics_;
  BackgroundWork background_{seams_.clock, options_.walk_bytes_per_second};
  ReadPool reads_{options_.reads, options_.block_cache_bytes, seams_.threads, seams_.clock};
  SearchPool searches_{options_.searches, seams_.threads, seams_.clock};
  std::unique_ptr<Courier> courier_;
  std::unique_ptr<leveldb::Cache> block_cache_;
  std::unique_ptr<StorageBudgets> budgets_;
  std::unique_ptr<Executor> flusher_;
  std::unique_ptr<Executor> reclaimer_;
  std::shared_ptr<Executor> executor_;
  std::unique_ptr<PartitionFactory> factory_;
  std::unique_ptr<DataService> data_;
  std::unique_ptr<CacheService> cache_;
  std::unique_ptr<replication::Runtime> runtime_;
  std::unique_ptr<DisasterGuard> guard_;
  std::unique_ptr<ChildCreator> children_;
  std::unique_ptr<Repairs> repairs_;
  std::unique_ptr<Drainer> drainer_;
  std::unique_ptr<ContactCheck> contact_;
  std::unique_ptr<Gate> gate_;
  std::unique_ptr<Listener> listener_;
  std::unique_ptr<Agent> agent_;
  std::unique_ptr<PeerLinks> links_;  // null: they are not probed
  bool is_gate_open_ = false;
  // The groups whose voters were here at the start and have not reached their leaders since.
  std::set<replication::GroupId> catching_up_;
  Instant gate_opened_;
  Instant started_;
  Instant coordinators_heard_;  // meaningful if ever_heard_
  Instant statistics_reported_;
  Instant maintained_ = seams_.clock.Now();
  std::atomic<bool> is_report_posted_ = false;
  bool ever_heard_ = false;
  uint64_t map_version_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_NODE_H_
