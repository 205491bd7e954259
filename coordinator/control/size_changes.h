// SizeChanges changes the members of the coordinators' group and the number of replicas. It refuses
// a change that would lose a quorum. Only the metadata leader acts; elsewhere the outcome is
// ERROR_NOT_LEADER.
//
// A coordinator leaves in three steps: its record is marked, the group's configuration drops it,
// and its record is forgotten. It exits when it learns of the last step, so the group never loses a
// vote that it still needs.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_SIZE_CHANGES_H_
#define RINGLEADER_COORDINATOR_CONTROL_SIZE_CHANGES_H_

#include <cstdint>
#include <functional>
#include <string>

#include "coordinator/bootstrap/formation.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class SizeChanges {
 public:
  using Done = MetadataStore::Proposed;
  using Rejoined = std::function<void(const v1::RejoinResponse&)>;

  // Both outlive the object. A coordinator with temporary data refuses new members.
  SizeChanges(Director& director, Formation& formation, bool is_temporary)
      : director_(director),
        store_(director.store()),
        formation_(formation),
        is_temporary_(is_temporary) {}

  // Takes the next step of the changes under way. Must be called several times a second.
  void Maintain();

  void SetReplicas(uint32_t replicas, const Done& done);
  // Adds the coordinator that waits at `address`, or lets a standby vote.
  void Add(const std::string& address, const Done& done);
  void Remove(const v1::CoordinatorRequest& request, const Done& done);
  void Rejoin(const v1::RejoinRequest& request, const Rejoined& done);

 private:
  CommandOutcome CheckMayChange() const;
  // Returns null if no member has this address.
  const v1::CoordinatorRecord* MemberAt(const std::string& address) const;
  void AddWaiting(const std::string& address, bool as_standby, const Done& done);
  CommandOutcome CheckQuorumWithout(uint64_t id, const Greetings& greetings) const;
  void Replace(uint64_t id, uint64_t incarnation, const Rejoined& done);
  v1::RejoinResponse ResponseOf(const CommandOutcome& outcome) const;
  // Returns a command that records every member's current address, and changes nothing else yet.
  v1::Command NewRosterChange() const;
  // Returns the command that the cluster needs without being asked, or an empty one.
  v1::Command NextCommand(const replication::ReplicaView& group) const;

  Director& director_;
  MetadataStore& store_;
  Formation& formation_;
  const bool is_temporary_;
  bool is_proposing_ = false;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_SIZE_CHANGES_H_
