#include "common/process/heap.h"

#include <gperftools/malloc_extension_c.h>

#include <algorithm>
#include <utility>

// Sanitizers bring their own allocator, which lacks these.
#pragma weak MallocExtension_ReleaseFreeMemory
#pragma weak MallocExtension_SetNumericProperty

namespace ringleader {
namespace {

constexpr uint64_t kThreadCacheBytesMax = 32 << 20;  // tcmalloc's default
constexpr uint64_t kAmpleMemoryBytes = 512 << 20;
constexpr uint64_t kThreadCacheDivisor = 32;
constexpr std::clock_t kIdleClocksMax = HeapTrimmer::kPeriod.count() * CLOCKS_PER_SEC / 20;

}  // namespace

void HeapTrimmer::LimitThreadCaches(uint64_t memory_bytes) {
  if (MallocExtension_SetNumericProperty == nullptr) return;
  MallocExtension_SetNumericProperty(
      "tcmalloc.max_total_thread_cache_bytes",
      std::min(memory_bytes / kThreadCacheDivisor, kThreadCacheBytesMax));
}

void HeapTrimmer::StayWithin(uint64_t memory_bytes) {
  if (MallocExtension_SetNumericProperty != nullptr && memory_bytes < kAmpleMemoryBytes)
    MallocExtension_SetNumericProperty("tcmalloc.aggressive_memory_decommit", 1);
}

void HeapTrimmer::Tick() {
  const std::clock_t before = std::exchange(used_, std::clock());
  if (used_ - before <= kIdleClocksMax && MallocExtension_ReleaseFreeMemory != nullptr)
    MallocExtension_ReleaseFreeMemory();
}

}  // namespace ringleader
