#include "common/process/processor_meter.h"

#include <sched.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <numeric>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/process/resources.h"

namespace ringleader {

double ProcessorMeter::Cores() {
  const double usable = UsableCores();
  return std::min(usable, ReadCgroupLimits().cores.value_or(usable));
}

ProcessorMeter::Reading ProcessorMeter::Read() {
  Reading reading{.at = SystemClock().Now()};
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  for (const timeval& time : {usage.ru_utime, usage.ru_stime})
    reading.own += std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof(allowed), &allowed) != 0) return reading;
  std::ifstream statistics("/proc/stat");
  for (std::string line; std::getline(statistics, line) && line.starts_with("cpu");) {
    std::istringstream fields(line);
    std::string name;
    fields >> name;
    if (uint32_t core = 0; !absl::SimpleAtoi(name.substr(3), &core) || !CPU_ISSET(core, &allowed))
      continue;
    // They are user, nice, system, idle, iowait, irq, softirq and steal.
    std::array<uint64_t, 8> ticks = {};
    for (uint64_t& each : ticks) fields >> each;
    reading.idle_ticks += ticks[3] + ticks[4];
    reading.ticks += std::accumulate(ticks.begin(), ticks.end(), uint64_t{0});
  }
  return reading;
}

ProcessorShares ProcessorMeter::Measure() {
  const Reading before = std::exchange(last_, Read());
  const Duration elapsed = std::max(WaiterElapsed(before.at, last_.at), Duration(1));
  const double own = std::min(1.0 * (last_.own - before.own) / elapsed / cores_, 1.0);
  if (last_.ticks <= before.ticks || last_.idle_ticks < before.idle_ticks)
    return {.idle = 0, .own = own};
  const double idle = static_cast<double>(last_.idle_ticks - before.idle_ticks) /
                      static_cast<double>(last_.ticks - before.ticks);
  // A quota may end before the machine's cores do.
  return {.idle = std::min(idle, 1 - own), .own = own};
}

}  // namespace ringleader
