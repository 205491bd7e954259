// Finds the processes that descend from another one, through Linux's /proc.
#ifndef RINGLEADER_CTL_KEY_VALUE_DESCENDANTS_H_
#define RINGLEADER_CTL_KEY_VALUE_DESCENDANTS_H_

#include <sys/types.h>

#include <vector>

namespace ringleader::ctl {

struct Descendant {
  pid_t id = 0;
  pid_t group = 0;
};

// Returns false if /proc is missing, belongs to another PID namespace, or lists no children.
bool CanFindDescendants();

// Returns the descendants of `root`, parents first, including those that have ended and were not
// waited for. It leaves out the processes in `skipped` and their descendants, and may miss one that
// starts or gets a new parent meanwhile. The children of a process that /proc hides are found only
// once they have a new parent, so a caller that kills must be a subreaper and must repeat the call.
std::vector<Descendant> DescendantsOf(pid_t root, const std::vector<Descendant>& skipped = {});

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_DESCENDANTS_H_
