#include "coordinator/coordinator.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "access/audit/trail_service.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/cluster_mark.h"
#include "common/net/coordinator_calls.h"
#include "common/net/function_listener.h"
#include "coordinator/auth/access_service.h"
#include "coordinator/auth/cluster_guard.h"
#include "coordinator/metadata/region_methods.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/metadata/trigger_methods.h"
#include "coordinator/service/gateway_service.h"
#include "coordinator/service/node_cache_service.h"
#include "jobs/runner/worker.h"
#include "replication/raft/configuration.h"

namespace ringleader::coordinator {
namespace {

using replication::Configuration;
using replication::NewGroup;
using replication::Runtime;

constexpr Duration kTickPeriod = std::chrono::milliseconds(200);
constexpr uint64_t kPingTicks = 10;
constexpr uint64_t kDetourPingTicks = 3;
constexpr int kHandOverTicks = 20;
// "/ringleader.replication.v1.Lanes/" of a lane's method.
std::string LanePrefix() {
  const absl::string_view method = replication::LaneMethod(replication::Lane::kControl);
  return std::string(method.substr(0, method.rfind('/') + 1));
}

absl::Status RemovedError(const std::string& directory) {
  return absl::FailedPreconditionError(
      absl::StrCat("this coordinator was removed from its cluster, or ", directory,
                   " is an old copy. Empty the directory before the coordinator joins again"));
}

absl::Status CheckOptions(const CoordinatorOptions& options) {
  if ((options.number == 0 && options.own_address.empty()) || options.addresses.empty() ||
      options.number > options.addresses.size()) {
    return absl::InvalidArgumentError(absl::StrCat("there are ", options.addresses.size(),
                                                   " coordinators; this can't be number ",
                                                   static_cast<int64_t>(options.number) - 1));
  }
  if (options.addresses.size() > kCoordinatorsMax) {
    return absl::InvalidArgumentError(absl::StrCat("at most ", kCoordinatorsMax, " coordinators"));
  }
  v1::FormationPlan plan;
  plan.set_formation(1);
  plan.add_incarnations(1);
  plan.set_partitions(std::max(options.partitions, 1U));
  plan.set_replicas(options.replicas);
  return ValidatePlan(plan);
}

}  // namespace

absl::StatusOr<std::unique_ptr<CallHandler>> Coordinator::JobWorker::Accept(
    const IncomingCall& incoming) {
  if (incoming.method != jobs::kAssignMethod)
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return NewUnaryHandler(*control, incoming.call,
                         [this](const std::shared_ptr<Call>& call, std::string request) {
                           if (serve == nullptr)
                             return call->Finish(absl::UnavailableError("it runs no jobs yet"));
                           serve(call, std::move(request));
                         });
}

Coordinator::Coordinator(const CoordinatorOptions& options, const replication::RuntimeSeams& seams,
                         Random random)
    : options_(options), seams_(seams), random_(random) {}

absl::StatusOr<std::unique_ptr<Coordinator>> Coordinator::Start(
    const CoordinatorOptions& options, const replication::RuntimeSeams& seams, Random random) {
  RETURN_IF_ERROR(CheckOptions(options));
  std::unique_ptr<Coordinator> coordinator(new Coordinator(options, seams, random));
  RETURN_IF_ERROR(coordinator->Open());
  return coordinator;
}

v1::ProcessState Coordinator::DescribeProcess() const {
  v1::ProcessState state = options_.state;
  state.set_out_of_files(options_.process.is_out_of_files());
  data_door_->Describe(state);
  state.set_is_stalled(director_->IsStale());
  if (runtime_ != nullptr) state.set_sync_us(runtime_->sync_time() / std::chrono::microseconds(1));
  *state.mutable_verdict() = director_->ShareVerdict();
  *state.mutable_clock() = director_->clock_rates().Probe();
  return state;
}

void Coordinator::OpenControl() {
  control_ = seams_.threads.Start("control");
  store_ = std::make_unique<MetadataStore>(*control_, options_.versions.oldest);
  client_ = std::make_unique<UnaryClient>(seams_.network, *control_);
  FormationOptions formation;
  formation.addresses = options_.addresses;
  if (options_.number == 0) formation.own_address = options_.own_address;
  formation.join = options_.join;
  formation.name = options_.name;
  formation.admin_address = options_.admin_address;
  formation.partitions = options_.partitions;
  formation.replicas = options_.replicas;
  formation.versions = options_.versions;
  formation.found_delay = options_.found_delay;
  formation.describe_process = [this] { return DescribeProcess(); };
  // The founder of `ringleader start` is its only member until the roster changes, whatever --join
  // lists.
  if (!options_.state.node_address().empty() && identity().replica() == 1 &&
      identity().plan().incarnations_size() == 1 && identity().roster().version() == 0)
    formation.addresses = {options_.own_address};
  formation_ = std::make_unique<Formation>(
      formation, *identity_, *client_, *control_, random_.Fork(), [this] { Placed(); },
      [this](const absl::Status& status) { Fail(status); });
  DirectorOptions director;
  director.balancer = options_.balancer;
  director.enforces_throughput = options_.enforces_throughput;
  director.shard_period = options_.shard_period;
  director.sends_copies = !options_.is_temporary;
  if (iam::Authenticator* const authenticator = options_.authenticator)
    director.copy_keys = [authenticator] { return authenticator->secrets()->keys; };
  director_ = std::make_unique<Director>(director, *store_, formation_->members(), *control_,
                                         seams_.clock, random_.Fork());
  store_->OnLeadership([this](bool leads) {
    FoundCluster();
    if (leads) PingCoordinators();
  });
  sizes_ = std::make_unique<SizeChanges>(*director_, *formation_, options_.is_temporary);
  lost_ = std::make_unique<LostMetadata>(*director_, *formation_, seams_.clock, director.copy_keys,
                                         options_.balancer.alive_timeout / 2);
  opening_ = std::make_unique<Opening>(*director_, seams_.clock);
  relocation_ = std::make_unique<Relocation>(
      *director_, *formation_, seams_.clock,
      options_.directory_id.empty() ? options_.directory : options_.directory_id,
      [this](const absl::Status& status) { Fail(status); });
}

absl::Status Coordinator::Open() {
  ASSIGN_OR_RETURN(identity_, IdentityFile::Open(seams_.file_system, options_.directory,
                                                 options_.cluster, options_.number, random_));
  if (identity().coordinator() == 0 && options_.addresses == std::vector{options_.own_address}) {
    v1::CoordinatorIdentity first = identity();
    first.set_coordinator(1);
    RETURN_IF_ERROR(identity_->Replace(std::move(first)));
  }
  OpenControl();
  if (members().IsRemoved()) return RemovedError(options_.directory);
  factory_ =
      std::make_unique<MetadataMachineFactory>(seams_.file_system, *store_, options_.versions);

  formation_service_ = std::make_unique<FormationService>(*control_, *formation_, *director_,
                                                          *sizes_, [this] { return Missing(); });
  membership_service_ = std::make_unique<MembershipService>(
      *control_, *director_, *lost_, seams_.network, !options_.state.unencrypted());
  cluster_service_ = std::make_unique<ClusterService>(*control_, *director_, seams_.clock, *client_,
                                                      *formation_, *sizes_, *lost_);
  dispatch_.Add("/ringleader.coordinator.v1.Formation/", formation_service_.get());
  dispatch_.Add("/ringleader.coordinator.v1.Membership/", membership_service_.get());
  dispatch_.Add("/ringleader.coordinator.v1.Cluster/", cluster_service_.get());
  dispatch_.Add(kTriggersPrefix, cluster_service_.get());
  dispatch_.Add(kRegionsPrefix, cluster_service_.get());
  dispatch_.Add(kDiagnosisPrefix, cluster_service_.get());
  dispatch_.Add(kCacheClientsPrefix, cluster_service_.get());
  job_worker_.control = control_.get();
  dispatch_.Add(jobs::kWorkersPrefix, &job_worker_);
  iam::Authenticator* const authenticator = options_.authenticator;
  gateway_service_ = std::make_unique<GatewayService>(
      *control_, *director_, seams_.clock, *client_,
      authenticator == nullptr ? nullptr : &authenticator->authorizer().trail(),
      &cluster_service_->inspections());
  dispatch_.Add(GatewayService::kReportsPrefix, gateway_service_.get());
  dispatch_.Add(GatewayService::kAuditPrefix, gateway_service_.get());
  node_cache_service_ = std::make_unique<NodeCacheService>(*control_, *store_, *client_,
                                                           options_.data.server.authorizer);
  dispatch_.Add(NodeCacheService::kPrefix, node_cache_service_.get());
  if (authenticator != nullptr) AddAccessServices();
  OpenDataDoor();
  inspector_ = std::make_unique<serving::Inspector>(data_door_->activity(), options_.process);
  dispatch_.Add(serving::Inspector::kPrefix, inspector_.get());
  dispatch_.Add(LanePrefix(), &lanes_);
  const std::string listen = options_.listen.empty() ? members().own_address() : options_.listen;
  const auto accept = [this](const IncomingCall& incoming) -> FunctionListener::Accepted {
    RETURN_IF_ERROR(CheckClusterMark(incoming, data_door_->worker(0).formation()));
    return dispatch_.Accept(incoming);
  };
  ASSIGN_OR_RETURN(listener_, FunctionListener::Open(seams_.network, listen, accept));
  control_->Post([this] {
    formation_->Start();
    director_->Start();
    if (access_service_ != nullptr) access_service_->publisher().Start();
  });
  return absl::OkStatus();
}

void Coordinator::OpenDataDoor() {
  gateway::DataDoorOptions door = options_.data;
  door.own_address = members().own_address();
  data_door_ = std::make_unique<gateway::DataDoor>(door, seams_.network, seams_.threads,
                                                   seams_.clock, random_.Fork());
  director_->FollowMap([this](v1::MapUpdate map) {
    // The authorizer must know a table by the time the gateways do.
    if (access_service_ != nullptr) access_service_->publisher().Publish();
    GiveMapToDoor(std::move(map));
  });
  borrowed_ = std::make_unique<BorrowedMetadata>(
      seams_, *control_, random_.Fork(), options_.data.server.authorizer,
      [this](const v1::MapUpdate& map) { GiveMapToDoor(map); });
  dispatch_.Add(std::string(serving::kDataServicePrefix), data_door_.get());
  dispatch_.Add(std::string(gateway::kKeyValuePrefix), data_door_.get());
  dispatch_.Add("/ringleader.cache.v1.Cache/", data_door_.get());
  dispatch_.Add("/ringleader.coordinator.v1.Detours/", &data_door_->detours());
}

// A borrowed map can be newer than this coordinator's own. Changes from any earlier version fit it.
void Coordinator::GiveMapToDoor(v1::MapUpdate map) {
  if (map.version() < door_map_version_) return;
  door_map_version_ = map.version();
  map.clear_time_us();  // this coordinator's own clock is the cluster's
  data_door_->ApplyMap(std::move(map),
                       [this] { control_->Post([this] { director_->FollowFromStart(); }); });
}

void Coordinator::BorrowMetadataIfStale() {
  const Metadata& metadata = store_->metadata();
  if (!director_->IsStale()) return borrowed_->Stop();
  if (metadata.partitions().empty()) return;
  std::vector<std::string> others;
  for (const auto& [id, address] : members().Addresses()) {
    if (id != identity().coordinator()) others.push_back(address);
  }
  if (!others.empty()) borrowed_->Start(others, metadata.plan().formation());
}

void Coordinator::AddAccessServices() {
  iam::Authenticator& authenticator = *options_.authenticator;
  cluster_guard_ = std::make_unique<ClusterGuard>(*cluster_service_, authenticator.authorizer());
  access_service_ =
      std::make_unique<AccessService>(*control_, seams_.clock, *director_, *client_, authenticator,
                                      seams_.threads, options_.issuer_keys);
  dispatch_.Add("/ringleader.coordinator.v1.Cluster/", cluster_guard_.get());
  dispatch_.Add(kTriggersPrefix, cluster_guard_.get());
  dispatch_.Add(kRegionsPrefix, cluster_guard_.get());
  dispatch_.Add(kDiagnosisPrefix, cluster_guard_.get());
  dispatch_.Add(kCacheClientsPrefix, cluster_guard_.get());
  dispatch_.Add(std::string(AccessService::kPrefix), access_service_.get());
  dispatch_.Add(std::string(access::kTrailServicePrefix), options_.audit_trail);
}

Coordinator::~Coordinator() {
  listener_ = nullptr;
  if (control_ != nullptr) control_->Stop();
  client_ = nullptr;  // what runs there uses it
  borrowed_ = nullptr;
  data_door_ = nullptr;
  scrub_ = nullptr;
  runtime_ = nullptr;
}

void Coordinator::Fail(const absl::Status& status) {
  if (std::exchange(failed_, true)) return;
  LogError("fatal error, exiting: ", status.ToString());
  if (options_.on_fatal) options_.on_fatal(status);
}

// --- The log ------------------------------------------------------------------------------------

void Coordinator::Placed() {
  if (const absl::Status status = OpenRuntime(); !status.ok()) return Fail(status);
  if (!identity().replica_made()) MakeReplica();
  Tick();
}

absl::Status Coordinator::OpenRuntime() {
  replication::RuntimeOptions options = options_.runtime;
  options.cluster = identity().plan().formation();
  options.node = identity().coordinator();
  options.directory = options_.directory;
  options.log.entropy = random_.Next() | 1;
  options.on_fatal = [this](const absl::Status& status) {
    control_->Post([this, status] { Fail(status); });
  };
  ASSIGN_OR_RETURN(runtime_, Runtime::Open(options, seams_, *factory_, random_.Fork()));
  RETURN_IF_ERROR(CheckOldLog());
  RETURN_IF_ERROR(FollowMembers());
  store_->Attach(runtime_.get());
  scrub_ = std::make_unique<MetadataScrub>(*runtime_, seams_, options_.scrub_period);
  lanes_.Set(&runtime_->transport());
  return absl::OkStatus();
}

// A log that was there and is gone held this replica's votes.
absl::Status Coordinator::CheckOldLog() const {
  const bool founder =
      identity().replica() <= static_cast<uint64_t>(identity().plan().incarnations_size());
  if (!founder || !identity().replica_made() || runtime_->log().Group(kMetadataGroup).has_value()) {
    return absl::OkStatus();
  }
  return absl::DataLossError(absl::StrCat(
      options_.directory,
      " has lost its log. If log/ is on a disk of its own, mount that. Otherwise, while another "
      "coordinator leads, empty the directory to rejoin the cluster"));
}

// From the durable plan, as often as it takes; never again once it is known to be made.
void Coordinator::MakeReplica() {
  NewGroup group{.group = kMetadataGroup, .replica = identity().replica()};
  const auto founders = static_cast<uint64_t>(identity().plan().incarnations_size());
  for (uint64_t id = 1; id <= founders; ++id) {
    group.configuration.voters.push_back({.replica = id, .node = id});
  }
  group.plan = identity().plan().SerializeAsString();
  runtime_->CreateGroup(std::move(group), [this](const absl::Status& status) {
    control_->Post([this, status] { ReplicaMade(status); });
  });
}

void Coordinator::ReplicaMade(const absl::Status& status) {
  if (absl::IsResourceExhausted(status) || absl::IsUnavailable(status)) {
    control_->PostAfter(kTickPeriod, [this] { MakeReplica(); });
    return;
  }
  // The leader may have been quicker: what it made here is an empty replica that never votes before
  // it has the log.
  if (!status.ok() && !absl::IsAlreadyExists(status)) return Fail(status);
  v1::CoordinatorIdentity made = identity();
  made.set_replica_made(true);
  if (const absl::Status written = identity_->Replace(std::move(made)); !written.ok()) {
    Fail(written);
  }
}

void Coordinator::Tick() {
  if (failed_) return;
  // Nothing but another build helps.
  const auto damaged = runtime_->damaged();
  if (const auto found = damaged.find(kMetadataGroup);
      found != damaged.end() && absl::IsFailedPrecondition(found->second)) {
    return Fail(found->second);
  }
  // A leader that does not know yet that this coordinator lost its data talks to its old replica,
  // which stands in the new one's place: it has to go.
  const auto replica = store_->replica();
  if (replica != nullptr && replica->id() < identity().replica()) {
    runtime_->DestroyReplica(kMetadataGroup, replica->id(), [](const absl::Status&) {});
  }
  relocation_->Maintain();
  opening_->Maintain();
  if (const absl::Status member = FollowMembers(); !member.ok()) return Fail(member);
  FoundCluster();
  WarnOfUnusedOptions();
  sizes_->Maintain();
  lost_->Maintain();
  membership_service_->FollowLeader();
  BorrowMetadataIfStale();
  // Followers ask too. They learn the verdict, a detour to the leader, and whether they were
  // removed or a recovery has given them up.
  const bool asks = !store_->leads() || store_->metadata().formed();
  const bool seeks_peer = !store_->is_settled() || store_->is_outdated() ||
                          (director_->IsStale() && director_->DetourAddress().empty());
  if (ticks_ % kPingTicks == 0) gateway_service_->FollowLeader();
  if (ticks_++ % (seeks_peer ? kDetourPingTicks : kPingTicks) == 0 && asks) PingCoordinators();
  control_->PostAfter(kTickPeriod, [this] { Tick(); });
}

void Coordinator::FoundCluster() {
  if (!store_->leads() || store_->metadata().formed() || std::exchange(founding_, true)) return;
  v1::Command command;
  *command.mutable_found_cluster() = identity().plan();
  store_->Propose(std::move(command), [this](const CommandOutcome&) { founding_ = false; });
}

absl::Status Coordinator::FollowMembers() {
  formation_->members().Save();
  if (members().IsRemoved()) return RemovedError(options_.directory);
  // Clients of the other cluster would find no tables here.
  if (!formation_->claimant().empty() && !options_.state.node_address().empty() &&
      store_->leads() && !store_->metadata().has_had_tables()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "this process has founded an empty cluster, but its address belongs to the cluster of ",
        formation_->claimant(), ". Empty its directory, and start it with --join ",
        formation_->claimant()));
  }
  for (const auto& [id, address] : members().Addresses()) {
    if (id != identity().coordinator()) runtime_->transport().SetAddress(id, address);
  }
  return absl::OkStatus();
}

