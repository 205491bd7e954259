// ProcessorMeter measures how much of its cores this process uses, and how much is left. Processes
// that share cores see the same idle time. Linux only. Not thread-safe.
#ifndef RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_
#define RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_

#include <cstdint>

#include "common/env/clock.h"

namespace ringleader {

// Both are parts of the cores that the process may use, from 0 to 1.
struct ProcessorShares {
  double idle = 1;
  double own = 0;
};

class ProcessorMeter {
 public:
  // Returns the shares since the last call. Nothing counts as idle if the kernel does not tell.
  ProcessorShares Measure();

 private:
  struct Reading {
    Instant at;
    Duration own{0};
    uint64_t idle_ticks = 0;
    uint64_t ticks = 0;
  };
  static Reading Read();
  static double Cores();

  const double cores_ = Cores();
  Reading last_ = Read();
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_PROCESSOR_METER_H_
