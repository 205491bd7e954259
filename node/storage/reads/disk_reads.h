// DiskReads performs a node's reads of table files, and measures how long they wait for the disk.
// Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_READS_DISK_READS_H_
#define RINGLEADER_NODE_STORAGE_READS_DISK_READS_H_

#include <array>
#include <atomic>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/file_system.h"
#include "common/metrics/counters.h"

namespace ringleader {

class MetricSink;

class DiskReads {
 public:
  explicit DiskReads(const Clock& clock);

  absl::StatusOr<size_t> Read(const RandomAccessFile& file, uint64_t offset, absl::Span<char> out);

  // Runs `probe`, in which this thread's reads fail if they might wait. It must use no iterator,
  // because LevelDB would try every following block. Returns false if a read has failed so.
  static bool WithoutWaiting(absl::FunctionRef<void()> probe);
  // Returns false in a probe, which then counts as failed.
  static bool MayWait();

  // Returns true if reads have recently waited for more than a fiftieth of the time.
  bool AreWaiting() const;

  void Collect(MetricSink& sink) const;

 private:
  // The waits within one period of a few seconds.
  struct Period {
    int64_t number = 0;
    int64_t reads = 0;
    Duration waited{0};
  };

  void NoteWait(Duration wait, Duration now);

  const Clock& clock_;
  std::atomic<Duration> waiting_until_{Duration::min()};
  StripedCounter reads_;
  StripedHistogram waits_;
  mutable Mutex mutex_;
  std::array<Period, 2> periods_ ABSL_GUARDED_BY(mutex_);  // by the parity of their numbers
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_READS_DISK_READS_H_
