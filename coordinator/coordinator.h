// A coordinator, assembled from its seams: what main.cc runs over the machine, and the simulator in
// virtual time.
//
// It listens at once, finds its place among the others (formation.h), and only then opens its log:
// the log belongs to the formation. From there it follows the metadata, answers, and leads when its
// replica is elected.
//
// Executors: one control executor carries everything but replication and the data door, which have
// their own.
#ifndef RINGLEADER_COORDINATOR_COORDINATOR_H_
#define RINGLEADER_COORDINATOR_COORDINATOR_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/serving/activity/inspector.h"
#include "common/env/executor.h"
#include "common/net/unary_client.h"
#include "common/net/unary_server.h"
#include "common/server/admin_server.h"
#include "coordinator/bootstrap/formation.h"
#include "coordinator/borrowed_metadata.h"
#include "coordinator/control/director.h"
#include "coordinator/control/opening.h"
#include "coordinator/control/relocation.h"
#include "coordinator/metadata/metadata_scrub.h"
#include "coordinator/metadata/metadata_store.h"
#include "coordinator/service/services.h"
#include "gateway/data/data_door.h"
#include "replication/runtime/runtime.h"

namespace ringleader::iam {
class Authenticator;
}  // namespace ringleader::iam

namespace ringleader::coordinator {

class AccessService;
class GatewayService;

struct CoordinatorOptions {
  std::string cluster = "ringleader";  // its name; data of another is refused
  // This coordinator's place in `addresses`, from 1. With 0, its directory or the cluster gives it
  // an id, and it founds a cluster only if `addresses` holds nothing but `own_address`.
  uint64_t number = 1;
  std::vector<std::string> addresses;  // of all coordinators, in the same order everywhere
  std::string own_address;             // required with number 0, and otherwise unused
  v1::RejoinRequest::Join join = v1::RejoinRequest::JOIN_WAIT;
  std::string name;           // for people; may be empty
  std::string admin_address;  // at which others reach its admin pages
  bool is_temporary = false;  // its data is not synced, so no other coordinator may join
  std::string listen;         // empty: its own address
  std::string directory;
  std::string directory_id;  // differs for a copy on the same machine; empty: `directory`
  uint32_t partitions = 64;  // a power of two; 0: few, and more as nodes join
  uint32_t replicas = 3;
  VersionRange versions;  // that this build can run
  BalancerOptions balancer;
  bool enforces_throughput = false;
  Duration shard_period = kShardPeriodDefault;  // of streams; 0: shards stay open
  gateway::DataDoorOptions data;
  Duration found_delay{0};  // see FormationOptions
  v1::ProcessState state;   // its shared settings, and the node of the same process
  ProcessProbes process;
  Duration scrub_period = std::chrono::hours(1);
  // A secured coordinator has both, and data.server.authorizer. They outlive it.
  iam::Authenticator* authenticator = nullptr;
  Service* audit_trail = nullptr;
  std::function<absl::StatusOr<std::string>(const std::string&)> issuer_keys;  // oidc::KeySetLoader
  replication::RuntimeOptions runtime;  // cluster, node and directory are filled in
  // Told once, on any executor: what is on disk is unknown, or the data can't be used. The process
  // must end.
  std::function<void(const absl::Status&)> on_fatal;
};

class Coordinator {
 public:
  // The seams outlive it. Errors as IdentityFile::Open, and FAILED_PRECONDITION if the address
  // can't be bound; INVALID_ARGUMENT: the options contradict each other.
  static absl::StatusOr<std::unique_ptr<Coordinator>> Start(const CoordinatorOptions& options,
                                                            const replication::RuntimeSeams& seams,
                                                            Random random);
  // Stops at once, as a crash would, but for what is durable.
  ~Coordinator();

  // Before the end: gives back what is leased to this coordinator, and hands the metadata's
  // leadership to another one if this one has it and there is one. `done` runs on the control
  // executor when it has, or gave up. Any thread.
  void HandOver(Task done);

  // What the admin pages show; the coordinator outlives the server that they are attached to.
  AdminHost Admin();

