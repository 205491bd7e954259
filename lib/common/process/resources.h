// The memory, processors and file descriptors that this process may use. The servers derive their
// budgets from them (docs/operations/resources.md).
#ifndef RINGLEADER_COMMON_PROCESS_RESOURCES_H_
#define RINGLEADER_COMMON_PROCESS_RESOURCES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "common/options/options.h"

namespace ringleader {

inline constexpr int64_t kMemoryBytesMin = 128 << 20;

struct CgroupLimits {
  std::optional<uint64_t> memory_bytes;
  std::optional<double> cores;
};

// Returns the lowest limits of this process's cgroup and its ancestors, for cgroup v1 and v2.
// `root` is put before the paths under /proc and /sys.
CgroupLimits ReadCgroupLimits(const std::string& root = "");

// Returns the cgroup's quota, rounded up, or the cores that the process may run on if they are
// fewer.
int UsableCores();
// Returns no more cores than a server with this budget can give their threads and buffers.
int CoresWithin(uint64_t memory_bytes);

// Returns `option` unless it is 0, and otherwise the cgroup's limit or the machine's memory.
uint64_t MemoryBudget(int64_t option);

uint64_t OpenFilesLimit();

// Adds --memory, whose value is for MemoryBudget.
void DefineMemoryOption(OptionSet& options, int64_t* bytes);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_RESOURCES_H_
