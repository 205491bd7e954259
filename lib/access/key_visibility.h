// Removes from the results of `top` and `slow` the keys that their caller may not read.
// Thread-safe.
#ifndef RINGLEADER_ACCESS_KEY_VISIBILITY_H_
#define RINGLEADER_ACCESS_KEY_VISIBILITY_H_

#include <cstdint>

#include "access/identity/caller.h"
#include "ringleader/coordinator/v1/inspection.pb.h"

namespace ringleader::access {

// A key stays if the caller may read its whole items: by GetItem from a table, by Query from an
// index, or by RedisRead. A hidden key is not audited as a denial, because the caller has not asked
// for it.
void HideUnreadableKeys(const Caller& caller, int64_t now_s,
                        coordinator::v1::ActivityReport& report);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_KEY_VISIBILITY_H_
