#include "common/process/open_files.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>

#include "common/base/logging.h"
#include "common/env/clock.h"

namespace ringleader {
namespace {

constexpr rlim_t kOpenFilesWanted = 1 << 20;  // as in deploy/systemd
constexpr rlim_t kOpenFilesLow = 4096;
constexpr Duration kRefusalRemembered = std::chrono::seconds(3);

// The kernel's table of descriptors grows to the highest number in use.
constexpr double kReservedDescriptorsMax = 32768;

std::atomic<int> reserved_descriptors = 0;
std::atomic<Duration> connection_refused_at{Duration::min()};

}  // namespace

void RaiseOpenFilesLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= kOpenFilesWanted) return;
  limit.rlim_cur = std::min(kOpenFilesWanted, limit.rlim_max);
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
    LogWarning("cannot raise the limit of open files: ", strerror(errno));
  } else if (limit.rlim_cur < kOpenFilesLow) {
    LogWarning("the limit of open files is only ", limit.rlim_cur,
               ", so opening files or connections may fail. Raise it to at least ", kOpenFilesLow,
               " with `ulimit -n` or LimitNOFILE in the systemd unit");
  }
}

void ReserveDescriptors(double share) {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  reserved_descriptors = static_cast<int>(
      std::min(share * static_cast<double>(limit.rlim_cur), kReservedDescriptorsMax));
  // Growing the table takes many milliseconds once there are several threads.
  IsOutOfFiles();
}

int FirstConnectionDescriptor() {
  // The limit may have been lowered since the start.
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  return static_cast<int>(std::min<rlim_t>(reserved_descriptors, limit.rlim_cur / 4 * 3));
}

void NoteRefusedConnection() { connection_refused_at = SystemClock().Now().raw; }

bool IsOutOfFiles() {
  if (connection_refused_at.load() > SystemClock().Now().raw - kRefusalRemembered) return true;
  const int spare = eventfd(0, EFD_CLOEXEC);
  if (spare < 0) return errno == EMFILE || errno == ENFILE;
  const int moved = fcntl(spare, F_DUPFD_CLOEXEC, FirstConnectionDescriptor());
  close(spare);
  if (moved >= 0) close(moved);
  return moved < 0;
}

}  // namespace ringleader
