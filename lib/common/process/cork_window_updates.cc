// Part of every server program (ringleader_server in cmake/targets.cmake). gRPC 1.51 answers each
// message of a stream with a packet that holds only HTTP/2's WINDOW_UPDATE frames. That doubles the
// packets of a request, and wakes the peer for nothing.
//
// This sendmsg stands before the C library's, and passes MSG_MORE for such a packet. The kernel
// then sends it with the next message, or after about 200 ms. The held updates of a connection
// stay far below the smallest usual window, so no sender waits for them. TLS hides the frames, and
// so gains nothing.
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>

namespace {

constexpr size_t kFrameBytes = 13;
constexpr std::array<uint8_t, 5> kFrameHead = {0, 0, 4, 8, 0};  // its length, type and flags
constexpr size_t kIncrementAt = 9;
constexpr size_t kFramesMax = 2;  // for a stream and for its connection
constexpr uint32_t kHeldIncrementsMax = 8 << 10;
constexpr int kDescriptorsMax = 1 << 16;

std::array<std::atomic<uint16_t>, kDescriptorsMax> held_increments;

// Returns the largest increment if the message has only window updates.
std::optional<uint32_t> IncrementOf(const msghdr& message) {
  std::array<uint8_t, kFramesMax * kFrameBytes> bytes{};
  size_t size = 0;
  for (const iovec& part : std::span(message.msg_iov, message.msg_iovlen)) {
    if (part.iov_len > bytes.size() - size) return std::nullopt;
    std::copy_n(static_cast<const uint8_t*>(part.iov_base), part.iov_len, bytes.data() + size);
    size += part.iov_len;
  }
  if (size == 0 || size % kFrameBytes != 0) return std::nullopt;
  uint32_t largest = 0;
  for (size_t at = 0; at < size; at += kFrameBytes) {
    if (!std::equal(kFrameHead.begin(), kFrameHead.end(), &bytes[at])) return std::nullopt;
    uint32_t increment = 0;
    std::memcpy(&increment, &bytes[at + kIncrementAt], sizeof(increment));
    largest = std::max(largest, __builtin_bswap32(increment));
  }
  return largest;
}

bool MayHold(int descriptor, const msghdr& message) {
  if (descriptor < 0 || descriptor >= kDescriptorsMax) return false;
  std::atomic<uint16_t>& held = held_increments[descriptor];
  const uint64_t sum = uint64_t{held.load(std::memory_order_relaxed)} +
                       IncrementOf(message).value_or(kHeldIncrementsMax);
  const bool may_hold = sum < kHeldIncrementsMax;
  held.store(may_hold ? static_cast<uint16_t>(sum) : 0, std::memory_order_relaxed);
  return may_hold;
}

}  // namespace

extern "C" ssize_t sendmsg(int fd, const msghdr* message, int flags) {
  return syscall(SYS_sendmsg, fd, message, MayHold(fd, *message) ? flags | MSG_MORE : flags);
}
