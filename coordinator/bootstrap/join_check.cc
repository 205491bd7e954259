#include "coordinator/bootstrap/join_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/former_addresses.h"

namespace ringleader::coordinator {

absl::Status CheckJoin(const v1::CoordinatorIdentity& identity,
                       const std::vector<std::string>& joined, const Greetings& greetings,
                       bool may_be_alone) {
  const uint64_t own = identity.plan().formation();
  for (const auto& [address, said] : greetings) {
    if (said.incarnation() != identity.incarnation()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the data directory is a copy of the one that ", address, " runs in cluster ",
                     own, ". ", kCopyAdvice));
  }
  const bool has_peers =
      identity.roster().version() != 0 || identity.plan().incarnations_size() > 1;
  for (const std::string& address : joined) {
    const auto said = greetings.find(address);
    if (said == greetings.end() || !said->second.formed() || said->second.plan().formation() == own)
      continue;
    // A member that has lost its directory and founded a cluster must not keep the others from
    // starting.
    const bool is_member =
        std::ranges::count(identity.roster().members(), address, &v1::Roster::Member::address) > 0;
    if (is_member || (has_peers && identity.roster().version() == 0)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the data directory belongs to cluster ", own, ", and ", address, " belongs to cluster ",
        said->second.plan().formation(),
        ". To join that one, use an empty directory. To keep this data, correct or omit --join"));
  }
  if (has_peers || may_be_alone || joined.empty() || !greetings.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the data directory holds cluster ", own, ", which never had another member, and ",
      joined.front(),
      " does not answer. To join it, use an empty directory. To keep this data, omit --join"));
}

}  // namespace ringleader::coordinator
