// Replica runs one global table in this region: it exchanges reports with the other members, keeps
// a Sender for each, and applies the changes that PlanReplica asks for.
//
// Threads: the service's executor. Destruction ends the work.
#ifndef RINGLEADER_JOBS_REGIONS_REPLICA_H_
#define RINGLEADER_JOBS_REGIONS_REPLICA_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jobs/regions/replica_plan.h"
#include "jobs/regions/sender.h"

namespace ringleader::regions {

class Replica : public std::enable_shared_from_this<Replica> {
 public:
  // `term` outlives the object.
  explicit Replica(RegionTerm& term) : term_(term), began_(Now()) {}

  // Takes the table's current definition, from a view with the partitions.
  void Advance(const v1::Table& table, const backup::ClusterView& view);
  // Takes a peer's report, unless that peer is no member any more.
  void TakeReport(const v1::MemberReport& report);
  // Returns the links if they should be stored now.
  std::optional<v1::ReplicaLinks> Checkpoint(const backup::ClusterView& view);

  // Returns one row for each peer.
  std::vector<v1::ReplicaInfo> Describe() const;

 private:
  struct Peer {
    std::shared_ptr<Sender> sender;
    bool is_calling = false;
    uint64_t told_revision = UINT64_MAX;  // of the table
    Duration called_at{0};
    std::optional<Duration> answered_at;
    std::optional<Duration> unserved_since;  // while this replica has writes and no sender
    std::string error;
  };

  Duration Now() const { return term_.parts().router.Now(); }
  bool WasRecovered(const backup::ClusterView& view) const;
  void ChangeTable(const backup::ClusterView& view);
  void Exchange(const Member& member, Peer& peer);
  void TakeAnswer(uint64_t member, const absl::StatusOr<v1::RegionResponse>& answer);
  bool IsKnownToAll(const Member& member) const;
  void Supervise(const Member& member, Peer& peer);
  std::string AlarmOf(const Member& member, const Peer& peer) const;

  RegionTerm& term_;
  const Duration began_;
  v1::Table table_;
  std::map<uint64_t, Peer> peers_;  // by member id, like the next two
  std::map<uint64_t, v1::MemberReport> reports_;
  std::set<uint64_t> absent_;
  bool is_changing_ = false;
  std::string change_error_;
  Duration changeable_at_{0};  // when no change was last due or failing
  Duration stored_at_{0};
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REPLICA_H_
