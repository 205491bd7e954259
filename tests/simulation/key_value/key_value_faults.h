// The cluster and the faults of the worlds `key-value` and `prefixes`.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_FAULTS_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_FAULTS_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

inline constexpr int kKeyValueClients = 3;

ClusterOptions DrawKeyValueCluster(Random& random);

class KeyValueFaults {
 public:
  KeyValueFaults(ClusterWorld& world, Random& random) : world_(world), random_(random) {}

  // Injects faults at random times, and returns when all are undone. Most faults of clients strike
  // the one that `victim` names. `restarted` gets each client that has a new connection.
  void Inject(int faults, const std::function<int()>& victim,
              const std::function<void(int)>& restarted);
  // Splits a random partition, unless there are enough.
  void Split();

  std::vector<HostId> Servers() const;
  std::map<std::string, uint64_t>& counts() { return counts_; }

 private:
  void UndoLater(const char* what, Task undo);
  void HarmClient(int client, const std::function<void(int)>& restarted);
  void HarmServer();
  void StepClocks();
  void ChangeWeather();

  ClusterWorld& world_;
  Simulation& simulation_ = world_.simulation();
  Random& random_;
  std::map<std::string, uint64_t> counts_;
  int pending_ = 0;  // faults that are not undone yet
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_FAULTS_H_
