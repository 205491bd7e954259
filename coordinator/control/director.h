// What a coordinator does with the metadata: keeps the nodes' attendances, lets the balancer decide
// and carries it out while this coordinator leads, and tells watchers the map at all times.
//
//   node reports -> observations -> Balancer -> commands -> MetadataStore -> watchers
//                                            -> orders   -> nodes
//
// Ticks, not events, drive it: the work of a second is bounded whatever the nodes send. Orders that
// are the same as the last ones to a node are repeated only after order_repeat.
//
// Everything happens on the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_DIRECTOR_H_
#define RINGLEADER_COORDINATOR_CONTROL_DIRECTOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/metrics/metrics.h"
#include "common/net/network.h"
#include "coordinator/bootstrap/member_list.h"
#include "coordinator/control/leadership_yield.h"
#include "coordinator/health/clock_offsets.h"
#include "coordinator/health/clock_rates.h"
#include "coordinator/health/coordinators_seen.h"
#include "coordinator/health/gateway_registry.h"
#include "coordinator/health/lagging_coordinators.h"
#include "coordinator/health/still_voters.h"
#include "coordinator/health/table_statistics.h"
#include "coordinator/metadata/metadata_copies.h"
#include "coordinator/metadata/metadata_store.h"
#include "coordinator/placement/balancer.h"
#include "coordinator/placement/shard_planner.h"

namespace ringleader::coordinator {

class Verdict;
struct Server;
struct ServerId;

struct DirectorOptions {
  BalancerOptions balancer;
  bool enforces_throughput = false;
  Duration shard_period = kShardPeriodDefault;
  Duration tick_period = std::chrono::milliseconds(100);
  Duration order_repeat = std::chrono::seconds(1);
  // A watcher hears at least this often, so that silence means a broken connection.
  Duration watch_keepalive = std::chrono::seconds(5);
  // A coordinator that has not followed the metadata for this long ends what watches it: another
  // may know more.
  Duration watch_stale_max = std::chrono::seconds(2);
  size_t watchers_max = 10000;
  size_t commands_per_tick_max = 256;
  bool sends_copies = true;  // of the metadata; temporary data needs no recovery
  CopyKeys copy_keys;
};

class Director {
 public:
  // All outlive it.
  Director(const DirectorOptions& options, MetadataStore& store, MemberList& members,
           Executor& control, Clock& clock, Random random);
  ~Director();

  void Start();  // ticking
  void LeadershipChanged(bool leads);
  // Ends the nodes' streams and drops their reports, as a change of leadership does.
  void ForgetNodes() { LeadershipChanged(store_.leads()); }

  // --- Nodes. `attendance` names a stream; numbers are never reused.
  uint64_t NewAttendance() { return ++last_attendance_; }
  void Reported(uint64_t attendance, const std::shared_ptr<Call>& call, v1::NodeReport report);
  void AttendanceEnded(uint64_t attendance);
  // Addresses whose registration is under way: what is proposed for them is not applied yet.
  void BeginRegistration(const std::string& address) { registering_.insert(address); }
  void EndRegistration(const std::string& address) { registering_.erase(address); }
  bool IsRegistering(const std::string& address) const { return registering_.contains(address); }
  // A node has registered here: it is alive, though it has not reported yet.
  void Registered(uint64_t node);

  // Returns the highest progress that a node is known to have reported.
  uint64_t ProgressOf(uint64_t node) const;

  // --- Watchers.
  void Watch(uint64_t watcher, std::shared_ptr<Call> call, const v1::WatchRequest& request);
  void WatchEnded(uint64_t watcher) { watchers_.erase(watcher); }
  size_t watchers() const { return watchers_.size(); }
  // Somebody in this process is told as a watcher is: the whole map once it is known, then what
  // changed. Before Start.
  void FollowMap(std::function<void(v1::MapUpdate)> follow) { follow_map_ = std::move(follow); }
  // The follower needs the whole map again.
  void FollowFromStart() { followed_version_ = 0; }

  // Asks a partition's leader to hand over, once. NOT_FOUND: no such partition or replica;
  // UNAVAILABLE: its leader is not known or not attending.
  absl::Status OrderTransfer(uint64_t partition, uint64_t to_node);

  // Errors as SplitPlanner::Request.
  absl::Status RequestSplit(const v1::SplitPartitionRequest& request) {
    return balancer_.splits().Request(store_.metadata(), observations_, request, clock_.Now());
  }

