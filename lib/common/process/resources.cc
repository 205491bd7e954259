#include "common/process/resources.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <fstream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/env/system_calls.h"

namespace ringleader {
namespace {

// The option --cores, which is parsed before any thread reads it.
int64_t cores_option = 0;

// Returns the leading positive numbers of a file. "max" and -1, which mean no limit, end them.
std::vector<uint64_t> LimitsInFile(const std::string& path) {
  std::ifstream file(path);
  std::vector<uint64_t> numbers;
  for (int64_t number = 0; file >> number && number > 0;) numbers.push_back(number);
  return numbers;
}

void LowerToCgroup(const std::string& directory, CgroupLimits& limits) {
  for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    for (const uint64_t bytes : LimitsInFile(directory + name))
      limits.memory_bytes = std::min(limits.memory_bytes.value_or(bytes), bytes);
  }
  // Version 1 shows here the limit of a parent that a container cannot see, such as an ECS task.
  std::ifstream statistics(directory + "/memory.stat");
  std::string statistic;
  for (uint64_t bytes = 0; statistics >> statistic >> bytes;) {
    if (statistic == "hierarchical_memory_limit" && bytes > 0)
      limits.memory_bytes = std::min(limits.memory_bytes.value_or(bytes), bytes);
  }
  std::vector<uint64_t> quota;  // and its period
  for (const char* name : {"/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us"}) {
    for (const uint64_t micros : LimitsInFile(directory + name)) quota.push_back(micros);
  }
  if (quota.size() != 2) return;
  const double cores = static_cast<double>(quota[0]) / static_cast<double>(quota[1]);
  limits.cores = std::min(limits.cores.value_or(cores), cores);
}

}  // namespace

// In a container, the listed path may not exist, because the container's cgroup is mounted as the
// root.
CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits;
  std::ifstream memberships(root + "/proc/self/cgroup");
  for (std::string line; std::getline(memberships, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    std::string directory = absl::StrCat(root, "/sys/fs/cgroup/", fields[1]);
    LowerToCgroup(directory, limits);
    for (const absl::string_view name : absl::StrSplit(fields[2], '/', absl::SkipEmpty())) {
      absl::StrAppend(&directory, "/", name);
      LowerToCgroup(directory, limits);
    }
  }
  return limits;
}

int UsableCores() {
  const double cores =
      cores_option == 0 ? AllowedCores() : std::min<double>(AllowedCores(), cores_option);
  return static_cast<int>(std::ceil(std::min(cores, ReadCgroupLimits().cores.value_or(cores))));
}

int CoresWithin(uint64_t memory_bytes) {
  constexpr uint64_t kBytesPerCore = 32 << 20;
  const uint64_t affordable = std::max<uint64_t>(memory_bytes / kBytesPerCore, 2);
  return static_cast<int>(std::min<uint64_t>(UsableCores(), affordable));
}

uint64_t MemoryBudget(int64_t option) {
  if (option != 0) return static_cast<uint64_t>(option);
  const auto machine = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  return std::max<uint64_t>(std::min(machine, ReadCgroupLimits().memory_bytes.value_or(machine)),
                            kMemoryBytesMin);
}

uint64_t OpenFilesLimit() {
  rlimit limit = {};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024;
}

void DefineMemoryOption(OptionSet& options, int64_t* bytes) {
  options.AddSize({.name = "memory",
                   .help = "The memory that caches and buffers are sized for; by default the "
                           "container's limit, or else the machine's memory"},
                  kMemoryBytesMin, bytes);
  options.Add({.name = "cores",
               .help = "The most cores that threads and splits are sized for; 0 is the container's "
                       "quota, or else the machine's cores."},
              0, 4096, &cores_option);
}

}  // namespace ringleader
