#include "tests/simulation/cluster/cluster_copy.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::simulation {
namespace {

constexpr HostId kCopyHosts = 500;
constexpr const char* kCopiedDirectory = "/data";

void CopyTree(SimulatedFileSystem& from, SimulatedFileSystem& to, const std::string& directory) {
  CHECK_OK(CreateDirectories(to, directory));
  const std::vector<std::string> names = from.List(directory).value();
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    if (from.IsDirectory(path).value()) {
      CopyTree(from, to, path);
    } else {
      CHECK_OK(ReplaceFile(to, path, from.Content(path)));
    }
  }
}

}  // namespace

std::unique_ptr<SimulatedFileSystem> CopyDisk(SimulatedFileSystem& disk, uint64_t seed) {
  auto copy = std::make_unique<SimulatedFileSystem>(seed);
  CopyTree(disk, *copy, kCopiedDirectory);
  return copy;
}

ClusterCopy::ClusterCopy(ClusterWorld& world, Random random) : world_(world), random_(random) {
  for (const MachineKind kind : {MachineKind::kCoordinator, MachineKind::kNode}) {
    for (const HostId host : world_.Hosts(kind)) {
      const ClusterMachine& original = world_.machine(host);
      CHECK(!original.up());
      ClusterMachine& copy = servers_.emplace_back(NewMachine(kind, kCopyHosts + host));
      copy.number = original.number;
      copy.address = absl::StrCat("copy-of-", original.address);
      copy.disk = CopyDisk(*original.disk, random_.Next());
      if (kind == MachineKind::kCoordinator) coordinators_.push_back(copy.address);
    }
  }
  client_ = NewMachine(MachineKind::kClient, kCopyHosts);
  const ProcessScope process(world_.simulation(), client_.threads.get());
  ClientOptions options;
  options.coordinators = coordinators_;
  options.cache.bytes_max = 0;
  client_.connection = std::make_unique<client::Connection>(
      client::RouterOptionsOf(options), std::move(client_.network), *client_.threads,
      *client_.clock, random_.Fork(), options.cache, client::CacheLaneOptions());
}

ClusterCopy::~ClusterCopy() {
  client_.connection = nullptr;
  for (ClusterMachine& machine : servers_) End(machine);
}

void ClusterCopy::End(ClusterMachine& machine) {
  const ProcessScope process(world_.simulation(), machine.threads.get());
  machine.node = nullptr;
  machine.coordinator = nullptr;
  machine.network = nullptr;
}

ClusterMachine ClusterCopy::NewMachine(MachineKind kind, HostId host) {
  ClusterMachine machine;
  machine.kind = kind;
  machine.host = host;
  machine.clock = std::make_unique<SimulatedClock>(world_.simulation(), 1.0);
  machine.threads = std::make_unique<SimulatedThreads>(
      world_.simulation(), world_.options().task_time_max, absl::StrCat("host ", host));
  machine.network = world_.network().NewEndpoint(
      host, [threads = machine.threads.get()] { return threads->paused(); });
  return machine;
}

void ClusterCopy::Start(size_t server) {
  ClusterMachine& machine = servers_.at(server);
  const ProcessScope process(world_.simulation(), machine.threads.get());
  const replication::RuntimeSeams seams = {*machine.disk, *machine.network, *machine.threads,
                                           *machine.clock};
  const auto on_fatal = [&machine](const absl::Status& why) {
    machine.refused = why;
    machine.threads->Pause();
  };
  if (machine.kind == MachineKind::kNode) {
    NodeOptions options = world_.options().node;
    options.data = kCopiedDirectory;
    options.listen = options.advertise = machine.address;
    options.agent.coordinators = coordinators_;
    options.runtime.log.entropy = random_.Next() | 1;
    options.on_fatal = on_fatal;
    machine.node = Node::Start(options, seams, random_.Fork()).value();
    return;
  }
  coordinator::CoordinatorOptions options;
  options.number = machine.number;
  options.addresses = coordinators_;
  options.directory = kCopiedDirectory;
  options.partitions = 0;
  options.runtime = world_.options().coordinator_runtime;
  options.on_fatal = on_fatal;
  machine.coordinator = coordinator::Coordinator::Start(options, seams, random_.Fork()).value();
}

std::vector<std::string> ClusterCopy::Refusals() const {
  std::vector<std::string> refusals;
  for (const ClusterMachine& machine : servers_) {
    if (!machine.refused.ok()) refusals.emplace_back(machine.refused.message());
  }
  return refusals;
}

// A server that has refused its directory exits. The calls to a paused one would pile up.
data::v1::Response ClusterCopy::Execute(data::v1::Request request) {
  for (ClusterMachine& machine : servers_) {
    if (!machine.refused.ok()) End(machine);
  }
  client::Awaited<data::v1::Response> awaited;
  client_.connection->RunAndWait(
      [&](client::RequestSender& router) { router.Execute(std::move(request), awaited.Done()); });
  return awaited.Wait();
}

}  // namespace ringleader::simulation
