#include "node/storage/reads/disk_reads.h"

#include <algorithm>

#include "common/metrics/metrics.h"

namespace ringleader {
namespace {

// Where the file system does not report a miss, the time does. A long read may only have been
// preempted, so a single one counts little.
constexpr Duration kCachedReadMax = std::chrono::microseconds(150);
constexpr Duration kGuessedWaitMax = std::chrono::milliseconds(1);
// Each wait extends AreWaiting by this multiple, beginning somewhat in the past.
constexpr int kTimePerDiskWait = 50;
constexpr Duration kDiskWaitsForgiven = std::chrono::milliseconds(200);
constexpr Duration kDiskWaitsRemembered = std::chrono::seconds(1);
constexpr Duration kDiskWaitPeriod = std::chrono::seconds(5);

thread_local bool is_probing = false;
thread_local bool has_probe_missed = false;

}  // namespace

DiskReads::DiskReads(const Clock& clock)
    : clock_(clock),
      waits_({100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000, 25'000'000,
              100'000'000, 1'000'000'000}) {}

bool DiskReads::WithoutWaiting(absl::FunctionRef<void()> probe) {
  is_probing = true;
  has_probe_missed = false;
  probe();
  is_probing = false;
  return !has_probe_missed;
}

bool DiskReads::MayWait() {
  has_probe_missed |= is_probing;
  return !is_probing;
}

absl::StatusOr<size_t> DiskReads::Read(const RandomAccessFile& file, uint64_t offset,
                                       absl::Span<char> out) {
  using Cached = RandomAccessFile::Cached;
  const Cached cached = file.ReadCached(offset, out);
  if (cached != Cached::kRead && !MayWait()) return absl::UnavailableError("");
  reads_.Add();
  if (cached == Cached::kRead) return out.size();
  const Duration began = clock_.Now().raw;
  absl::StatusOr<size_t> read = file.Read(offset, out);
  const Duration wait = clock_.Now().raw - began;
  if (cached == Cached::kMissing || wait > kCachedReadMax) {
    waits_.Observe(wait);
    NoteWait(cached == Cached::kMissing ? wait : std::min(wait, kGuessedWaitMax), began + wait);
    const int64_t number = (began + wait) / kDiskWaitPeriod;
    MutexLock lock(mutex_);
    Period& period = periods_[number & 1];
    if (period.number != number) period = {number};
    ++period.reads;
    period.waited += wait;
  }
  return read;
}

// Of two concurrent updates one may be lost, which the next wait makes up for.
void DiskReads::NoteWait(Duration wait, Duration now) {
  const Duration from = std::max(waiting_until_.load(), now - kDiskWaitsForgiven);
  waiting_until_ = std::min(from + kTimePerDiskWait * wait, now + kDiskWaitsRemembered);
}

bool DiskReads::AreWaiting() const {
  const Duration until = waiting_until_.load(std::memory_order_relaxed);
  return until != Duration::min() && clock_.Now().raw < until;
}

void DiskReads::Collect(MetricSink& sink) const {
  sink.Counter("ringleader_storage_block_reads_total",
               "Blocks that were not in the block cache, including those of compactions.", reads_);
  sink.Histogram("ringleader_storage_disk_read_seconds",
                 "Reads of blocks that were not in the kernel's page cache either.", waits_, 1e-9);
  using Seconds = std::chrono::duration<double>;
  const int64_t number = clock_.Now().raw / kDiskWaitPeriod - 1;
  MutexLock lock(mutex_);
  const Period last = periods_[number & 1].number == number ? periods_[number & 1] : Period();
  sink.Gauge("ringleader_storage_disk_reads_per_second",
             "Reads that waited for the disk, over the last whole period of 5 s.",
             static_cast<double>(last.reads) / Seconds(kDiskWaitPeriod).count());
  sink.Gauge("ringleader_storage_disk_reads_in_flight",
             "The average number of reads that waited at once, over the last whole period of 5 s.",
             Seconds(last.waited) / Seconds(kDiskWaitPeriod));
}

}  // namespace ringleader
