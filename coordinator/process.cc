#include "coordinator/process.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "access/iam/authenticator.h"
#include "client/cache/client_name.h"
#include "common/base/crc32c.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/address.h"
#include "common/net/grpc_network.h"
#include "common/net/listen_address.h"
#include "common/net/tls/tls_identity.h"
#include "common/process/exit_code.h"
#include "common/process/lifecycle.h"
#include "common/process/server_name.h"
#include "common/server/admin_server.h"
#include "common/server/data_encryption.h"
#include "common/server/standard_services.h"
#include "coordinator/auth/access_service.h"
#include "coordinator/bootstrap/join_check.h"
#include "coordinator/control/directory_id.h"
#include "coordinator/coordinator.h"
#include "coordinator/job_host.h"
#include "gateway/front_end.h"
#include "model/item_codec.h"

namespace ringleader::coordinator {
namespace {

// A quarter of a node's: metadata changes seldom, and opening reads all of the log.
constexpr uint64_t kLogSegmentBytes = 8 << 20;
constexpr Duration kPartitionsPollPause = std::chrono::milliseconds(2);
constexpr Duration kExplainWaitAfter = std::chrono::seconds(3);
// Longer than two of the greetings that the coordinators send to all members.
constexpr Duration kFoundDelay = std::chrono::seconds(6);
constexpr Duration kJoinCheckTimeout = std::chrono::seconds(2);
constexpr int64_t kAdminPort = 9000;     // of coordinator 0
constexpr int64_t kDynamoDbPort = 8000;  // of coordinator 0

// Backups and other processes must not depend on a key that ends with this process.
std::string LastingMasterKeys(const ProcessSettings& settings) {
  return settings.gateway.local.has_temporary_key ? "" : settings.security.master_keys;
}

// The URL of a webhook can hold a secret, so only a checksum of the targets leaves the process.
v1::ProcessState ProcessStateOf(const ProcessSettings& settings) {
  v1::ProcessState state;
  state.set_node_address(settings.node_address);
  state.set_unencrypted(LastingMasterKeys(settings).empty());
  const auto add = [&state](const char* option, absl::string_view value) {
    v1::ProcessState::Setting& setting = *state.add_shared_settings();
    setting.set_option(option);
    setting.set_value(model::Readable(value));
  };
  const std::set<std::string> targets(settings.outside.triggers.targets.begin(),
                                      settings.outside.triggers.targets.end());
  add("--backup-location", absl::StripSuffix(settings.outside.backup_location, "/"));
  add("--trigger-targets",
      targets.empty() ? ""
                      : absl::StrCat("a list with the checksum ",
                                     absl::Hex(crc32c::Value(absl::StrJoin(targets, ",")))));
  add("--master-keys", settings.security.master_keys.empty() ? "" : "set");
  add("--region", settings.region);
  add("--enforce-throughput", settings.enforce_throughput ? "set" : "");
  const bool is_default = std::chrono::seconds(settings.shard_period_s) == kShardPeriodDefault;
  add("--shard-period-s", is_default ? "" : absl::StrCat(settings.shard_period_s));
  return state;
}

Greetings GreetAndWait(Network& network, const std::set<std::string>& addresses) {
  Greetings greetings;
  if (addresses.empty()) return greetings;
  const auto executor = SystemThreads().Start("join-check");
  UnaryClient client(network, *executor);
  size_t unanswered = addresses.size();
  Task finish;
  RunAndWait([&](Task done) {
    finish = std::move(done);
    for (const std::string& address : addresses) {
      client.Call(address, kHelloMethod, "",
                  {.timeout = kJoinCheckTimeout, .connection = "join-check"},
                  [&, address](const absl::StatusOr<std::string>& answer) {
                    if (v1::HelloResponse said; answer.ok() && said.ParseFromString(*answer))
                      greetings[address] = said;
                    if (--unanswered == 0) finish();
                  });
    }
  });
  executor->Stop();
  return greetings;
}

// Returns the addresses at which this directory's coordinator may be running already.
std::set<std::string> EarlierAddresses(const ProcessSettings& settings,
                                       const v1::CoordinatorIdentity& identity) {
  std::set<std::string> addresses;
  for (const v1::Roster::Member& member : identity.roster().members()) {
    if (member.incarnation() == identity.incarnation()) addresses.insert(member.address());
  }
  if (identity.roster().version() == 0 &&
      identity.coordinator() - 1 < settings.coordinators.size() && !settings.is_standalone)
    addresses.insert(settings.coordinators[identity.coordinator() - 1]);
  return addresses;
}

// Checks that the directory fits --join and is no copy of a running coordinator's. With a roster, a
// coordinator with --advertise keeps its id wherever its address is listed. Runs before the
// coordinator listens, so that every answer comes from another process.
absl::Status FitToDirectory(const ProcessSettings& settings, FileSystem& files, Network& network,
                            CoordinatorOptions& options) {
  if (!settings.joins && !settings.is_standalone && settings.advertise.empty())
    return absl::OkStatus();
  Random random(SystemEntropy());
  ASSIGN_OR_RETURN(const auto file,
                   IdentityFile::Open(files, options.directory, options.cluster, 0, random));
  const v1::CoordinatorIdentity& identity = file->identity();
  if (identity.replica() == 0) return absl::OkStatus();
  if (!settings.advertise.empty() && identity.roster().version() != 0 &&
      options.number != identity.coordinator()) {
    options.number = 0;
    options.own_address = settings.Advertise();
  }
  const auto joined = settings.joins ? settings.coordinators : std::vector<std::string>();
  std::set<std::string> asked = EarlierAddresses(settings, identity);
  asked.insert(joined.begin(), joined.end());
  asked.erase(settings.Advertise());
  return CheckJoin(identity, joined, GreetAndWait(network, asked),
                   settings.joins_itself || options.number != 0);
}

// Two processes with the same result cannot listen at the same address at once.
uint32_t PlaceOfProcess() {
  std::error_code error;  // a kernel without network namespaces
  const std::string network = std::filesystem::read_symlink("/proc/self/ns/net", error).string();
  const std::string boot = SystemClock().BootId();
  return boot.empty() ? static_cast<uint32_t>(SystemEntropy()) : crc32c::Value(boot + network);
}

CoordinatorOptions OptionsOf(const ProcessSettings& settings) {
  CoordinatorOptions options;
  options.cluster = settings.cluster;
  options.name = ServerNameOf(settings.name, settings.Advertise());
  options.admin_address = ReachableAddress(settings.AdminListen(), settings.Advertise());
  options.number = static_cast<uint64_t>(settings.id) + 1;
  options.addresses = settings.coordinators;
  if (settings.is_standalone || options.number > options.addresses.size() ||
      options.addresses[options.number - 1] != settings.Advertise()) {
    options.number = 0;
    options.own_address = settings.Advertise();
  }
  if (settings.joins) {
    options.join = settings.is_standalone ? v1::RejoinRequest::JOIN_AS_STANDBY
                                          : v1::RejoinRequest::JOIN_AS_VOTER;
  }
  options.is_temporary = settings.is_temporary;
  options.state = ProcessStateOf(settings);
  if (settings.joins_itself) options.found_delay = kFoundDelay;
  options.listen = ListenAddressFor(settings.Listen());
  options.directory = settings.data;
  options.versions = BuildVersions();
  options.partitions = static_cast<uint32_t>(settings.partitions);
  options.replicas = static_cast<uint32_t>(settings.replicas);
  options.data.probes_links = true;
  options.data.workers = settings.gateway.Threads();
  options.data.cache.bytes_max = settings.gateway.CacheBytes();
  options.data.cache.name =
      client::DefaultClientName(options.name.empty() ? client::ProgramName() : options.name);
  options.runtime.log.sleep = BlockFor;
  options.runtime.log.segment_bytes = kLogSegmentBytes;
  options.runtime.log.log_bytes_target = 4 * kLogSegmentBytes;
  options.balancer.dead_after = std::chrono::seconds(settings.dead_after_s);
  options.balancer.splits.bytes = static_cast<uint64_t>(settings.split_bytes);
  options.balancer.splits.load = static_cast<uint64_t>(settings.split_load);
  options.balancer.splits.load_for = std::chrono::seconds(settings.split_load_for_s);
  options.enforces_throughput = settings.enforce_throughput;
  options.shard_period = std::chrono::seconds(settings.shard_period_s);
  // What is on disk is unknown: only a start from it can tell.
  options.on_fatal = [](const absl::Status& why) { std::quick_exit(ExitCodeOf(why)); };
  return options;
}

bool HasLeaders(const Metadata& metadata, const Observations& observations) {
  return !metadata.partitions().empty() &&
         std::ranges::all_of(metadata.partitions(), [&](const auto& each) {
           uint64_t node = 0;
           return Balancer::LeaderReport(metadata, observations, each.first, &node) != nullptr;
         });
}

// Runs on the control executor.
bool HasReached(Process::Stage stage, Coordinator& coordinator, bool joins) {
  const MetadataStore& store = coordinator.store();
  if (joins || coordinator.members().roster().version() != 0) {
    return stage == Process::Stage::kLeading ||
           (coordinator.Missing().empty() && !store.metadata().partitions().empty());
  }
  if (stage == Process::Stage::kLeading) return store.leads() && store.metadata().formed();
  return HasLeaders(store.metadata(), coordinator.cluster_service().director().observations());
}

// Another region has its own authority, so its calls need a network of their own.
absl::StatusOr<std::unique_ptr<Network>> DialRegion(const v1::RegionPeer& peer) {
  absl::StatusOr<std::shared_ptr<TlsIdentity>> identity = nullptr;
  if (!peer.identity_pem().empty())
    identity = TlsIdentity::OfTexts(SystemClock(), peer.identity_pem(), peer.authority_pem());
  if (!identity.ok()) return absl::InvalidArgumentError(identity.status().message());
  if (*identity != nullptr && (*identity)->role() != PeerRole::kClient)
    return absl::InvalidArgumentError("The certificate for another region must be a client's");
  return NewGrpcNetwork({.policy = {.tls = *identity}});
}

// The cluster assigns the id of a coordinator that has no place in --coordinators.
std::string AuditNameOf(const ProcessSettings& settings) {
  const CoordinatorOptions options = OptionsOf(settings);
  if (options.number != 0) return absl::StrCat("coordinator ", settings.id);
  return absl::StrCat("coordinator ", options.name, options.name.empty() ? "" : " at ",
                      options.own_address);
}

// An error of the options ends the process with the exit code for usage.
absl::Status AsUsage(const absl::Status& status) {
  return status.ok() ? status : absl::InvalidArgumentError(status.message());
}

}  // namespace

// The parts of a secured coordinator that must outlive its servers. Both are null in an open one.
struct AccessParts {
  std::unique_ptr<access::AccessControl> control;
  std::unique_ptr<iam::Authenticator> authenticator;
  oidc::KeySetLoader issuer_keys;

