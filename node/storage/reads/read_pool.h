// ReadPool loads blocks into the caches, so that no applier waits for the disk
// (node/scheduling.md). Nothing that it reads is used, not even an error: the applier reads the
// records again.
//
// Waking a thread costs as much as a get, so a submitter wakes at most one, and that one wakes the
// next before it reads. Invariant: if a job may start, a thread is waking or all are working.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_READS_READ_POOL_H_
#define RINGLEADER_NODE_STORAGE_READS_READ_POOL_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "node/storage/reads/disk_reads.h"
#include "node/storage/reads/footprint.h"

namespace ringleader {

class SharedReader;

// After this time the applier reads by itself, so that a hung disk shows as a stalled replica.
inline constexpr Duration kParkedTimeMax = std::chrono::seconds(2);

struct ReadPoolOptions {
  size_t threads_max = 64;  // each starts when it is first needed
  // For the simulator, whose disks take no time. It returns the wait of a read, or 0 for none.
  std::function<Duration()> modelled_wait;
};

class ReadPool {
 public:
  ReadPool(const ReadPoolOptions& options, uint64_t block_cache_bytes, Threads& threads,
           const Clock& clock)
      : options_(options),
        block_cache_bytes_(block_cache_bytes),
        threads_(threads),
        clock_(clock),
        disk_(clock) {}
  ~ReadPool() { Stop(); }

  DiskReads& disk() { return disk_; }
  // Returns false while the data is in memory. Requests then need no footprint.
  bool IsNeeded() const { return options_.modelled_wait || disk_.AreWaiting(); }
  // Returns false only if the request has no page, or if that is likely to be in the block cache.
  bool ExpectsWait(const Footprint& footprint);

  // Loads the records, and then posts `done` to `caller`, unless the pool stops first.
  void Load(std::shared_ptr<SharedReader> reader, Footprint footprint, Executor& caller, Task done);
  // Loads a page for which nobody waits, unless many pages are queued.
  void Prefetch(std::shared_ptr<SharedReader> reader, Footprint footprint);
  void Stop();

  void Collect(MetricSink& sink) const;

 private:
  struct Job {
    std::shared_ptr<SharedReader> reader;
    Footprint footprint;
    Executor* caller = nullptr;  // null for a prefetch
    Task done;
    Instant submitted;
  };
  struct RecentPage {
    std::atomic<uint64_t> hash = 0;
    std::atomic<uint64_t> used_at = 0;  // the value of `cached_bytes_`
  };

  void Submit(Job job);
  // Returns the queue whose first job may start, or null.
  std::deque<Job>* NextQueue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the thread that the caller must pass to Wake to keep the invariant, or null.
  Executor* TakeThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Wake(Executor* executor);
  void Work(Executor* executor);
  void Run(Job job);
  void Read(const Job& job);

  const ReadPoolOptions options_;
  const uint64_t block_cache_bytes_;
  Threads& threads_;
  const Clock& clock_;
  DiskReads disk_;
  StripedCounter loads_;
  std::atomic<uint64_t> cached_bytes_ = 0;  // that all loads have put into the block cache
  std::array<RecentPage, 4096> recent_pages_;

  Mutex mutex_;
  std::deque<Job> items_ ABSL_GUARDED_BY(mutex_);
  std::deque<Job> pages_ ABSL_GUARDED_BY(mutex_);
  size_t running_pages_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::unique_ptr<Executor>> executors_ ABSL_GUARDED_BY(mutex_);
  std::vector<Executor*> idle_ ABSL_GUARDED_BY(mutex_);
  bool is_waking_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_READS_READ_POOL_H_
