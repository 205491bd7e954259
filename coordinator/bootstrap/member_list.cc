#include "coordinator/bootstrap/member_list.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/logging.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

MemberList::MemberList(IdentityFile& identity, std::vector<std::string> listed,
                       std::string own_address)
    : identity_(identity),
      listed_(std::move(listed)),
      own_address_(std::move(own_address)),
      roster_(identity.identity().roster()) {}

std::map<uint64_t, std::string> MemberList::Addresses() const {
  std::map<uint64_t, std::string> addresses;
  for (const v1::Roster::Member& member : roster_.members()) {
    const auto located = located_.find(member.incarnation());
    addresses[member.id()] = located == located_.end() ? member.address() : located->second;
  }
  if (roster_.version() == 0) {
    const auto founders = static_cast<size_t>(identity().plan().incarnations_size());
    const size_t count = founders == 0 ? listed_.size() : std::min(founders, listed_.size());
    for (size_t i = 0; i < count; ++i) addresses[i + 1] = listed_[i];
    for (const auto& [id, address] : moved_) addresses[id] = address;
  }
  const auto own = addresses.find(identity().coordinator());
  if (own != addresses.end() && !IsRemoved()) own->second = own_address_;
  return addresses;
}

std::vector<std::string> MemberList::AddressList() const {
  std::vector<std::string> list;
  for (const auto& [id, address] : Addresses()) list.push_back(address);
  return list;
}

std::string MemberList::AddressOf(uint64_t id) const {
  const std::map<uint64_t, std::string> addresses = Addresses();
  const auto found = addresses.find(id);
  return found == addresses.end() ? "" : found->second;
}

bool MemberList::IsRemoved() const {
  const uint64_t own = identity().replica();
  return own != 0 && own <= roster_.last_replica() &&
         absl::c_none_of(roster_.members(),
                         [own](const v1::Roster::Member& each) { return each.replica() == own; });
}

void MemberList::Learn(const v1::Roster& roster) {
  const bool is_valid = absl::c_all_of(roster.members(), [](const v1::Roster::Member& member) {
    return member.id() != 0 && member.id() <= kMembersMax;
  });
  if (!is_valid || roster.group() != identity().plan().formation() ||
      roster.version() <= roster_.version()) {
    return;
  }
  roster_ = roster;
  located_.clear();
}

void MemberList::Locate(uint64_t id, uint64_t incarnation, const std::string& address) {
  if (incarnation == 0 || address.empty()) return;
  for (const v1::Roster::Member& member : roster_.members()) {
    if (member.id() == id && member.incarnation() == incarnation) located_[incarnation] = address;
  }
}

void MemberList::Save() {
  if (roster_.version() == identity().roster().version()) return;
  v1::CoordinatorIdentity changed = identity();
  *changed.mutable_roster() = roster_;
  if (const absl::Status saved = identity_.Replace(std::move(changed)); !saved.ok())
    LogWarning("the list of coordinators cannot be stored yet: ", saved.ToString());
}

}  // namespace ringleader::coordinator
