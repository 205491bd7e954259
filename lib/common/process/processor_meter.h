// ProcessorMeter measures how much of its cores this process uses, and how much is left. Processes
// that share cores see the same idle time. Linux only. Not thread-safe.
#ifndef RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_
#define RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_

#include <cstdint>
#include <optional>

#include "common/env/clock.h"
#include "common/process/resources.h"

namespace ringleader {

// These are parts of the cores that the process plans with, from 0 to 1.
struct ProcessorShares {
  double idle = 1;
  double own = 0;
  double disk_wait = 0;  // the part of `idle` in which a thread waited for a disk
};

class ProcessorMeter {
 public:
  // These are averages over a period, in cores. Only cores that the process may use count.
  struct Cores {
    double idle = 0;
    double disk_wait = 0;  // a part of `idle`
    double own = 0;
  };

  // Returns the shares since the last call. Nothing counts as idle if the kernel does not tell.
  ProcessorShares Measure();
  // `planned` is the number of cores for which the process has threads. `quota` is its cgroup's.
  static ProcessorShares SharesOf(const Cores& cores, double planned, std::optional<double> quota);

 private:
  struct Reading {
    Instant at;
    Duration own{0};
    int cores = 0;
    uint64_t idle_ticks = 0;
    uint64_t disk_wait_ticks = 0;
    uint64_t ticks = 0;
  };
  static Reading Read();

  const int planned_ = UsableCores();
  const std::optional<double> quota_ = ReadCgroupLimits().cores;
  Reading last_ = Read();
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_
