// MemtableBudget divides a node's memory for memtables among its stores (node/storage.md).
//
// No store has a fixed share. The largest memtable is flushed when all together near the budget, so
// busy replicas write large files and idle ones take nothing. Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_MEMTABLE_BUDGET_H_
#define RINGLEADER_NODE_STORAGE_MEMTABLE_BUDGET_H_

#include <atomic>
#include <cstdint>
#include <vector>

#include "common/base/mutex.h"

namespace ringleader {

class MemtableBudget {
 public:
  // The memtables of one store.
  class Account {
   public:
    explicit Account(MemtableBudget& budget);
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    void Add(uint64_t bytes);
    void Frozen();
    void Flushed();
    // A memtable that cannot be flushed now does not keep smaller ones from their turn.
    void set_can_flush(bool can_flush) { can_flush_ = can_flush; }
    // Publishes how far the store's background work lags, from 0 to 1. Only leaders do.
    void set_debt(double debt) { debt_ = debt; }

    double debt() const { return debt_; }
    uint64_t bytes() const { return filling_; }
    // Returns all bytes that were ever added.
    uint64_t total_bytes() const { return total_; }
    // Estimates the size at which the budget will have this store flush.
    uint64_t ExpectedFlushBytes() const;
    bool ShouldFlush() const;
    // Returns true if the store should take no more entries until a flush has ended.
    bool IsFull() const;

   private:
    friend class MemtableBudget;

    MemtableBudget& budget_;
    std::atomic<uint64_t> filling_ = 0;
    std::atomic<uint64_t> frozen_ = 0;
    std::atomic<uint64_t> last_frozen_ = 0;
    std::atomic<uint64_t> total_ = 0;
    std::atomic<bool> can_flush_ = true;
    std::atomic<double> debt_ = 0;
  };

  explicit MemtableBudget(uint64_t bytes) : bytes_(bytes) {}

  // Returns the size at which a memtable is flushed in any case.
  uint64_t memtable_bytes_max() const;
  // Keeps memtables small enough that the disk has room for the compactions which they cause.
  void SetFreeDiskBytes(uint64_t bytes) { free_disk_bytes_ = bytes; }
  // Returns true if the files that may wait for a compaction in level 0 could fill the disk.
  bool IsDiskTight() const;
  // Returns how much heavy writers should slow down, from 0 to 1.
  double Debt() const;
  size_t stores() const;

 private:
  uint64_t FlushBytes() const;

  const uint64_t bytes_;
  std::atomic<uint64_t> free_disk_bytes_ = UINT64_MAX;
  std::atomic<uint64_t> filling_ = 0;
  std::atomic<uint64_t> frozen_ = 0;
  mutable Mutex mutex_;
  std::vector<const Account*> accounts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_MEMTABLE_BUDGET_H_
