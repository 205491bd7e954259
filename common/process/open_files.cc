#include "common/process/open_files.h"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/logging.h"

namespace ringleader {
namespace {

constexpr rlim_t kOpenFilesWanted = 1 << 20;  // as in deploy/systemd
constexpr rlim_t kOpenFilesLow = 4096;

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

}  // namespace ringleader
