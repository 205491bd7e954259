// The options of a Runtime, and the interfaces on which it runs.
#ifndef RINGLEADER_REPLICATION_RUNTIME_RUNTIME_OPTIONS_H_
#define RINGLEADER_REPLICATION_RUNTIME_RUNTIME_OPTIONS_H_

#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "replication/log/log_writer.h"
#include "replication/replica/replica_options.h"
#include "replication/replica/snapshot_sender.h"
#include "replication/transport/transport.h"

namespace ringleader::replication {

struct RuntimeOptions {
  uint64_t cluster = 0;
  NodeId node = 0;
  std::string directory;  // exists or is made; its log belongs to this cluster and node
  // Since when no other process has run on the directory: restarted voters keep silent from then on
  // at the latest (replication/raft.md). None: from when they are opened.
  std::optional<Instant> alone_since;
  // The replicas are unchecked (Core::SetChecked) from the start, and after each suspension of the
  // process, until Runtime::Confirm.
  bool needs_checks = false;
  int workers = 1;
  int appliers = 1;
  // So many replicas are opened at a time when the process starts: nearly all of an opening is
  // waiting for syncs.
  int openers = 1;
  // More replicas than this are not made for leaders that ask.
  size_t replicas_max = 4096;
  ReplicaOptions replica;
  LogOptions log;  // cluster and node are filled in
  LogWriterOptions writer;
  HistoryLimits history;
  // History takes at most a quarter of the disk space that is free beyond this.
  uint64_t history_free_bytes_min = 0;
  // The busy replicas divide this among them as their Core::LimitBuffers. 0 is no limit.
  uint64_t buffer_bytes = 0;
  SnapshotSenderOptions snapshots;
  TransportOptions transport;  // cluster and node are filled in
  // A replica that stopped because of an error is opened again after this, from what its disk
  // holds; one that stops twice within `distrust_within` is rebuilt from its peers instead. A full
  // disk does not count.
  Duration reopen_after = std::chrono::seconds(1);
  Duration distrust_within = std::chrono::seconds(60);
  // One that waits to be rebuilt and for so long, and for four election timeouts, has had no
  // leader, or one who has nothing new enough to send, tries its state once more, also if it was
  // only distrusted: without what it has its group may never commit again. Then after twice as
  // long, and so on, until it has been whole for `distrust_within`.
  Duration take_back_after = std::chrono::seconds(10);
  Duration takes_back_after() const {
    return std::max<Duration>(take_back_after,
                              4 * replica.core.TimeoutTicks() * replica.tick_period);
  }
  std::string groups_directory() const { return JoinPath(directory, "groups"); }
  // Told once, on a worker, when the log has failed for good: the process must end (what it has on
  // disk is unknown to it) and start again.
  std::function<void(const absl::Status&)> on_fatal;
};

// What a process runs on. Outlives the runtime.
struct RuntimeSeams {
  FileSystem& file_system;
  Network& network;
  Threads& threads;
  Clock& clock;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_RUNTIME_OPTIONS_H_
