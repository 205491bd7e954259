// What goes wrong in a run of the whole cluster (docs/guarantees.md), drawn from the seed. Each run
// has a mixture of its own: some kinds often, some never, so that rare combinations are common
// somewhere. What may cost data (damaged files, misdirected writes, a wiped disk) happens to one
// node and a minority of the coordinators of a run at most; everything else may hit all.
//
// Called between events: an administrator's requests wait for their answer.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_FAULTS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_FAULTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cluster_world.h"
#include "tests/simulation/cluster/workloads/cluster_passing_table.h"
#include "tests/simulation/cluster/workloads/cluster_workload.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {

class ClusterFaults {
 public:
  ClusterFaults(ClusterWorld& world, ClusterWorkload& workload, PassingTable& passing,
                const FaultPace& pace);

  // Leaves out the faults that a group with one voter cannot survive. With `loses_metadata`, also
  // the changes of tables and nodes, whose acknowledgements a recovery may forget.
  void SpareSmallGroups(bool loses_metadata);

  // Runs the world for `span` and injects meanwhile.
  void RunFor(Duration span);
  // The same, ever further apart, until so many operations have succeeded, for `span_max` at most.
  // Counted: it must stay rare that a run needs it. `repair` runs between the faults.
  void Prolong(uint64_t operations, Duration span_max, const std::function<void()>& repair);
  // Mends everything: machines up and running, network clean, disks fine, nobody drains. A
  // coordinator whose log was damaged is emptied, as its error tells an operator to.
  void Heal();

  // An order to drain may have been on its way when healing took it back.
  void UndrainAll();  // waits for coordinators
  void UndrainLate();
  // One that runs without its replica, whose log lost what it had promised: an operator empties its
  // disk, as health says.
  void EmptyLostCoordinators();
  // Where removals have left fewer nodes than replicas, a machine comes back with an empty disk.
  void ReplaceRemovedNodes();

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  enum class Kind {
    kKill,
    kPower,
    kPowerAll,
    kPause,
    kPartition,
    kIsolateLeader,
    kWeather,
    kDiskError,
    kDiskFull,
    kSlowDisk,
    kPowerInOperation,
    kDamage,
    kLoseFile,
    kMisdirect,
    kWipe,
    kClock,
    kClockStep,
    kClientKill,
    kTransfer,
    kMove,
    kDrain,
    kRemove,
    kJoin,
    kFlush,
    kLeases,
    kJam,
    kSlowLink,
    kStopLeader,
    kTable,
    kSplit,
    kKinds,
  };

  void Inject(Kind kind);
  HostId Random(MachineKind kind);
  HostId RandomServer();
  HostId RandomClient();
  HostId RandomAny();
  uint64_t RandomPartition();  // 0: no coordinator leads
  void Down(HostId host, bool power);
  void PowerAll();
  void PauseOne();
  void BlockHolder(HostId holder);
  void KillClient();
  void JumpClock(HostId host);
  void StepClock();
  void Partition();
  void IsolateLeader();
  void OrphanWrites(HostId leader);
  void ShutIn(HostId server, std::vector<std::pair<HostId, HostId>>& links);
  void Block(const std::vector<std::pair<HostId, HostId>>& links, Duration span);
  void Weather();
  void SlowOneLink();
  void TransferLeader();
  void MovePartition();
  void SplitPartition();
  void SlowOrders(uint64_t partition);
  void DrainOne();
  void Drain(uint64_t node, bool back);
  bool Undrain(uint64_t node);
  void RemoveOne();
  bool Ask(const std::string& what, absl::string_view method,
           const google::protobuf::MessageLite& request);
  void Join();

  // cluster_faults_disks.cc
  void FillDisk(HostId host);
  void SlowDisk(HostId host);
  void PowerInOperation(HostId host);
  void FlushOne();
  void Flush(HostId host);  // all its replicas
  void DiskError(HostId host);
  bool MayDamage(HostId host);
  void Damage();
  void DamageFiles(HostId host, absl::string_view part, const std::string& what);
  void DamageNewest(HostId host);
  void DamageBlock(HostId host, const std::string& file, uint64_t at);
  void LoseFile();
  void Shorten(HostId host, const std::string& path, const std::string& earlier);
  void Misdirect();
  void WipeOne();

  // cluster_faults_leases.cc
  void StrikeLeases();
  HostId RandomHolder();
  void SlowDown(HostId leader, HostId holder);
  void Silence(uint64_t partition, HostId holder);
  void StepLeaderPastLeases();
  void JamLanes();
  void StopLeader(uint64_t partition);
  void Oversleep(HostId leader);
  // 0 for the client: none stands still beside it.
  void AwaitSuccessor(uint64_t partition, HostId stopped, HostId client, Duration until);
  void PauseFor(HostId host, Duration span);
  // Unless everything is mended by then.
  void After(Duration delay, Task task);

  Duration Some(Duration max) { return Duration(random_.Between(1, max.count())); }
  void Count(const std::string& what);

  ClusterWorld& world_;
  ClusterWorkload& workload_;
  PassingTable& passing_;
  const FaultPace pace_;
  ringleader::Random random_;
  std::vector<uint64_t> weights_;  // by kind
  std::map<std::string, uint64_t> counts_;
  bool cuts_syncs_ = false;
  bool is_healed_ = false;
  std::set<HostId> damaged_;     // may have lost data in this run
  std::set<uint64_t> replaced_;  // removed nodes whose machines were emptied
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_FAULTS_H_
