#include "node/node.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/unchecked.h"
#include "common/base/build_info.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/net/cluster_mark.h"
#include "common/net/unary_server.h"
#include "model/item_codec.h"
#include "node/lease/kept_blocks.h"
#include "node/membership/traffic_reporter.h"
#include "node/service/stream_watch_service.h"
#include "replication/raft/configuration.h"
#include "ringleader/node/v1/contact.pb.h"

namespace ringleader {
namespace {

constexpr absl::string_view kReplicationPrefix = "/ringleader.replication.";
constexpr absl::string_view kIdentityMethod = "/ringleader.node.v1.Identity/Describe";
// A replica that has found no leader in this time no longer delays readiness: its quorum may need a
// node that is started only after this one is ready.
constexpr Duration kLeaderWaitMax = std::chrono::seconds(10);
// A store that found the disk full opens again when twice this is free, or more (Store::FindSpace).
constexpr uint64_t kReopenBytes = 4 << 20;

// A client that holds something is heard of several times in this.
CacheSessionsOptions SessionsOptions(const NodeOptions& options) {
  CacheSessionsOptions sessions = options.cache_sessions;
  sessions.silent_max = std::max(sessions.silent_max, 3 * options.partition.lease.lease_term);
  return sessions;
}

// Returns what a client is told about each replica that is not open.
std::map<replication::GroupId, std::string> UnopenedCauses(const replication::Runtime& runtime) {
  std::map<replication::GroupId, std::string> causes;
  for (const auto& [group, why] : runtime.damaged()) {
    causes[group] = absl::StrCat(
        "the replica of partition ", group, " is not open: ", model::Readable(why.message()),
        absl::IsResourceExhausted(why)
            ? ". Its data is intact, and it opens by itself once there is room for its writes"
            : "");
  }
  return causes;
}

}  // namespace

class Node::Gate : public Service {
 public:
  Gate(Executor& executor, uint64_t incarnation, uint64_t process) : executor_(executor) {
    identity_.set_incarnation(incarnation);
    identity_.set_process(process);
  }

  void Open(uint64_t formation, DataService* data, CacheService* cache,
            replication::Transport* transport, Service* audit_trail, Service* inspector,
            Service* merger, Service* contact, std::unique_ptr<Service> stream_watch) {
    formation_ = formation;
    stream_watch_ = std::move(stream_watch);
    auto router = std::make_unique<ServiceRouter>();
    router->Add(kDataServicePrefix, data);
    router->Add(kCacheServicePrefix, cache);
    router->Add(kHoldersServicePrefix, cache);
    router->Add(kStreamWatchPrefix, stream_watch_.get());
    router->Add(kReplicationPrefix, transport);
    router->Add(serving::Inspector::kPrefix, inspector);
    router->Add(Merger::kPrefix, merger);
    router->Add(ContactCheck::kPrefix, contact);
    if (audit_trail != nullptr) router->Add("/ringleader.audit.v1.Trail/", audit_trail);
    MutexLock lock(mutex_);
    router_ = std::move(router);
  }

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override {
    if (incoming.method == kIdentityMethod) {
      return ServeUnary<node::v1::IdentityRequest, node::v1::IdentityResponse>(
          executor_, incoming.call, [this](const auto&, const auto& done) { done(identity_); });
    }
    ServiceRouter* router = nullptr;
    {
      MutexLock lock(mutex_);
      router = router_.get();
    }
    if (router == nullptr) {
      return absl::UnavailableError(
          absl::StrCat("this node has not registered yet, and ", client::kAwaitsCheck));
    }
    RETURN_IF_ERROR(CheckClusterMark(incoming, formation_));
    return router->Accept(incoming);
  }