  // A coordinator, maybe this one, has answered; `missing`: why it does not serve, in words.
  void CoordinatorHeard(uint64_t number, const std::string& missing, const std::string& commit,
                        std::optional<v1::ProcessState> process = {});
  v1::SharedVerdict ShareVerdict() const;
  // Returns the last reports of the responsive members, by id.
  std::map<uint64_t, v1::ProcessState> CoordinatorStates() const {
    return coordinators_.States(store_.metadata(), clock_.Now());
  }
  void GatewayReported(v1::GatewayReport report) {
    gateways_.Take(std::move(report), clock_.Now());
  }
  v1::StatusResponse DescribeHealth(bool with_round_trips = false) const;
  // `alarm` returns why no job runs, or an empty string.
  void SetJobAlarm(std::function<std::string()> alarm) { job_alarm_ = std::move(alarm); }
  // Returns the sizes of a table and its indexes. Their `counted_ms` is 0 if they are unknown.
  std::vector<v1::Statistics> StatisticsOf(const v1::Table& table) const;
  // Returns true if this coordinator has not followed the metadata for watch_stale_max.
  bool IsStale() const {
    return WaiterElapsed(followed_, clock_.Now()) >= options_.watch_stale_max;
  }
  // Who listens and reports here; and while this coordinator leads, the cluster as it sees it.
  void Collect(MetricSink& sink) const;

  const Observations& observations() const { return observations_; }
  const ClockOffsets& clocks() const { return clocks_; }
  ClockRates& clock_rates() { return clock_rates_; }
  // The nodes get these with the next wall time.
  void SetExpiryLimits(v1::ExpiryLimits limits) { expiry_limits_ = std::move(limits); }
  std::vector<std::string> ClockWarnings() const {
    return clocks_.Warnings(store_.metadata(), clock_.Now());
  }
  v1::Encryption encryption() const;
  MetadataStore& store() { return store_; }
  const MemberList& members() const { return members_; }
  // Where what only the leader does is to be asked; empty: unknown.
  std::string leader_address() const;
  // Returns the address of a coordinator that follows the metadata leader while this one does not.
  // It is empty if there is none.
  std::string DetourAddress() const;

 private:
  struct Attendance {
    uint64_t number = 0;
    std::shared_ptr<Call> call;
    std::string last_orders;
    Instant last_sent;
    uint64_t last_report = 0;  // its sequence
    bool keeps_copy = false;
    uint64_t copy_revision = 0;  // of the last copy of the metadata that was sent
    uint64_t probed_tick = 0;
    size_t probe_bytes = 0;

    // On a slow link a probe is nearly always queued, and must not hold back the directives.
    bool IsBusy() const { return call->queued_bytes() > probe_bytes; }
  };
  struct Watcher {
    std::shared_ptr<Call> call;
    uint64_t sent_version = 0;
    bool greeted = false;
    Instant since;
    Instant last_sent;
  };

  void Tick();
  void NoticePause();
  // Decides and tells the watchers without waiting for the next tick.
  void ActSoon();
  void Decide();
  void SendOrders(std::map<uint64_t, v1::NodeOrders> orders, const Instant& now);
  // Returns true if the node has been sent the current copy of the metadata, or needs none.
  bool SendCopy(Attendance& attendance);
  void SendCopies();
  void SendWallTime();
  void SendCapacity();
  void SendProbes();
  void RecordProgress();
  void ForgetOldSplits();
  void AdvanceShards();
  void UpdateVerdict();
  void PublishBarredNodes();
  void TellFollower();
  void EndStaleWatches(const Instant& now);
  void TellWatchers();
  v1::MapUpdate MapSince(uint64_t version) const;
  // Returns the addresses that clients and nodes should use.
  std::vector<std::string> Addresses() const;
  void FollowRoster();
  std::map<ServerId, Server> DescribeServers() const;

  const DirectorOptions options_;
  MetadataStore& store_;
  MemberList& members_;
  Executor& control_;
  Clock& clock_;
  Balancer balancer_;
  ShardPlanner shards_{options_.shard_period, options_.balancer.split_kept_for};
  MetadataCopies copies_;
  Observations observations_;
  TableStatistics statistics_;
  int64_t reset_ms_ = 0;          // when the observations and the statistics were last dropped
  std::optional<Instant> awake_;  // at the last tick or decision
  std::function<std::string()> job_alarm_ = [] { return std::string(); };
  Instant wall_time_sent_;
  ClockOffsets clocks_;
  ClockRates clock_rates_{clock_};
  v1::ExpiryLimits expiry_limits_;
  StillVoters still_voters_;
  std::map<uint64_t, Attendance> attendances_;  // by node
  std::map<uint64_t, Watcher> watchers_;
  std::function<void(v1::MapUpdate)> follow_map_;
  uint64_t followed_version_ = 0;
  Instant followed_;  // when the metadata was last seen to be kept up
  CoordinatorsSeen coordinators_{options_.balancer.alive_timeout};
  LaggingCoordinators lagging_;
  GatewayRegistry gateways_;
  const std::unique_ptr<Verdict> verdict_;
  std::set<uint64_t> published_barred_;
  LeadershipYield yield_{store_};
  uint64_t last_attendance_ = 0;
  std::set<std::string> registering_;
  size_t commands_under_way_ = 0;
  bool records_progress_ = false;  // a command is under way
  bool records_shards_ = false;    // likewise
  bool has_new_boundary_ = false;  // a report has one that the metadata lacks
  uint64_t ticks_ = 0;
  bool is_action_due_ = false;
  size_t pruned_splits_ = 0;  // the number of splits when the statistics were pruned
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_DIRECTOR_H_
