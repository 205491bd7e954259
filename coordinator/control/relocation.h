// Relocation keeps a coordinator that starts at a new address away from the addresses that its
// directory has stored. It may be part of a copy, whose original listens there or will do so later
// (coordinator/placement.md, "Moves and copies").
//
// Until it is settled, such a coordinator calls only the addresses in its options and those that
// have called it, unless it is on the same host and in the same directory as before. It serves no
// map, sends no directive and runs no job. It settles in two ways:
//
//   it reaches a settled member   the cluster has stayed, and only this coordinator has moved
//   it becomes the leader         it marks the address of each server that has not called as former
//
// A coordinator that starts in another directory at its old address serves at once, but may be a
// copy on another machine. If it leads before it has followed, the jobs wait as after a move.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_RELOCATION_H_
#define RINGLEADER_COORDINATOR_CONTROL_RELOCATION_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/bootstrap/formation.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class Relocation {
 public:
  // The references outlive the object. `failed` gets the reason why the process must end.
  // `directory` is CoordinatorOptions::directory_id.
  Relocation(Director& director, Formation& formation, const Clock& clock, std::string directory,
             std::function<void(const absl::Status&)> failed);

  // Must be called several times a second.
  void Maintain();
  // Takes another coordinator's answer to a greeting.
  void Heard(const v1::HelloResponse& said);

 private:
  void LookForOriginal();
  void JudgeDirectory();
  std::optional<v1::Command> CommandToHoldJobs() const;
  void Propose(const v1::Command& command);
  void SettleAsLeader();
  std::vector<v1::Command> CommandsToSettle() const;
  bool HasCalled(uint64_t node) const;
  bool MayBeCopy() const;
  void Settle();

  Director& director_;
  MetadataStore& store_;
  Formation& formation_;
  const Clock& clock_;
  const std::string directory_;
  const std::function<void(const absl::Status&)> failed_;
  std::optional<Instant> leads_since_;
  std::optional<Instant> follows_since_;
  std::optional<uint64_t> settles_at_version_;  // of the map of a settled member
  size_t commands_under_way_ = 0;
  std::optional<Instant> settled_;  // unless the process has started at its last address
  bool looks_for_original_ = false;
  bool has_looked_ = false;
  bool has_held_jobs_ = false;  // an operator may have confirmed that move since
};

// Returns why a coordinator that is not settled does not serve.
std::string UnsettledReason(const MemberList& members);
// Returns why no job runs until `ringctl cluster confirm-move`, or an empty string.
std::string UnconfirmedMove(const Metadata& metadata);
// Lets the jobs run, unless the original answers at the former address.
void ConfirmMove(MetadataStore& store, Formation& formation, const MetadataStore::Proposed& done);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_RELOCATION_H_
