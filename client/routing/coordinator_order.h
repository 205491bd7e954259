// The order in which a client tries coordinators.
#ifndef RINGLEADER_CLIENT_ROUTING_COORDINATOR_ORDER_H_
#define RINGLEADER_CLIENT_ROUTING_COORDINATOR_ORDER_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"

namespace ringleader::client {

// Returns the address to use after `failures` failed ones. At least one list must not be empty.
//
// The addresses that the caller has named may be load balancers or published ports. Those that the
// coordinators advertise may be unreachable from here, and a name lookup can take seconds to fail.
// Each round therefore has all named addresses but only one of the others.
inline std::string CoordinatorAfter(size_t failures, const std::vector<std::string>& named,
                                    const std::vector<std::string>& advertised) {
  absl::InlinedVector<const std::string*, 8> others;
  for (const std::string& address : advertised) {
    if (std::ranges::count(named, address) == 0) others.push_back(&address);
  }
  const size_t round = named.size() + (others.empty() ? 0 : 1);
  const size_t place = failures % round;
  return place < named.size() ? named[place] : *others[failures / round % others.size()];
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_COORDINATOR_ORDER_H_
