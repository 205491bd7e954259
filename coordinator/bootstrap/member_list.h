// MemberList knows the addresses of the coordinators, also while this one has no current metadata.
//
// Until the members first change or one moves, coordinator N is at the Nth listed address. From
// then on the metadata's roster decides, and the listed addresses only say where to look.
// Coordinators pass the newest roster on in their greetings, because one that has missed a change
// could otherwise not reach the voters that it needs to learn of it.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_BOOTSTRAP_MEMBER_LIST_H_
#define RINGLEADER_COORDINATOR_BOOTSTRAP_MEMBER_LIST_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/bootstrap/identity.h"

namespace ringleader::coordinator {

class MemberList {
 public:
  // `identity` outlives the list.
  MemberList(IdentityFile& identity, std::vector<std::string> listed, std::string own_address);

  const v1::CoordinatorIdentity& identity() const { return identity_.identity(); }
  const std::string& own_address() const { return own_address_; }
  const std::vector<std::string>& listed() const { return listed_; }
  // Its version is 0 until the members first change.
  const v1::Roster& roster() const { return roster_; }

  // Returns the address of each member, by id.
  std::map<uint64_t, std::string> Addresses() const;
  std::vector<std::string> AddressList() const;
  // Returns an empty string if the id is unknown.
  std::string AddressOf(uint64_t id) const;
  // Returns true if the roster shows that this coordinator's replica is gone permanently.
  bool IsRemoved() const;

  // Returns the directory's last address, or an empty string if an older release has left none.
  const std::string& former_address() const { return former_address_; }
  // Returns true if the process has started at another address, or may have. Until Trust, the
  // roster's addresses are then marked as former, unless they are listed or have been located.
  bool has_moved() const { return has_moved_; }
  void Trust() { trusts_roster_ = true; }
  // Makes Save store the own address and `directory`, so that the next start there is no move.
  void Settle(std::string directory) { directory_ = std::move(directory); }

  // Makes this coordinator the first and only one, whatever was listed.
  void ListOnlySelf() { listed_ = {own_address_}; }
  // Takes a newer roster of this group, and ignores any other.
  void Learn(const v1::Roster& roster);
  // Notes the address that a member reports for itself, which may be newer than the roster's.
  void Locate(uint64_t id, uint64_t incarnation, const std::string& address);
  // Notes that a member answers at another address than its listed one. It applies until the first
  // roster, which the leader creates when it has_moves.
  void Move(uint64_t id, const std::string& address) { moved_[id] = address; }
  bool has_moves() const { return !moved_.empty(); }
  // Stores the roster and the settled address if they have changed. After a failure, the next call
  // tries again.
  void Save();

 private:
  IdentityFile& identity_;
  std::vector<std::string> listed_;
  const std::string own_address_;
  const std::string former_address_;
  const bool has_moved_;
  bool trusts_roster_;
  std::string directory_;  // empty until Settle
  v1::Roster roster_;
  std::map<uint64_t, std::string> located_;  // by incarnation
  std::map<uint64_t, std::string> moved_;    // by id
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_BOOTSTRAP_MEMBER_LIST_H_
