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

namespace ringleader {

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
    ++reading.cores;
    reading.idle_ticks += ticks[3] + ticks[4];
    reading.disk_wait_ticks += ticks[4];
    reading.ticks += std::accumulate(ticks.begin(), ticks.end(), uint64_t{0});
  }
  return reading;
}

ProcessorShares ProcessorMeter::Measure() {
  const Reading before = std::exchange(last_, Read());
  const Duration elapsed = std::max(WaiterElapsed(before.at, last_.at), Duration(1));
  Cores cores{.own = 1.0 * (last_.own - before.own) / elapsed};
  // The kernel's count of waits can fall.
  const auto cores_in = [&](uint64_t Reading::*ticks) {
    return last_.cores *
           static_cast<double>(std::max(last_.*ticks, before.*ticks) - before.*ticks) /
           static_cast<double>(last_.ticks - before.ticks);
  };
  if (last_.ticks > before.ticks) {
    cores.idle = cores_in(&Reading::idle_ticks);
    cores.disk_wait = std::min(cores_in(&Reading::disk_wait_ticks), cores.idle);
  }
  return SharesOf(cores, planned_, quota_);
}

// Without a quota, the process can take every idle core of its host, whatever it has planned.
ProcessorShares ProcessorMeter::SharesOf(const Cores& cores, double planned,
                                         std::optional<double> quota) {
  const double usable = std::min(planned, quota.value_or(planned));
  const double left = quota.has_value() ? std::max(*quota - cores.own, 0.0) : cores.idle;
  const double idle = std::min(std::min(cores.idle, left) / usable, 1.0);
  return {.idle = idle,
          .own = std::min(cores.own / usable, 1.0),
          .disk_wait = cores.idle > 0 ? idle * cores.disk_wait / cores.idle : 0};
}

}  // namespace ringleader
