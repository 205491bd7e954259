// LogScrubber reads back the log of a node or a coordinator, and repairs its damage:
//
//   an applied entry                     the replica flushes until the log drops the entry
//   any other entry                      the replica reopens and gets the entry from its peers
//   a header, a page or a missing file   the segment's live entries are copied forward
//
// Threads: its executor, which may block on the disk. ScrubCounters is thread-safe.
#ifndef RINGLEADER_REPLICATION_RUNTIME_LOG_SCRUBBER_H_
#define RINGLEADER_REPLICATION_RUNTIME_LOG_SCRUBBER_H_

#include <atomic>
#include <functional>
#include <set>

#include "common/metrics/counters.h"
#include "common/metrics/metrics.h"
#include "replication/runtime/runtime.h"

namespace ringleader::replication {

struct ScrubCounters {
  StripedCounter log_bytes;
  StripedCounter table_bytes;
  StripedCounter bad_blocks;
  StripedCounter bad_entries;
  StripedCounter bad_files;
  std::atomic<uint64_t> passes = 0;
  std::atomic<int64_t> last_pass_us = 0;  // since 1970; 0: none yet

  uint64_t problems() const { return bad_blocks.value() + bad_entries.value() + bad_files.value(); }
  void Collect(MetricSink& sink) const;
};

class LogScrubber {
 public:
  // Returns the pause that follows reading this many bytes.
  using Pace = std::function<Duration(uint64_t bytes)>;
  using Done = std::function<void(bool is_complete)>;

  // The first three must outlive the object. A flush has `flush_within` to drop a bad entry.
  LogScrubber(Runtime& runtime, Executor& executor, ScrubCounters& counters, Pace pace,
              Duration flush_within)
      : runtime_(runtime),
        executor_(executor),
        counters_(counters),
        pace_(std::move(pace)),
        flush_within_(flush_within) {}

  // Reads every segment after `after`, and then calls `done`.
  void Read(const Done& done, uint64_t after = 0);

 private:
  void FlushAway(GroupId group);
  void CheckRepaired(GroupId group);

  Runtime& runtime_;
  Executor& executor_;
  ScrubCounters& counters_;
  const Pace pace_;
  const Duration flush_within_;
  std::set<GroupId> repairing_;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_LOG_SCRUBBER_H_
