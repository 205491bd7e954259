// JobFaults adds the faults that matter to jobs: a metadata leader that is paused or killed, late
// time messages, clocks that jump and come back, and a backup location that fails, stalls or is
// swapped.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_JOB_FAULTS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_JOB_FAULTS_H_

#include <map>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

class JobFaults {
 public:
  explicit JobFaults(ClusterWorld& world) : world_(world) {}

  // `may_jump_all` allows a jump of all clocks at once, which expires items early.
  void Start(bool may_jump_all);
  // Ends the faults, except for paused and killed processes, which the other faults' healing ends.
  void Stop();

  bool are_clocks_ahead() const { return !jumped_.empty(); }
  bool has_jumped_one() const { return counts_.contains("jobs: the leader's clock jumps"); }
  bool has_jumped_all() const { return counts_.contains("jobs: all clocks jump"); }
  // The virtual times at which late time messages or a jump of all clocks have had their effect.
  const std::vector<Duration>& critical_times() const { return critical_times_; }
  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  void InjectLater();
  void Inject();
  void StrikeLeader(HostId leader, bool kills);
  void JumpAhead(std::vector<HostId> hosts, Duration step);
  void JumpBack();
  Duration Some(int seconds_max);
  void Count(const std::string& what);

  ClusterWorld& world_;
  std::optional<Random> random_;
  std::vector<uint64_t> weights_;
  Duration every_max_{0};
  bool is_stopped_ = false;
  std::vector<HostId> jumped_;
  Duration step_{0};
  std::vector<Duration> critical_times_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_JOB_FAULTS_H_
