// StreamFollower holds the rules for following a stream: how a position is read, what the response
// means, and where reading continues after a split. It does no I/O, so the client's reader,
// backups, triggers and replication each read and store positions in their own way.
//
//   const data::v1::Response response = Execute(follower.Read(position));
//   const ShardStep step = StepAfter(position, response, map.FindSplit(position.id));
//   // Once the records are handled, `step.next` replaces `position`.
//
// All types are values.
#ifndef RINGLEADER_CLIENT_ROUTING_READS_STREAM_FOLLOWER_H_
#define RINGLEADER_CLIENT_ROUTING_READS_STREAM_FOLLOWER_H_

#include <cstdint>
#include <vector>

#include "ringleader/coordinator/v1/map.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

struct ShardPosition {
  uint64_t id = 0;
  uint64_t first_token = 0;
  uint64_t next = 0;  // the sequence to read; 0: the beginning of the shard

  // These convert from and to a stored message that has the same three fields.
  template <typename Message>
  static ShardPosition Of(const Message& stored) {
    return {stored.id(), stored.first_token(), stored.next()};
  }
  template <typename Message>
  void StoreIn(Message& stored) const {
    stored.set_id(id);
    stored.set_first_token(first_token);
    stored.set_next(next);
  }
  friend bool operator==(const ShardPosition&, const ShardPosition&) = default;
};

struct StreamFollower {
  uint64_t table = 0;
  uint64_t stream = 0;
  // If it is set, a shard begins at its oldest retained record. Any other read reports it if
  // records from its position on were trimmed.
  bool begins_at_oldest = false;
  bool is_background = true;  // its reads use no capacity of the table, and time out soon

  // Returns a request for up to `limit` records; 0 asks for a full page.
  data::v1::Request Read(const ShardPosition& position, uint32_t limit = 0) const;
  // Returns a request for the position after the shard's newest record.
  data::v1::Request ReadEnd(const ShardPosition& position) const;
};

struct ShardStep {
  enum State : uint8_t {
    kFailed,   // the position stays
    kTrimmed,  // records from the position on are gone; the position stays
    kHasMore,
    kAtEnd,      // the shard is open, and has no further record yet
    kSplitting,  // the shard is finished, but its children are not known yet
    kSplit,      // the shard is finished, and `next` has its children
    kClosed,     // the stream has ended
  };
  State state = kFailed;
  std::vector<ShardPosition> next = {};  // one position, or two after a split
};

// Interprets the response to a read at `position`. `split` is that of the shard, or null.
ShardStep StepAfter(const ShardPosition& position, const data::v1::Response& response,
                    const coordinator::v1::Split* split);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_READS_STREAM_FOLLOWER_H_