 private:
  Executor& executor_;
  node::v1::IdentityResponse identity_;
  uint64_t formation_ = 0;  // set before `router_`
  std::unique_ptr<Service> stream_watch_;
  Mutex mutex_;
  std::unique_ptr<ServiceRouter> router_ ABSL_GUARDED_BY(mutex_);  // set once
};

Node::Node(const NodeOptions& options, const replication::RuntimeSeams& seams, Random random)
    : options_(options),
      seams_(seams),
      random_(std::move(random)),
      admission_(options.admission),
      cache_sessions_(SessionsOptions(options), seams.clock),
      block_cache_(leveldb::NewLRUCache(options.block_cache_bytes)),
      started_(seams.clock.Now()) {
  CHECK(options_.on_fatal) << "somebody has to end the process";
}

absl::StatusOr<std::unique_ptr<Node>> Node::Start(const NodeOptions& options,
                                                  const replication::RuntimeSeams& seams,
                                                  Random random) {
  std::unique_ptr<Node> node(new Node(options, seams, std::move(random)));
  RETURN_IF_ERROR(node->Open());
  return node;
}

absl::Status Node::Open() {
  FileSystem& files = seams_.file_system;
  RETURN_IF_ERROR(CreateDirectories(files, options_.data));
  auto lock = files.Lock(JoinPath(options_.data, "lock"));
  if (absl::IsUnavailable(lock.status())) {
    return absl::UnavailableError(
        absl::StrCat("the data directory ", options_.data, " is in use by another process"));
  }
  RETURN_IF_ERROR(lock.status());
  lock_ = *std::move(lock);
  alone_since_ = seams_.clock.Now();
  ASSIGN_OR_RETURN(identity_, LoadIdentity(files, options_.data, random_));
  if (options_.formation != 0 && identity_.formation != 0 &&
      options_.formation != identity_.formation) {
    return absl::FailedPreconditionError(absl::StrCat(options_.data, " belongs to cluster ",
                                                      identity_.formation, ", not to ",
                                                      options_.formation));
  }
  const uint32_t version = LoadClusterVersion(files, options_.data);
  // One that is too low may have been raised while this node was away: registration tells.
  if (version > options_.versions.newest) {
    return absl::FailedPreconditionError(absl::StrCat(
        options_.data, " was run at cluster version ", version, ", and this build runs ",
        options_.versions.Text(), ": another build has to be installed"));
  }
  registry_.SetClusterVersion(version);
  kept_metadata_ = std::make_unique<KeptMetadata>(files, options_.data);
  has_stored_address_ = IsStoredAddress(files, options_.data, options_.advertise);
  if (!has_stored_address_) kept_metadata_->DistrustCoordinators();
  AnnounceCoordinators();
  process_ = random_.Next() | 1;
  executor_ = seams_.threads.Start("node");
  gate_ = std::make_unique<Gate>(*executor_, identity_.incarnation, process_);
  ASSIGN_OR_RETURN(listener_, seams_.network.Listen(options_.listen, gate_.get()));
  budgets_.reset(
      new StorageBudgets{.memtables = MemtableBudget(options_.memtable_bytes),
                         .tables = OpenTables(options_.open_tables_bytes, options_.open_tables_max),
                         .compactions = CompactionQueue(seams_.threads, options_.compactors),
                         .recent_items_bytes = options_.recent_items_bytes,
                         .reads = &reads_});
  flusher_ = seams_.threads.Start("flush");
  reclaimer_ = seams_.threads.Start("reclaim");
  // Raft's transport carries no version, so older data stays closed until a registration shows that
  // no peer runs an older release (coordinator/control/opening.h).
  if (identity_.node != 0 && version >= options_.versions.oldest) RETURN_IF_ERROR(OpenRuntime());
  executor_->Post([this] {
    agent_ = std::make_unique<Agent>(seams_.network, executor_, options_.agent, MakeHost());
  });
  return absl::OkStatus();
}

Node::~Node() {
  // From what is called to what is called upon; compactions run until the last database is closed.
  if (executor_ != nullptr) executor_->Stop();
  if (repairs_ != nullptr) repairs_->Stop();
  if (reclaimer_ != nullptr) reclaimer_->Stop();
  if (courier_ != nullptr) courier_->Stop();
  searches_.Stop();
  reads_.Stop();
  agent_ = nullptr;
  listener_ = nullptr;
  runtime_ = nullptr;
  repairs_ = nullptr;
  data_ = nullptr;
  cache_ = nullptr;
  factory_ = nullptr;
  courier_ = nullptr;
  budgets_ = nullptr;
  flusher_ = nullptr;
}

PartitionPlace Node::PlaceOfPartitions() {
  return {{.file_system = seams_.file_system,
           .clock = seams_.clock,
           .compactions = *flusher_,
           .flushes = *flusher_,
           .block_cache = block_cache_.get(),
           .write_buffer_bytes = std::min(budgets_->memtables.memtable_bytes_max(), kReopenBytes),
           .metrics = &storage_metrics_,
           .reclaims = reclaimer_.get(),
           .slow_step_us = options_.slow_step_us,
           .budgets = budgets_.get()},
          registry_,
          admission_,
          options_.partition,
          &cache_sessions_,
          &background_,
          &capacity_,
          &activity_,
          &searches_,
          &queues_};
}

absl::Status Node::OpenRuntime() {
  courier_ = std::make_unique<Courier>(seams_.network, seams_.threads, seams_.clock, random_.Fork(),
                                       [this](const std::string& address) {
                                         if (links_ != nullptr) links_->Suspect(address);
                                       });
  background_.destinations = std::bind_front(&Courier::destinations, courier_.get());
  background_.deliver = std::bind_front(&Courier::Deliver, courier_.get());
  background_.send_step = std::bind_front(&Courier::SendStep, courier_.get());
  background_.report_soon = [this] { ReportSoon(); };
  const PartitionPlace place = PlaceOfPartitions();
  factory_ = std::make_unique<PartitionFactory>(place, JoinPath(options_.data, "plans"));
  replication::RuntimeOptions options = options_.runtime;
  options.cluster = identity_.formation;
  options.node = identity_.node;
  options.directory = options_.data;
  options.alone_since = alone_since_;
  options.needs_checks = true;
  options.on_fatal = options_.on_fatal;
  options.history_free_bytes_min = 2 * options_.free_bytes_min;
  ASSIGN_OR_RETURN(runtime_,
                   replication::Runtime::Open(options, seams_, *factory_, random_.Fork()));
  runtime_->EnableReleases();
  for (const auto& replica : runtime_->Replicas()) catching_up_.insert(replica->group());
  if (has_stored_address_) saved_peers_ = peers_ = LoadPeers(seams_.file_system, options_.data);
  FindPeers();
  if (options_.probes_links) {
    links_ = std::make_unique<PeerLinks>(identity_.node, seams_.network, runtime_->transport(),
                                         *executor_, seams_.clock, random_.Fork());
  }
  const auto find = [runtime = runtime_.get()](replication::GroupId group) {
    return runtime->Find(group);
  };
  DataServiceOptions service = options_.service;
  service.on_slow = std::bind_front(&serving::Activity::AddSlowGrpc, &activity_);
  service.tables = &activity_.tables();
  data_ =
      std::make_unique<DataService>(find, registry_, seams_.clock, service, &queues_, &activity_);
  children_ = std::make_unique<ChildCreator>(*runtime_, *factory_, registry_, seams_.file_system,
                                             *executor_);
  OpenCacheService(find);
  const bool is_checked = !runtime_->log().Groups().empty();
  guard_ = std::make_unique<DisasterGuard>(*runtime_, seams_.clock,
                                           is_checked ? options_.start_check_wait : Duration(0),
                                           options_.partition.lease.lease_term);
  drainer_ =
      std::make_unique<Drainer>(*runtime_, registry_, *executor_, seams_.clock, random_.Fork());
  contact_ =
      std::make_unique<ContactCheck>(seams_.network, *executor_, seams_.clock, peers_, *drainer_);
  ScrubOptions scrub = options_.scrub;
  scrub.yields_with = &background_.scheduler;
  scrub.position_path = JoinPath(options_.data, "scrub-position");
  repairs_ = std::make_unique<Repairs>(identity_.node, options_.data, scrub, place.store, seams_,
                                       *runtime_, registry_);
  ReportNodeTraffic(
      seams_.network, *executor_,
      {registry_, *data_, cache_sessions_.meters(), *kept_metadata_, options_.agent.coordinators},
      random_.Next());
  OpenGateIfAllowed();
  LogInfo("node ", identity_.node, " serves ", runtime_->Replicas().size(), " replicas");
  executor_->Post([this] { Maintain(); });
  return absl::OkStatus();
}

void Node::OpenCacheService(CacheService::FindReplica find) {
  LoadBlocks(seams_.file_system, options_.data, seams_.clock.WallMicros(),
             cache_sessions_.clients());
  CacheServiceOptions cache = options_.cache_service;
  cache.on_fill = std::bind_front(&TableQueues::CountRead, &queues_);
  cache.activity = &activity_;
  cache.save_blocks = [this](std::function<void(const absl::Status&)> done) {
    executor_->Post([this, then = std::move(done)] {
      then(SaveBlocks(seams_.file_system, options_.data, seams_.clock.WallMicros(),
                      cache_sessions_.clients()));
    });
  };
  cache_ = std::make_unique<CacheService>(std::move(find), registry_, cache_sessions_, seams_.clock,
                                          cache);
}

void Node::ReportSoon() {
  if (is_report_posted_.exchange(true)) return;
  executor_->Post([this] {
    is_report_posted_ = false;
    if (agent_ != nullptr) agent_->ReportChanges();
  });
}

void Node::OpenGateIfAllowed() {
  if (!guard_->MayServe() || std::exchange(is_gate_open_, true)) return;
  gate_opened_ = seams_.clock.Now();
  gate_->Open(identity_.formation, data_.get(), cache_.get(), &runtime_->transport(),
              options_.audit_trail, &inspector_, &repairs_->service(), contact_.get(),
              std::make_unique<StreamWatchService>(
                  std::bind_front(&replication::Runtime::Find, runtime_.get()), registry_));
}

AgentHost Node::MakeHost() {
  const auto heard = [this] {
    ever_heard_ = true;
    coordinators_heard_ = seams_.clock.Now();
  };
  return {.introduce =
              [this] {
                if (guard_ != nullptr) guard_->BeginCheck();
                return Introduce();
              },
          .registered =
              [this, heard](const coordinator::v1::RegisterResponse& response) {
                heard();
                return Registered(response);
              },
          .outdated = [this](const std::string& why) { Outdated(why); },
          .removed =
              [this] {
                if (drainer_ != nullptr) drainer_->NodeRemoved();
              },
          .report = [this] { return Report(); },
          .carry_out =
              [this, heard](const coordinator::v1::NodeOrders& orders) {
                heard();
                CarryOut(orders);
              },
          .map =
              [this, heard](const coordinator::v1::MapUpdate& update) {
                heard();
                map_version_ = update.version();
                TakeMap(update);
              },
          .lost =
              [this] {
                if (guard_ == nullptr) return;
                if (const absl::Status banned = guard_->DeclaredLost(); !banned.ok())
                  options_.on_fatal(banned);
              },
          .doubted =
              [this] {
                if (guard_ != nullptr) guard_->RevokeCheck();
              },
          .answered = [this] { background_.time.NoteContact(); },
          .sending = [this](uint64_t sequence) { background_.time.NoteReport(sequence); },
          .copy = [this] { return &kept_metadata_->copy(); },
          .coordinators = [this] { return kept_metadata_->coordinators(); }};
}

void Node::Maintain() {
  const Instant now = seams_.clock.Now();
  disk_.Maintain(*runtime_, repairs_->quarantine_bytes(), now);
  if (const auto free = disk_.free_bytes()) budgets_->memtables.SetFreeDiskBytes(*free);
  registry_.SetUnopened(UnopenedCauses(*runtime_));
  FollowCatchUp();
  Pace(HolderElapsed(std::exchange(maintained_, now), now));
  demand_.Maintain(now, queues_, capacity_);
  processor_.Maintain(now, *runtime_);
  cache_->Maintain();
  guard_->Maintain();
  if (agent_ != nullptr && guard_->TakeSuspension())
    agent_->RegisterAgain("this node was suspended");
  if (agent_ != nullptr) {
    contact_->Maintain(agent_->ContactLasted());
    contact_->RenewContact(background_.time, [this] { return agent_->KnownCoordinators(); });
  }
  if (links_ != nullptr) contact_->YieldTo(links_->MajorityWithSmallPackets());
  OpenGateIfAllowed();
  MaintainPartitions();
  executor_->PostAfter(options_.maintain_period, [this] { Maintain(); });
}

// Requests, compactions and replicas that catch up all come before background passes.
void Node::Pace(Duration elapsed) {
  const double debt = budgets_->memtables.Debt();
  queues_.set_write_debt(debt);
  const replication::ReplicationCounters& counters = runtime_->counters();
  const bool delays_requests = queues_.Maintain(elapsed) || debt > 0;
  background_.scheduler.Adapt(delays_requests || !catching_up_.empty(),
                              counters.snapshots_sending + counters.snapshots_receiving > 0);
  runtime_->PaceSnapshots(queues_.pressure());
}

void Node::FollowCatchUp() {
  if (!is_gate_open_) return;
  const bool awaits_leaders = WaiterElapsed(gate_opened_, seams_.clock.Now()) < kLeaderWaitMax;
  size_t led = 0;
  std::erase_if(catching_up_, [&](replication::GroupId group) {
    const auto replica = runtime_->Find(group);
    if (replica == nullptr) return true;
    const replication::ReplicaView view = replica->view();
    const bool votes = view.rebuilding || replication::IsVoter(view.configuration, replica->id());
    if (view.has_caught_up || !votes) return true;
    led += view.leader.replica != 0 ? 1 : 0;
    return false;
  });
  if (led == 0 && !awaits_leaders) catching_up_.clear();
}

void Node::MaintainPartitions() {
  const std::optional<replication::GroupId> chosen =
      checkpointer_.Choose(seams_.clock.Now(), storage_metrics_.table_bytes_written.value());
  maintenance_.Begin();
  for (const auto& replica : runtime_->Replicas()) {
    maintenance_.Post(replica->applier(), [this, replica, chosen] {
      Partition* const partition = registry_.Open(replica->group());
      if (partition == nullptr) return;
      // A flush that finds no space would cost the replica an opening.
      if (chosen == replica->group() && admission_.disk_fit()) partition->Checkpoint();
      checkpointer_.Note(replica->group(), partition->replay_bytes(), partition->CanCheckpoint());
      partition->Maintain(replica);
    });
  }
}

void Node::Drain(Duration timeout, std::function<void(size_t)> done) {
  executor_->Post([this, timeout, done = std::move(done)]() mutable {
    if (drainer_ == nullptr) return done(0);
    drainer_->Drain(timeout, std::move(done));
    if (agent_ != nullptr) agent_->ReportNow();
  });
}

}  // namespace ringleader
