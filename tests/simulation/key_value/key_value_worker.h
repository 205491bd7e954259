// KeyValueWorker is one client's load. It queues for a lock and writes under it, and sometimes
// breaks or prunes that lock. It raises one counter by compare-and-set, which it watches as a key
// and as a query, and another by Increment. It changes two keys of a prefix together, and reads and
// watches that prefix.
//
// Threads: it runs on the connection's executor, and must be destroyed after the connection.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_WORKER_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_WORKER_H_

#include <atomic>
#include <functional>
#include <optional>
#include <stop_token>

#include "client/connection/connection.h"
#include "ringleader/bucket.h"
#include "ringleader/lock.h"
#include "tests/simulation/key_value/key_value_history.h"

namespace ringleader::simulation {

class KeyValueWorker {
 public:
  static constexpr const char* kBucket = "checked";
  static constexpr const char* kCounter = "counter";
  static constexpr const char* kPairs = "pairs";
  static constexpr const char* kSum = "sum";
  static constexpr const char* kFirstOfPair = "pair/a";
  static constexpr const char* kLastOfPair = "pair/z";
  static constexpr std::chrono::seconds kTerm{3};

  // The callbacks of watches call these too.
  struct Recorder {
    std::function<int64_t()> now_ns;
    std::function<void(const KeyValueEvent&)> record;
  };

  KeyValueWorker(client::Connection& connection, uint64_t id, Recorder recorder)
      : connection_(connection), id_(id), recorder_(std::move(recorder)), random_(id) {}

  // Waits until the tables are open. It may be called again after an error.
  absl::Status Start();
  // Ends the writes. The watches continue.
  void Stop() { stop_.request_stop(); }
  bool IsIdle() const { return loops_ == 0; }

 private:
  using Kind = KeyValueEvent::Kind;

  void Record(KeyValueEvent::Kind kind, uint64_t number, std::optional<int64_t> time_ns = {}) const;
  void Later(int64_t pause_ms_max, void (KeyValueWorker::*step)());
  bool EndsLoop();
  void RecordPair(KeyValueEvent::Kind kind, const BucketEntries& entries, int64_t time_ns) const;
  void CompareAndSet();
  void Increment();
  void StoreSumAsBytes();
  void WritePair();
  void ReadPair();
  void Operate();
  void Acquire();
  void Hold();

  client::Connection& connection_;
  const uint64_t id_;
  const Recorder recorder_;
  Random random_;
  std::stop_source stop_;
  std::atomic<int> loops_ = 6;
  std::optional<BucketHandle> bucket_;
  std::optional<BucketHandle> pairs_;
  std::optional<LockTable> locks_;
  std::optional<LockHandle> lock_;
  int64_t release_at_ns_ = 0;
  WatchHandle key_watch_;
  WatchHandle query_watch_;
  WatchHandle prefix_watch_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_WORKER_H_