// An option that does nothing should not look as if it did.
void Coordinator::WarnOfUnusedOptions() {
  const Metadata& metadata = store_->metadata();
  if (!store_->leads() || !metadata.formed() || std::exchange(has_checked_options_, true)) return;
  const uint32_t partitions = metadata.plan().partitions();
  if (options_.partitions != 0 && options_.partitions != partitions) {
    LogWarning("this cluster was formed with ", partitions, " partitions: --partitions ",
               options_.partitions, " applies only to a new cluster");
  }
  if (options_.number != 0 && options_.replicas != metadata.replicas()) {
    LogWarning("this cluster has ", metadata.replicas(), " replicas: --replicas ",
               options_.replicas, " applies only to a new cluster. `ringctl cluster replicas` ",
               "changes them");
  }
}

// For Status, who of the others is there; for the cluster's version, which builds they all are.
void Coordinator::PingCoordinators() {
  Pinged(formation_->Hello({}));
  std::set<std::string> addresses;
  for (const auto& [id, address] : members().Addresses()) addresses.insert(address);
  // The members may have moved or changed while this coordinator was away.
  const auto replica = store_->replica();
  const bool votes =
      replica != nullptr && replication::IsVoter(replica->view().configuration, replica->id());
  if (!store_->is_settled() || (!store_->leads() && (store_->leader() == 0 || !votes)))
    addresses.insert(options_.addresses.begin(), options_.addresses.end());
  addresses.erase(members().own_address());
  for (const std::string& address : addresses) {
    formation_->Greet(address, [this, probe = director_->clock_rates().Probe()](
                                   const absl::StatusOr<v1::HelloResponse>& said) {
      if (!said.ok()) return;
      if (store_->leads() && said->process().has_clock() && said->coordinator() != 0)
        director_->clock_rates().Record(CoordinatorLabel(store_->metadata(), said->coordinator()),
                                        probe, said->process().clock());
      Pinged(*said);
    });
  }
}

