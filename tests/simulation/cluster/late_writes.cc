#include "tests/simulation/cluster/late_writes.h"

#include <chrono>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "client/key_value/key_value_runtime.h"
#include "common/base/status.h"
#include "common/net/coordinator_calls.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"
#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {
namespace {

data::v1::Request PutEmptyItem(const std::string& table, absl::string_view id) {
  return PutJson(table, absl::StrCat(R"({"id":")", id, R"("})"));
}

data::v1::Request CountIfPresent(const std::string& table, absl::string_view id) {
  return AddById(table, id, "n", 1, "attribute_exists(id)");
}

uint64_t SolePartition(ClusterWorld& world) {
  return NativeClient(world).map().partitions().front()->id();
}

// Bypasses the router, with its retries and its session.
absl::StatusOr<data::v1::Response> ExecuteAt(ClusterWorld& world, HostId node,
                                             data::v1::Request request) {
  request.mutable_route()->set_partition(SolePartition(world));
  return world.Ask(node, request);
}

absl::StatusOr<HostId> AwaitSoleLeader(ClusterWorld& world) {
  HostId leader = 0;
  RETURN_IF_ERROR(AwaitSuccess(world.simulation(), std::chrono::minutes(1), [&] {
    leader = world.LeaderOf(SolePartition(world));
    return leader != 0 ? absl::OkStatus() : absl::UnavailableError("the partition has no leader");
  }));
  return leader;
}

}  // namespace

absl::Status CheckConditionAtDeposedLeader(ClusterWorld& world, const std::string& table) {
  Simulation& simulation = world.simulation();
  ASSIGN_OR_RETURN(const HostId leader, AwaitSoleLeader(world));
  world.Pause(leader);
  for (const MachineKind kind :
       {MachineKind::kNode, MachineKind::kCoordinator, MachineKind::kClient}) {
    for (const HostId other : world.Hosts(kind)) world.network().Block(other, leader);
  }
  RETURN_IF_ERROR(AwaitSuccess(simulation, std::chrono::minutes(1), [&] {
    return client::StatusOfResponse(NativeClient(world).Execute(PutEmptyItem(table, "deposed")));
  }));
  simulation.At(std::chrono::microseconds(simulation.random().Between(0, 4000)),
                [&world, leader] { world.Resume(leader); });
  const auto answer = ExecuteAt(world, leader, CountIfPresent(table, "deposed"));
  world.network().UnblockAll();
  if (answer.ok() && answer->error() == data::v1::ERROR_CONDITION_FAILED)
    return absl::DataLossError("a deposed leader has judged a condition by a stale item");
  return absl::OkStatus();
}

absl::Status CheckCopyAfterFailedCondition(ClusterWorld& world, const std::string& table) {
  constexpr Duration kDelay = std::chrono::seconds(5);
  constexpr Duration kMoment = std::chrono::milliseconds(20);
  Simulation& simulation = world.simulation();
  SimulatedNetwork& network = world.network();
  ASSIGN_OR_RETURN(const HostId leader, AwaitSoleLeader(world));
  const HostId sender = world.Hosts(MachineKind::kClient).back();
  NativeClient user(world);
  client::Awaited<data::v1::Response> write;
  network.Sicken(sender, leader, {.delay = kDelay});
  user.Send(CountIfPresent(table, "copied"), write.Done());
  simulation.RunFor(kMoment);
  // A blocked message breaks the stream, so the retry overtakes the first copy on a new one.
  network.Sicken(sender, leader, {});
  network.Block(sender, leader);
  user.Send(GetById(table, "copied"), [](const auto&) {});
  simulation.RunFor(kMoment);
  network.UnblockAll();
  const bool has_failed = write.Wait().error() == data::v1::ERROR_CONDITION_FAILED;
  RETURN_IF_ERROR(ExecuteAt(world, leader, PutEmptyItem(table, "copied")).status());
  simulation.RunFor(kDelay);
  const data::v1::Response read = user.Execute(GetById(table, "copied"));
  RETURN_IF_ERROR(client::StatusOfResponse(read));
  if (has_failed && NumberIn(read.item(), "n") != 0)
    return absl::DataLossError("a write has had an effect after it had failed its condition");
  return absl::OkStatus();
}

absl::Status CheckWriteAfterBlock(ClusterWorld& world, const std::string& table) {
  Simulation& simulation = world.simulation();
  client::Connection& holder = world.connection(0);
  Item key;
  key.Set("id", AttributeValue::String("held"));
  const auto is_cached = [&] { return holder.GetFromMemory(table, key, {}).has_value(); };
  RETURN_IF_ERROR(AwaitSuccess(simulation, std::chrono::minutes(1), [&] {
    const bool is_leased = holder.Get(table, key).ok() && is_cached();
    return is_leased ? absl::OkStatus() : absl::UnavailableError("a reader gets no lease");
  }));
  cache::v1::Block block;
  block.set_client(key_value::Runtime::Of(holder).value()->name());
  block.set_seconds(600);
  RETURN_IF_ERROR(AwaitSuccess(simulation, std::chrono::minutes(1), [&] {
    return world.administration()
        .Administer<coordinator::v1::CacheClientsResponse>(kBlockCacheClientMethod, block)
        .status();
  }));
  // The lookups keep the client renewing, for up to three lease terms.
  for (uint64_t lookups = simulation.random().Below(30); lookups > 0 && is_cached(); --lookups)
    simulation.RunFor(world.options().lease_terms.front() / 10);
  for (const HostId node : world.Hosts(MachineKind::kNode))
    world.network().Block(node, world.Hosts(MachineKind::kClient).front());
  RETURN_IF_ERROR(AwaitSuccess(simulation, std::chrono::minutes(1), [&] {
    return client::StatusOfResponse(NativeClient(world).Execute(PutEmptyItem(table, "held")));
  }));
  world.network().UnblockAll();
  return is_cached() ? absl::DataLossError("a blocked client returns a stale item")
                     : absl::OkStatus();
}

}  // namespace ringleader::simulation
