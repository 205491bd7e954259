// StreamWatcher waits at the partitions' leaders until shards have new records. All waits for one
// partition that begin at about the same time share one call. Every call ends at a multiple of
// kPeriod, so that the waits that remain share one call again. Idle triggers therefore cost one
// call for each partition and period, however many they are.
//
// Threads: everything runs on the router's executor, which is stopped before the destruction.
#ifndef RINGLEADER_JOBS_RUNNER_STREAM_WATCHER_H_
#define RINGLEADER_JOBS_RUNNER_STREAM_WATCHER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "client/routing/request_sender.h"
#include "common/net/unary_client.h"

namespace ringleader::jobs {

class StreamWatcher {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(2);

  // `is_quiet`: the partition's leader has confirmed that the shard has nothing to read. Otherwise
  // the shard has records, has ended, or cannot be watched, and a read tells which.
  using Done = std::function<void(bool is_quiet)>;

  StreamWatcher(client::RequestSender& router, Network& network, Executor& executor)
      : router_(router), executor_(executor), calls_(network, executor) {}

  // Runs `done` once, later, and within a few periods.
  void Await(const coordinator::v1::Stream& stream, uint64_t shard, uint64_t next, Done done);

 private:
  // By table, stream and sequence.
  using Waits = std::map<std::tuple<uint64_t, uint64_t, uint64_t>, std::vector<Done>>;

  void Send(uint64_t shard);
  void TakeAnswer(Waits waits, const absl::StatusOr<std::string>& answer);

  client::RequestSender& router_;
  Executor& executor_;
  UnaryClient calls_;
  std::map<uint64_t, Waits> unsent_;  // by shard; each has a timer that sends it
};

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_STREAM_WATCHER_H_