  absl::Status Open(const ProcessSettings& settings, const ProcessSecurity& security) {
    if (!security.secured()) return absl::OkStatus();
    ASSIGN_OR_RETURN(issuer_keys, settings.issuers.Open(PosixFileSystem()));
    control = std::make_unique<access::AccessControl>(settings.access, settings.data,
                                                      AuditNameOf(settings), PosixFileSystem(),
                                                      SystemThreads(), SystemClock());
    ASSIGN_OR_RETURN(authenticator, iam::Authenticator::Open(PosixFileSystem(), security.secrets(),
                                                             control->authorizer()));
    return absl::OkStatus();
  }

  CoordinatorOptions AddTo(CoordinatorOptions options) const {
    if (control == nullptr) return options;
    options.authenticator = authenticator.get();
    options.issuer_keys = issuer_keys;
    options.audit_trail = &control->trail_service();
    options.data.server.authorizer = &control->authorizer();
    return options;
  }
};

void ProcessSettings::DefineJobs(OptionSet& options) {
  outside.Define(options);
  options.Add(
      {.name = "region",
       .help =
           "The cluster's name among the regions of global tables. It is stored with the cluster."},
      &region);
  options.Add({.name = "shard-period",
               .unit = "s",
               .help = "Close each shard of the DynamoDB Streams API after this time, and continue "
                       "it with a child; 0 keeps shards open."},
              0, 86400, &shard_period_s);
}

void ProcessSettings::DefineThroughput(OptionSet& options) {
  options.Add(
      {.name = "enforce-throughput",
       .help = "Throttle requests above a table's provisioned or maximum on-demand capacity."},
      &enforce_throughput);
}

std::string ProcessSettings::Advertise() const {
  return advertise.empty() ? coordinators[static_cast<size_t>(id)] : advertise;
}

std::string ProcessSettings::Listen() const { return listen.empty() ? Advertise() : listen; }

std::string ProcessSettings::AdminListen() const {
  return admin_listen.empty() ? absl::StrCat("127.0.0.1:", kAdminPort + id) : admin_listen;
}

// Members are destroyed from the last to the first.
struct Process::Parts {
  ProcessSettings settings;
  std::unique_ptr<ProcessSecurity> security;
  AccessParts access;
  JobStores stores;
  std::unique_ptr<AdminServer> admin;
  std::unique_ptr<gateway::FrontEnd> front_end;
  std::unique_ptr<DataEncryption> encryption;
  std::unique_ptr<StandardServices> standard;
  std::unique_ptr<Network> network;
  std::unique_ptr<Coordinator> coordinator;
  std::unique_ptr<JobHost> backups;
  bool has_clients = false;
};

Process::Process(ProcessSettings settings) : parts_(std::make_unique<Parts>()) {
  parts_->settings = std::move(settings);
}

absl::Status Process::Prepare() {
  Parts& parts = *parts_;
  const ProcessSettings& settings = parts.settings;
  RETURN_IF_ERROR(CheckNameOption(settings.name));
  auto security = ProcessSecurity::Load(settings.security, PeerRole::kCoordinator);
  RETURN_IF_ERROR(AsUsage(security.status()));
  parts.security = std::make_unique<ProcessSecurity>(*std::move(security));
  RETURN_IF_ERROR(AsUsage(parts.access.Open(settings, *parts.security)));
  auto stores = settings.outside.Open();
  RETURN_IF_ERROR(AsUsage(stores.status()));
  parts.stores = *std::move(stores);
  parts.stores.place = PlaceOfProcess();
  if (!settings.region.empty())
    RETURN_IF_ERROR(Annotate(regions::ValidateRegionName(settings.region), "--region"));
  parts.stores.regions = {settings.region, DialRegion};
  auto admin =
      AdminServer::Start(settings.AdminListen(), SystemClock(), parts.security->admin_policy());
  RETURN_IF_ERROR(AsUsage(admin.status()));
  parts.admin = *std::move(admin);
  return absl::OkStatus();
}

absl::Status Process::ListenForClients() {
  auto front_end =
      gateway::FrontEnd::Listen(parts_->settings.gateway, *parts_->security,
                                absl::StrCat("127.0.0.1:", kDynamoDbPort + parts_->settings.id));
  RETURN_IF_ERROR(AsUsage(front_end.status()));
  parts_->front_end = *std::move(front_end);
  return absl::OkStatus();
}

absl::Status Process::Start() {
  Parts& parts = *parts_;
  const ProcessSettings& settings = parts.settings;
  ASSIGN_OR_RETURN(parts.encryption,
                   DataEncryption::Open(settings.security.master_keys,
                                        DataDirectory::OfCoordinator(settings.data)));
  parts.standard = std::make_unique<StandardServices>(
      *parts.admin,
      std::vector<std::string>{"ringleader.access.v1.Access", "ringleader.coordinator.v1.Cluster",
                               "ringleader.data.v1.Data", "ringleader.kv.v1.KeyValue"});
  parts.network =
      NewGrpcNetwork(settings.gateway.Scale(parts.security->network_options(parts.standard.get())));
  if (settings.in_process != nullptr)
    parts.network = settings.in_process->Wrap(std::move(parts.network), settings.Advertise());
  CoordinatorOptions options = parts.access.AddTo(OptionsOf(settings));
  options.process = parts.standard->Probes();
  RETURN_IF_ERROR(CreateDirectories(PosixFileSystem(), settings.data));
  ASSIGN_OR_RETURN(options.directory_id, DirectoryIdOf(settings.data));
  RETURN_IF_ERROR(
      FitToDirectory(settings, parts.encryption->file_system(), *parts.network, options));
  ASSIGN_OR_RETURN(parts.coordinator,
                   Coordinator::Start(options,
                                      {parts.encryption->file_system(), *parts.network,
                                       SystemThreads(), SystemClock()},
                                      Random(SystemEntropy())));
  return absl::OkStatus();
}

absl::Status Process::Await(Stage stage, Duration wait_max, absl::FunctionRef<bool()> gives_up) {
  Coordinator& coordinator = *parts_->coordinator;
  const Instant began = SystemClock().Now();
  bool has_explained = false;
  std::string missing;
  for (bool is_served = false; !gives_up(); BlockFor(kPartitionsPollPause)) {
    RunAndWait([&](Task done) {
      coordinator.control().Post([&, then = std::move(done)]() mutable {
        is_served = HasReached(stage, coordinator, parts_->settings.joins);
        missing = absl::StrJoin(coordinator.Missing(), " ");
        then();
      });
    });
    if (is_served) break;
    const Duration waited = WaiterElapsed(began, SystemClock().Now());
    if (waited > kExplainWaitAfter && !missing.empty() && !std::exchange(has_explained, true))
      LogWarning("still starting. ", missing);
    if (waited > wait_max && !missing.empty()) return absl::UnavailableError(missing);
    if (waited > wait_max) {
      return absl::UnavailableError(
          "the metadata or a partition has no leader. Its replicas may be on other nodes, or "
          "damaged");
    }
  }
  return absl::OkStatus();
}

void Process::ServeClients() {
  Parts& parts = *parts_;
  parts.front_end->Attach(parts.coordinator->data_door(), parts.coordinator->access_service());
  // One process reports that it is ready next, and its node is already up.
  parts.front_end->Open(/*wait_max=*/std::chrono::seconds(parts.settings.is_standalone ? 10 : 0));
  std::vector<std::string> addresses = parts.settings.coordinators;
  if (!absl::c_linear_search(addresses, parts.settings.Advertise()))
    addresses.insert(addresses.begin(), parts.settings.Advertise());
  parts.backups = std::make_unique<JobHost>(*parts.coordinator, std::move(parts.stores),
                                            LastingMasterKeys(parts.settings), std::move(addresses),
                                            *parts.network);
  parts.admin->Attach(parts.security->WithMetrics(parts.encryption->Start(
      parts.backups->WithMetrics(parts.front_end->AddTo(parts.coordinator->Admin())))));
  parts.has_clients = true;
}

void Process::StopClients() {
  if (!std::exchange(parts_->has_clients, false)) return;
  parts_->standard->Stop();
  parts_->front_end->Stop();
  RunAndWait([this](Task done) { parts_->coordinator->HandOver(std::move(done)); });
}

Process::~Process() {
  StopClients();
  if (parts_->standard != nullptr) parts_->standard->Stop();
  parts_->admin = nullptr;
  parts_->backups = nullptr;
  if (parts_->encryption != nullptr) parts_->encryption->Stop();
}

}  // namespace ringleader::coordinator
