// Finds the callers of an item's changes in the audit trail. An event has neither the outcome of
// its request nor a reference to a change, so they are matched by key and time.
#ifndef RINGLEADER_CTL_REPAIR_CHANGE_CALLERS_H_
#define RINGLEADER_CTL_REPAIR_CHANGE_CALLERS_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "ctl/frame/context.h"

namespace ringleader::ctl {

// Returns the possible callers for each time, which may be none. The times rise, except that 0 is
// no change. A failure of the search is only a warning.
std::vector<std::set<std::string>> FindCallers(const Context& context, const std::string& table,
                                               const Item& key,
                                               const std::vector<int64_t>& times_us);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_CHANGE_CALLERS_H_
