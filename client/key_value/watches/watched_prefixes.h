// WatchedPrefixes keeps the watched prefixes of one client current. The watches of one prefix share
// a PrefixReader, and a PrefixNotice for each part, so a write wakes only the prefixes that contain
// its key.
//
// Invariants
//   1. A state is published only after a successful read, so it is one state of the bucket.
//   2. A receiver gets nothing from a read that began before it was added.
//   3. A prefix is idle only if all its notices were armed before its last read began.
//   4. A prefix that exceeds a limit fails alone, gives up its memory, and is loaded again later.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/key_value/prefixes/prefix_reader.h"
#include "client/key_value/watches/watched_reads.h"

namespace ringleader::key_value {

class WatchedPrefixes final : private client::LeaseWatcher<std::string, WatchedResult> {
 public:
  // They outlive it.
  struct Parts {
    client::RequestSender& router;
    Executor& executor;
    const Clock& clock;
    client::CachedReads& cache;
    std::shared_ptr<flow::ByteBudget> budget;
    WatchedReads::Explain explain;
  };

  WatchedPrefixes(Parts parts, Random random)
      : LeaseWatcher(parts.executor), parts_(std::move(parts)), random_(random) {}

  // These are as in WatchedReads, for a key of WatchKeyOfPrefix.
  void Follow(const std::string& key, uint64_t id, WatchedReads::Receiver receiver);
  using LeaseWatcher::Remove;
  void Close() { is_closed_ = true; }

 private:
  class Target;
  using TargetPointer = std::shared_ptr<Target>;
  struct Watched {
    TargetPointer target;
    uint64_t read = 0;  // the number of the latest one
  };
  // The reads of one bucket take turns, because a page counts against no budget until it arrives.
  struct Turns {
    int open = 0;
    std::deque<std::pair<TargetPointer, ReadDone>> waiting;
  };

  void Read(const std::string& key, ReadDone done) override;
  void WhenUncached(const std::string& key, const WatchedResult& result,
                    std::function<void(bool)> done) override;
  void Forget(const std::string& key) override;
  std::optional<Duration> UntilExpiry(const WatchedResult& result) override {
    return result.valid_for;
  }
  Duration NextPause(const std::string& key, Duration previous) override;

  void StartWaiting(const std::string& bucket);
  void EndTurn(const std::string& bucket, const absl::Status& outcome);

  const Parts parts_;
  Random random_;
  std::map<std::string, Watched> targets_;
  std::map<std::string, Turns> turns_;  // by bucket
  uint64_t reads_ = 0;
  bool is_closed_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_
