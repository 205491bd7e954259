#include "common/env/system_calls.h"

#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#ifdef __linux__
#include <linux/limits.h>
#include <sys/xattr.h>
#endif

namespace ringleader {

#ifdef __linux__

void NameThread(std::thread& thread, const char* name) {
  pthread_setname_np(thread.native_handle(), name);
}

int AllowedCores() {
  cpu_set_t allowed;
  // The call fails only on a machine with more cores than the set can hold.
  return sched_getaffinity(0, sizeof(allowed), &allowed) == 0 ? CPU_COUNT(&allowed) : CPU_SETSIZE;
}

int SyncFileData(int file) { return fdatasync(file); }

int ReserveFileSpace(int file, off_t offset, off_t bytes) {
  return fallocate(file, 0, offset, bytes);
}

int CopyAccessList(const char* path, int file) {
  constexpr const char* kName = "system.posix_acl_access";
  const auto has_none = [] { return errno == ENODATA || errno == EOPNOTSUPP; };
  if (path != nullptr) {
    std::vector<char> list(XATTR_SIZE_MAX);
    const ssize_t size = getxattr(path, kName, list.data(), list.size());
    if (size >= 0) return fsetxattr(file, kName, list.data(), static_cast<size_t>(size), 0);
    if (!has_none()) return -1;
  }
  if (fgetxattr(file, kName, nullptr, 0) >= 0) return fremovexattr(file, kName);
  return has_none() ? 0 : -1;
}

int OpenStreamSocket(int family) {
  return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int AcceptStreamSocket(int listener, sockaddr* address, socklen_t* size) {
  return accept4(listener, address, size, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

int OpenPipe(int* ends) { return pipe2(ends, O_NONBLOCK | O_CLOEXEC); }

#else

namespace {

int WithDescriptorFlags(int descriptor) {
  if (descriptor < 0) return descriptor;
  fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK);
  return descriptor;
}

}  // namespace

void NameThread(std::thread& /*thread*/, const char* /*name*/) {}

int AllowedCores() { return std::max(1, static_cast<int>(std::thread::hardware_concurrency())); }

int SyncFileData(int file) {
#ifdef F_FULLFSYNC
  return fcntl(file, F_FULLFSYNC);  // on macOS, fsync leaves the data in the drive's cache
#else
  return fsync(file);
#endif
}

int ReserveFileSpace(int /*file*/, off_t /*offset*/, off_t /*bytes*/) {
  errno = EOPNOTSUPP;
  return -1;
}

int CopyAccessList(const char* /*path*/, int /*file*/) { return 0; }

int OpenStreamSocket(int family) { return WithDescriptorFlags(socket(family, SOCK_STREAM, 0)); }

int AcceptStreamSocket(int listener, sockaddr* address, socklen_t* size) {
  return WithDescriptorFlags(accept(listener, address, size));
}

int OpenPipe(int* ends) {
  if (pipe(ends) != 0) return -1;
  std::for_each(ends, ends + 2, WithDescriptorFlags);
  return 0;
}

#endif

}  // namespace ringleader
