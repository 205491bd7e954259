// HeapTrimmer keeps a server's resident memory close to the memory that it uses.
//
// tcmalloc keeps freed pages, so a server would stay at the size of its largest burst. A busy
// server reuses those pages, and taking them away would split its huge pages. They therefore return
// to the system only while the process is nearly idle. With another allocator, this class does
// nothing.
//
// Not thread-safe.
#ifndef RINGLEADER_COMMON_PROCESS_HEAP_H_
#define RINGLEADER_COMMON_PROCESS_HEAP_H_

#include <chrono>
#include <cstdint>
#include <ctime>

namespace ringleader {

class HeapTrimmer {
 public:
  static constexpr std::chrono::seconds kPeriod{2};

  // Bounds the free memory in the threads' caches by a share of the process's budget.
  static void LimitThreadCaches(uint64_t memory_bytes);

  // A gateway's large messages cannot reuse the pages of its small ones. With little memory, it
  // therefore returns freed pages at once.
  static void StayWithin(uint64_t memory_bytes);

  // Is called once in each period.
  void Tick();

 private:
  std::clock_t used_ = std::clock();
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_HEAP_H_
