#include "tests/simulation/cluster/cluster_pressure.h"

#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

void MakeReadsMiss(uint64_t seed, ClusterOptions& options) {
  options.node.reads.threads_max = 3;
  options.node.reads.modelled_wait = [disk = std::make_shared<Random>(seed)] {
    return std::chrono::microseconds(disk->Chance(0.3) ? DrawScale(*disk, 100, 20'000) : 0);
  };
}

}  // namespace

void Pressure::DrawMisses(Random random, ClusterOptions& options) {
  if (Random own = random.Fork(); own.Chance(0.25)) MakeReadsMiss(own.Next(), options);
}

void Pressure::Draw(Random& random, ClusterOptions& options) {
  options.times_syncs = true;
  options.partitions = 1u << random.Between(0, 2);
  options.node.memtable_bytes = static_cast<uint64_t>(DrawScale(random, 128 << 10, 512 << 10));
  options.node.table_queues.fair.write_bytes_per_second_min =
      static_cast<uint64_t>(DrawScale(random, 8 << 10, 64 << 10));
  // The writes of this world exceed this rate, so a member that they outrun slows them.
  options.node.runtime.replica.refill_bytes_per_second_min =
      options.node.table_queues.fair.write_bytes_per_second_min / 8;
}

// The limits are so low that the little load of a run reaches them. With more nodes, there would be
// too many partitions to check their leaders by trying all.
void Pressure::DrawGrowth(Random& random, ClusterOptions& options) {
  options.partitions = 0;
  options.nodes = 3;
  options.nodes_max = random.Chance(0.3) ? 4 : 3;
  options.node.memtable_bytes = 128 << 10;
  coordinator::SplitOptions& splits = options.balancer.splits;
  splits.first_bytes = static_cast<uint64_t>(DrawScale(random, 32 << 10, 1 << 20));
  splits.strain_for = std::chrono::milliseconds(random.Between(100, 3000));
  splits.spare_node_for = splits.strain_for;
  if (random.Chance(0.5)) {
    options.node.table_queues.fair.modelled_cost = std::chrono::milliseconds(1);
    splits.applier_saturated = 0.002;
  } else {
    MakeReadsMiss(random.Next(), options);
    splits.waiting_reads_max = 0.002;
  }
}

// It has its own random numbers, so that the other seeds keep their runs.
void Pressure::DrawQueues(uint64_t seed, ClusterOptions& options) {
  if (seed % 8 == 1 || seed % 8 == 2) MakeReadsMiss(seed, options);
  if (seed % 4 != 2) return;
  Random random(seed);
  FairQueueOptions& queue = options.node.table_queues.fair;
  queue.modelled_cost = std::chrono::microseconds(DrawScale(random, 100, 2000));
  queue.slice = std::chrono::microseconds(DrawScale(random, 100, 2000));
  queue.lane.burst_max = std::chrono::milliseconds(DrawScale(random, 2, 20));
  queue.lane.wait_max = queue.lane.burst_max / 4;
  queue.fill_wait_max = queue.lane.burst_max;
  queue.lane.kept_min = 1 + random.Below(3);
}

void Pressure::TimeSyncs(ClusterMachine& machine) {
  machine.clock->Block(nullptr, Duration(0));
  machine.disk->OnSync([&machine] {
    if (machine.threads == nullptr || !machine.threads->IsRunning("log")) return;
    machine.clock->Block(Executor::Current(), machine.sync_time_max / 2);
  });
}

void Pressure::Start() {
  if (!world_.options().times_syncs) return;
  Random& random = world_.simulation().random();
  slow_disk_ = world_.Hosts(MachineKind::kNode)[random.Below(3)];
  sync_time_max_ = DrawDuration(random, std::chrono::milliseconds(200), std::chrono::seconds(1));
  Press();
}

// Restarts and the ends of other faults make a machine fast again, so this repeats.
void Pressure::Press() {
  if (is_stopped_) return;
  Random& random = world_.simulation().random();
  world_.SlowDisk(slow_disk_, sync_time_max_);
  for (const HostId host : world_.Hosts(MachineKind::kNode)) {
    if (host == slow_disk_ || !world_.machine(host).up()) continue;
    const Duration time_max =
        DrawDuration(random, std::chrono::milliseconds(100), std::chrono::seconds(5));
    world_.machine(host).threads->Slow(random.Chance(0.6) ? "flush" : "compact", time_max);
  }
  world_.simulation().At(std::chrono::seconds(2), [this] { Press(); });
}

}  // namespace ringleader::simulation