  Executor& control() { return *control_; }
  // On the control executor, or while none of its tasks runs.
  const MetadataStore& store() const { return *store_; }
  const v1::CoordinatorIdentity& identity() const { return identity_->identity(); }
  const MemberList& members() const { return formation_->members(); }
  // Returns why this coordinator is not ready; empty if it is.
  std::vector<std::string> Missing() const;
  ClusterService& cluster_service() { return *cluster_service_; }
  // Sets the server of the calls that assign jobs to this coordinator.
  void SetJobWorker(UnaryServer worker) { job_worker_.serve = std::move(worker); }
  size_t watchers() const { return director_->watchers(); }
  const gateway::DataDoor& data_door() const { return *data_door_; }
  gateway::DataDoor& data_door() { return *data_door_; }
  // Returns null in an open cluster.
  AccessService* access_service() { return access_service_.get(); }
  // Null until this coordinator has found its place among the others.
  const replication::Runtime* runtime() const { return runtime_.get(); }

 private:
  struct JobWorker : Service {
    absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;
    Executor* control = nullptr;
    UnaryServer serve;  // belongs to that executor
  };

  Coordinator(const CoordinatorOptions& options, const replication::RuntimeSeams& seams,
              Random random);

  absl::Status Open();
  void OpenControl();
  v1::ProcessState DescribeProcess() const;
  void AddAccessServices();
  void OpenDataDoor();
  void GiveMapToDoor(v1::MapUpdate map);
  void BorrowMetadataIfStale();
  void Placed();
  absl::Status OpenRuntime();
  absl::Status CheckOldLog() const;
  void MakeReplica();
  void ReplicaMade(const absl::Status& status);
  void Tick();
  void FoundCluster();
  // Returns an error if this coordinator is no longer a member.
  absl::Status FollowMembers();
  void WarnOfUnusedOptions();
  void PingCoordinators();
  void Pinged(const v1::HelloResponse& said);
  void RecordBuild(const v1::HelloResponse& said);
  void HandLeadershipOver(Task done);
  void WaitHandedOver(int ticks_left, Task done);
  void Fail(const absl::Status& status);

  // cluster_metrics.cc, on the control executor
  void Collect(MetricSink& sink) const;
  absl::StatusOr<std::string> ListTargets();

  const CoordinatorOptions options_;
  const replication::RuntimeSeams seams_;
  Random random_;
  std::unique_ptr<IdentityFile> identity_;
  std::unique_ptr<Executor> control_;
  std::unique_ptr<MetadataStore> store_;
  std::unique_ptr<UnaryClient> client_;
  std::unique_ptr<Formation> formation_;
  std::unique_ptr<Director> director_;
  std::unique_ptr<SizeChanges> sizes_;
  std::unique_ptr<LostMetadata> lost_;
  std::unique_ptr<Relocation> relocation_;
  std::unique_ptr<Opening> opening_;
  std::unique_ptr<replication::StateMachineFactory> factory_;
  std::unique_ptr<replication::Runtime> runtime_;
  std::unique_ptr<MetadataScrub> scrub_;
  LateService lanes_;
  JobWorker job_worker_;
  std::unique_ptr<FormationService> formation_service_;
  std::unique_ptr<MembershipService> membership_service_;
  std::unique_ptr<ClusterService> cluster_service_;
  std::unique_ptr<Service> cluster_guard_;
  std::unique_ptr<GatewayService> gateway_service_;
  std::unique_ptr<Service> node_cache_service_;
  std::unique_ptr<AccessService> access_service_;
  std::unique_ptr<gateway::DataDoor> data_door_;
  std::unique_ptr<BorrowedMetadata> borrowed_;
  uint64_t door_map_version_ = 0;
  std::unique_ptr<serving::Inspector> inspector_;
  ServiceDispatch dispatch_;
  std::unique_ptr<Listener> listener_;
  bool founding_ = false;   // the first command is on its way
  bool recording_ = false;  // what a coordinator said of its build is on its way
  bool failed_ = false;
  bool has_checked_options_ = false;
  uint64_t ticks_ = 0;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_COORDINATOR_H_
