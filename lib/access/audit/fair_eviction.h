// Makes room in the series of changes so that no caller can push out another's events. Each caller
// keeps its newest events up to one common limit, which is the highest that fits. A caller below
// that limit loses nothing, whatever the others write. The credentials that a caller obtains count
// as a caller of their own, because any user can ask for them at any rate.
#ifndef RINGLEADER_ACCESS_AUDIT_FAIR_EVICTION_H_
#define RINGLEADER_ACCESS_AUDIT_FAIR_EVICTION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"

namespace ringleader::access {

// Shrinks the closed files `paths`, oldest first, to `bytes_max` in all, and returns the number of
// events that it deleted. It merges neighbours that fit into `file_bytes_max`, and keeps the order.
// A crash can repeat events, but loses no further ones. Holds three files in memory, and blocks.
absl::StatusOr<uint64_t> EvictFairly(FileSystem& file_system, const std::vector<std::string>& paths,
                                     uint64_t bytes_max, uint64_t file_bytes_max);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_FAIR_EVICTION_H_