void Coordinator::Pinged(const v1::HelloResponse& said) {
  if (IsDeclaredLost(identity(), said)) {
    return Fail(absl::FailedPreconditionError(
        absl::StrCat("`ringctl recover` has declared this coordinator lost; empty ",
                     options_.directory, " to rejoin the cluster")));
  }
  if (said.coordinator() == 0 || said.coordinator() > kMembersMax) return;
  if (const absl::Status peer = opening_->CheckPeer(said); !peer.ok()) return Fail(peer);
  relocation_->Heard(said);
  std::string missing = absl::StrJoin(said.missing(), " ");
  if (said.incarnation() == identity().incarnation()) {
    missing = absl::StrJoin(Missing(), " ");
  } else if (said.formed() && said.plan().formation() != identity().plan().formation()) {
    missing = "It has the data of another cluster.";
  }
  director_->CoordinatorHeard(said.coordinator(), missing, said.commit(),
                              said.has_process() ? std::optional(said.process()) : std::nullopt);
  RecordBuild(said);
}

// One at a time; the others come with their next answers.
void Coordinator::RecordBuild(const v1::HelloResponse& said) {
  const auto& coordinators = store_->metadata().coordinators();
  const auto found = coordinators.find(said.coordinator());
  if (recording_ || !store_->leads() || found == coordinators.end()) return;
  const v1::CoordinatorRecord& known = found->second;
  if (known.incarnation() != said.incarnation()) return;  // it has not rejoined yet
  v1::Command command;
  v1::DescribeCoordinator& describe = *command.mutable_describe_coordinator();
  describe.set_coordinator(said.coordinator());
  describe.set_incarnation(said.incarnation());
  describe.set_version(said.version());
  *describe.mutable_versions() = VersionsMessage(VersionsOf(said.versions()));
  if (IsServerName(said.name())) describe.set_name(said.name());
  describe.set_admin_address(said.admin_address());
  if (known.has_versions() && known.version() == describe.version() &&
      known.name() == describe.name() && known.admin_address() == describe.admin_address() &&
      known.versions().SerializeAsString() == describe.versions().SerializeAsString()) {
    return;
  }
  recording_ = true;
  store_->Propose(std::move(command), [this](const CommandOutcome&) { recording_ = false; });
}

