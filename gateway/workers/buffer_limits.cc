#include "gateway/workers/buffer_limits.h"

#include <algorithm>
#include <atomic>

namespace ringleader::gateway {
namespace {

constexpr double kFullBuffersMemory = uint64_t{2} << 30;
std::atomic<double> buffer_share{1};
std::atomic<uint64_t> buffer_memory{uint64_t{2} << 30};

}  // namespace

uint64_t BufferMemory() { return buffer_memory; }

void SetBufferMemory(uint64_t bytes) {
  buffer_memory = bytes;
  buffer_share = std::min(1.0, static_cast<double>(bytes) / kFullBuffersMemory);
}

uint64_t BufferLimit(uint64_t full, uint64_t min) {
  return std::max(min, static_cast<uint64_t>(static_cast<double>(full) * buffer_share));
}

}  // namespace ringleader::gateway
