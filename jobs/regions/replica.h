// Replica supervises one global table in this region: it exchanges reports with the other members,
// keeps a Link to each, and gathers the facts for PlanReplica.
//
// Threads: the runtime's executor, at the metadata leader. Destruction ends the work.
#ifndef RINGLEADER_JOBS_REGIONS_REPLICA_H_
#define RINGLEADER_JOBS_REGIONS_REPLICA_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/regions/peer_state.h"
#include "jobs/regions/replica_plan.h"

namespace ringleader::regions {

// Refuses a report without a clock. Only a region below cluster version 8 sends one.
absl::Status CheckHasClock(const v1::MemberReport& report);
// Returns the statements of the table's replica, which `view` has just shown.
v1::MemberReport StoredReport(const RegionTerm& term, const v1::Table& table,
                              const jobs::ClusterView& view);
// Returns true if a partition of the view was recovered since the table's last checkpoint.
bool WasRecovered(const RegionTerm& term, const v1::Table& table, const jobs::ClusterView& view);

class Replica {
 public:
  // `term` outlives the object.
  explicit Replica(RegionTerm& term) : term_(term), changeable_at_(Now()) {}

  // Takes the table's current definition, from a view with the partitions. The next two functions
  // take the same view.
  void Advance(const v1::Table& table, const jobs::ClusterView& view);
  // Returns the links if they should be stored now.
  std::optional<v1::ReplicaLinks> Checkpoint(const jobs::ClusterView& view);
  // Returns the change of the table that is due. Its outcome goes to TakeOutcome.
  std::optional<v1::ChangeJobs> Plan(const jobs::ClusterView& view);
  void TakeOutcome(const absl::Status& status) { change_error_ = std::string(status.message()); }
  // Takes the report with which a peer has called, and completes the answer.
  void Answer(const v1::MemberReport& theirs, v1::MemberReport& own);
  // Notes that writes of another region were applied, so that their loss can be detected.
  void NoteWrites() { has_new_writes_ = true; }

  // Returns the time through which every region has confirmed both its clock and this expiry
  // attribute.
  int64_t ExpiryLimitMicros() const;
  // Returns one row for each peer.
  std::vector<v1::ReplicaInfo> Describe() const;

 private:
  Duration Now() const { return term_.runtime().Now(); }
  const RegionLimits& limits() const { return term_.options().limits; }
  int64_t NowMicros() const;
  void AddObservations(v1::MemberReport& own) const;
  void TakeReport(v1::MemberReport report);
  // Returns the highest checkpoint that a peer has seen and this replica lacks, or 0.
  uint64_t LostCheckpoint() const;
  // Sets a time that is earlier than any reset which has not been detected yet.
  void SetConfirmed(v1::ReplicaLinks& links) const;
  // Returns the stored record, brought up to date with the view and the reports, without its links.
  v1::ReplicaLinks NextRecord(const jobs::ClusterView& view) const;
  // Returns the record with which a repair begins.
  v1::ReplicaLinks RepairRecord(const jobs::ClusterView& view) const;
  bool IsExchangeDue(const Member& member, const PeerState& peer) const;
  async::Task<> Exchange(Member member);
  bool IsKnownToAll(const Member& member) const;
  void Supervise(const Member& member, PeerState& peer);

  RegionTerm& term_;
  v1::Table table_;
  v1::MemberReport own_;
  int64_t viewed_us_ = 0;  // the time of day at `viewed_at_`
  Duration viewed_at_{0};
  std::map<uint64_t, PeerState> peers_;  // by member id, like the next
  std::map<uint64_t, v1::MemberReport> reports_;
  bool has_new_writes_ = false;
  std::string change_error_;
  Duration changeable_at_;  // when no change was last due or failing
  Duration stored_at_{0};
  async::Scope scope_;
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REPLICA_H_