// --- The end ------------------------------------------------------------------------------------

void Coordinator::HandOver(Task done) {
  data_door_->Leave([this, done = std::move(done)]() mutable {
    control_->Post(
        [this, done = std::move(done)]() mutable { HandLeadershipOver(std::move(done)); });
  });
}

void Coordinator::HandLeadershipOver(Task done) {
  const auto replica = store_->replica();
  if (!store_->leads() || replica == nullptr) return done();
  replication::ReplicaId target = 0;
  const replication::ReplicaView view = replica->view();
  for (const auto& voter : view.configuration.voters) {
    const bool is_better = target == 0 || absl::c_linear_search(view.caught_up, voter.replica);
    if (voter.replica != replica->id() && is_better) target = voter.replica;
  }
  if (target == 0) return done();
  replica->Transfer(target, [](const absl::Status& status) {
    if (!status.ok()) LogInfo("transferring leadership: ", status.ToString());
  });
  WaitHandedOver(kHandOverTicks, std::move(done));
}

void Coordinator::WaitHandedOver(int ticks_left, Task done) {
  if (!store_->leads() || ticks_left == 0) return done();
  control_->PostAfter(std::chrono::milliseconds(100),
                      [this, ticks_left, done = std::move(done)]() mutable {
                        WaitHandedOver(ticks_left - 1, std::move(done));
                      });
}

}  // namespace ringleader::coordinator
