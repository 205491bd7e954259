// Part of every server program (ringleader_server in cmake/targets.cmake). gRPC does not show how
// many bytes a connection has received, so this recvmsg stands before the C library's and reports
// them to the ArrivalGuard. A new socket inherits less than one step from its descriptor's last
// one.
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdint>

#include "common/net/arrival_guard.h"

namespace {

// Descriptors beyond this many share the counts, which moves less than a step between them.
std::array<std::atomic<uint32_t>, 1 << 16> unreported_bytes;

}  // namespace

extern "C" ssize_t recvmsg(int fd, msghdr* message, int flags) {
  using ringleader::ArrivalGuard;
  const ssize_t received = syscall(SYS_recvmsg, fd, message, flags);
  if (received <= 0) return received;
  std::atomic<uint32_t>& unreported = unreported_bytes[static_cast<uint16_t>(fd)];
  const int64_t bytes = unreported.load(std::memory_order_relaxed) + received;
  const bool reports = bytes >= ArrivalGuard::kStepBytes;
  unreported.store(reports ? 0 : static_cast<uint32_t>(bytes), std::memory_order_relaxed);
  if (reports) ArrivalGuard::CountReceived(fd, bytes);
  return received;
}
