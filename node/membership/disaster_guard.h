// DisasterGuard is a node's part in recovery (docs/operations/recovery.md). It keeps the node's
// replicas unchecked, so that they neither vote nor lead, until the coordinators have confirmed
// that the node is not an older copy of itself. It also executes the directives that rebuild a
// partition from this node, and knows which replicas have no leader.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_DISASTER_GUARD_H_
#define RINGLEADER_NODE_MEMBERSHIP_DISASTER_GUARD_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replication/runtime/runtime.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class DisasterGuard {
 public:
  // An unchecked node takes no calls for `check_wait`. A partition is rebuilt `lease_term` after
  // its former members were fenced. `runtime` and `clock` must outlive the object.
  DisasterGuard(replication::Runtime& runtime, const Clock& clock, Duration check_wait,
                Duration lease_term);

  // Must be called before each request to register.
  void BeginCheck();
  // Returns true once if the process was suspended since then. The node must then register again.
  bool TakeSuspension();
  // Compares the progress that the coordinators remember with the directory's. An error means that
  // the directory is outdated and the ban could not be stored.
  absl::Status Registered(uint64_t remembered_progress);
  absl::Status DeclaredLost();
  // Makes the replicas unchecked until the next registration.
  void RevokeCheck();
  // Returns true once peers and clients may reach the node's replicas. It also passes the result
  // of a check on to them, so it must be called several times a second.
  bool MayServe();
  // Must be called several times a second.
  void Maintain();
  void Force(const coordinator::v1::ForceReplica& directive);

  // Adds the progress counter, and the log positions of the replicas that `report` lists.
  void AddToReport(coordinator::v1::NodeReport* report) const;
  // Appends the reasons why the node is not ready.
  void AddMissing(std::vector<std::string>* missing) const;

 private:
  replication::Runtime& runtime_;
  const Clock& clock_;
  const Duration check_wait_;
  const Duration lease_term_;
  const Instant opened_;
  bool is_asking_again_ = false;
  bool is_revoked_ = false;
  // These three hold values of Runtime::suspensions.
  uint64_t asked_at_ = 0;
  std::optional<uint64_t> checked_at_;
  std::optional<uint64_t> confirmed_at_;
  uint64_t progress_min_ = 0;  // to which the counter is being raised
  bool has_banned_ = false;    // in this process
  bool serves_ = false;
  Instant maintained_;
  // Since when each replica has had no leader. Nothing: since the node started.
  std::map<replication::GroupId, std::optional<Instant>> leaderless_;
  std::map<std::pair<replication::GroupId, uint64_t>, Instant>
      fenced_;  // by group and configuration version
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_DISASTER_GUARD_H_
