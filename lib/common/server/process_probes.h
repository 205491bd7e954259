// The facts that only a real process can report about itself. The defaults suit the simulator.
#ifndef RINGLEADER_COMMON_SERVER_PROCESS_PROBES_H_
#define RINGLEADER_COMMON_SERVER_PROCESS_PROBES_H_

#include <functional>
#include <string>

#include "common/process/processor_meter.h"

namespace ringleader {

// Any thread may call the functions.
struct ProcessProbes {
  using TakeMetrics = std::function<void(std::string)>;

  std::function<bool()> is_out_of_files = [] { return false; };
  // Calls its argument on any thread, at most once, with the text of /metrics.
  std::function<void(TakeMetrics)> read_metrics = [](const TakeMetrics& take) { take(""); };
  // Returns the shares since its last call. Only one thread may call it.
  std::function<ProcessorShares()> measure_processor = [] { return ProcessorShares(); };
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_PROCESS_PROBES_H_
