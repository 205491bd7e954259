#include "common/env/open_files.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>

#include "common/base/logging.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/system_calls.h"

namespace ringleader {
namespace {

constexpr rlim_t kOpenFilesWanted = 1 << 20;  // as in deploy/systemd
constexpr rlim_t kOpenFilesLow = 4096;
constexpr Duration kRefusalRemembered = std::chrono::seconds(3);

// The kernel's table of descriptors grows to the highest number in use.
constexpr double kReservedDescriptorsMax = 32768;

std::atomic<int> reserved_descriptors = 0;
std::atomic<Duration> connection_refused_at{Duration::min()};

int OpenSpareDescriptor() { return open("/dev/null", O_RDONLY | O_CLOEXEC); }

int FirstConnectionDescriptor() {
  // The limit may have been lowered since the start.
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  return static_cast<int>(std::min<rlim_t>(reserved_descriptors, limit.rlim_cur / 4 * 3));
}

// SpareDescriptor keeps the one descriptor that it takes to accept a connection and close it.
class SpareDescriptor {
 public:
  // Returns false if no connection waits, or if another thread has taken the descriptor.
  bool RefuseOne(int listener) {
    MutexLock lock(mutex_);
    if (descriptor_ >= 0) close(descriptor_);
    const int refused = AcceptStreamSocket(listener, nullptr, nullptr);
    if (refused >= 0) close(refused);
    descriptor_ = OpenSpareDescriptor();
    return refused >= 0;
  }

 private:
  Mutex mutex_;
  int descriptor_ ABSL_GUARDED_BY(mutex_) = OpenSpareDescriptor();
};

SpareDescriptor& TheSpareDescriptor() {
  static auto* const spare = new SpareDescriptor;
  return *spare;
}

}  // namespace

void RaiseOpenFilesLimit() {
  TheSpareDescriptor();  // none may be free at the first connection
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

int AcceptConnection(int listener, sockaddr* address, socklen_t* size) {
  SpareDescriptor& spare = TheSpareDescriptor();
  for (;;) {
    const int accepted = AcceptStreamSocket(listener, address, size);
    if (accepted >= 0) {
      const int first = FirstConnectionDescriptor();
      if (accepted >= first) return accepted;
      const int moved = fcntl(accepted, F_DUPFD_CLOEXEC, first);
      close(accepted);
      if (moved >= 0) return moved;
    } else if ((errno != EMFILE && errno != ENFILE) || !spare.RefuseOne(listener)) {
      return -1;
    }
    connection_refused_at = SystemClock().Now().raw;
  }
}

bool IsOutOfFiles() {
  if (connection_refused_at.load() > SystemClock().Now().raw - kRefusalRemembered) return true;
  const int spare = OpenSpareDescriptor();
  if (spare < 0) return errno == EMFILE || errno == ENFILE;
  const int moved = fcntl(spare, F_DUPFD_CLOEXEC, FirstConnectionDescriptor());
  close(spare);
  if (moved >= 0) close(moved);
  return moved < 0;
}

}  // namespace ringleader
