#include "coordinator/bootstrap/member_list.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/logging.h"
#include "coordinator/metadata/former_addresses.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {
namespace {

std::string LastAddressOf(const v1::CoordinatorIdentity& identity) {
  if (!identity.address().empty()) return identity.address();
  for (const v1::Roster::Member& member : identity.roster().members()) {
    if (member.incarnation() == identity.incarnation()) return WithoutFormerMark(member.address());
  }
  return "";
}

}  // namespace

MemberList::MemberList(IdentityFile& identity, std::vector<std::string> listed,
                       std::string own_address)
    : identity_(identity),
      listed_(std::move(listed)),
      own_address_(std::move(own_address)),
      former_address_(LastAddressOf(identity.identity())),
      has_moved_(identity.identity().replica() != 0 && former_address_ != own_address_),
      trusts_roster_(!has_moved_),
      roster_(identity.identity().roster()) {}

std::map<uint64_t, std::string> MemberList::Addresses() const {
  std::map<uint64_t, std::string> addresses;
  for (const v1::Roster::Member& member : roster_.members()) {
    const auto located = located_.find(member.incarnation());
    const bool is_trusted = trusts_roster_ || absl::c_linear_search(listed_, member.address());
    addresses[member.id()] = is_trusted ? member.address() : MarkedAsFormer(member.address());
    if (located != located_.end()) addresses[member.id()] = located->second;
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
  if (trusts_roster_) located_.clear();
}

void MemberList::Locate(uint64_t id, uint64_t incarnation, const std::string& address) {
  if (incarnation == 0 || address.empty()) return;
  for (const v1::Roster::Member& member : roster_.members()) {
    if (member.id() == id && member.incarnation() == incarnation) located_[incarnation] = address;
  }
}

void MemberList::Save() {
  const bool is_place_new = !directory_.empty() && (identity().address() != own_address_ ||
                                                    identity().directory() != directory_);
  if (roster_.version() == identity().roster().version() && !is_place_new) return;
  v1::CoordinatorIdentity changed = identity();
  if (is_place_new) changed.set_address(own_address_);
  if (is_place_new) changed.set_directory(directory_);
  if (roster_.version() != 0) *changed.mutable_roster() = roster_;
  if (const absl::Status saved = identity_.Replace(std::move(changed)); !saved.ok())
    LogWarning("the list of coordinators cannot be stored yet: ", saved.ToString());
}

}  // namespace ringleader::coordinator
