// StreamWatches holds the calls that wait for the stream records of one partition
// (stream_watch.proto). It belongs to one term of leadership.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STREAM_WATCHES_H_
#define RINGLEADER_NODE_PARTITION_STREAM_WATCHES_H_

#include <memory>
#include <vector>

#include "common/net/network.h"
#include "node/partition/state/admitted_requests.h"

namespace ringleader {

struct StreamWatch {
  struct Position {
    uint64_t table = 0;
    uint64_t stream = 0;
    uint64_t next = 0;
  };

  std::vector<Position> positions;
  Duration wait{0};
  std::shared_ptr<Call> call;
  Instant began = {};
};

class StreamWatches {
 public:
  explicit StreamWatches(const ReplicaContext& context) : context_(context) {}
  // Fails the waiting calls.
  ~StreamWatches();
  StreamWatches(const StreamWatches&) = delete;
  StreamWatches& operator=(const StreamWatches&) = delete;

  void Add(StreamWatch watch);
  // Answers the calls that have new records.
  void Applied();
  // Answers the calls whose time is over.
  void Maintain();

 private:
  // Returns true if it has answered. The last answer also reports closed streams and write locks,
  // which are too costly to look for after every entry.
  bool Answer(const StreamWatch& watch, bool is_last) const;

  const ReplicaContext context_;
  std::vector<StreamWatch> watches_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STREAM_WATCHES_H_
