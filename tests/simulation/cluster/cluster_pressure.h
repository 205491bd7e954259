// Pressure slows one node's syncs, and the flushes and compactions of all nodes, for longer than
// the ordinary faults do. Beside a heavy writer this fills the memtables, so that writes are paced,
// replicas stop applying, and a disk is reported as slow. Not thread-safe.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_PRESSURE_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_PRESSURE_H_

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

class Pressure {
 public:
  // Draws budgets that a few dozen large rows fill.
  static void Draw(Random& random, ClusterOptions& options);
  // Starts from one partition, with limits at which it splits for size, processor or disk.
  static void DrawGrowth(Random& random, ClusterOptions& options);
  // In one seed of four, gives requests a cost, and makes queues refuse them within milliseconds.
  static void DrawQueues(uint64_t seed, ClusterOptions& options);
  // In one seed of four, makes reads miss at random. It takes a copy of the world's generator.
  static void DrawMisses(Random random, ClusterOptions& options);
  // Makes the log of a starting machine measure the time of its syncs.
  static void TimeSyncs(ClusterMachine& machine);

  explicit Pressure(ClusterWorld& world) : world_(world) {}

  // Does nothing unless the options come from Draw.
  void Start();
  // Healing the faults afterwards makes the threads fast again.
  void Stop() { is_stopped_ = true; }

 private:
  void Press();

  ClusterWorld& world_;
  HostId slow_disk_ = 0;
  Duration sync_time_max_{0};
  bool is_stopped_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_PRESSURE_H_
