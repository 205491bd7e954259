// Preloaded into a server, this makes the two clocks of its leases run 5% fast.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <ctime>

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  constexpr int64_t kSecondNanos = 1'000'000'000;
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  if (result != 0 || (clock != CLOCK_MONOTONIC_RAW && clock != CLOCK_BOOTTIME)) return result;
  const int64_t nanos = (time->tv_sec * kSecondNanos + time->tv_nsec) / 20 * 21;
  *time = {nanos / kSecondNanos, nanos % kSecondNanos};
  return 0;
}
