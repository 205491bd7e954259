// PrefixHolds lets the reader of a busy prefix find a moment at which no partition changes it: new
// writes of the prefix wait briefly for that reader (node/prefixes.md). The reader still checks for
// changes, so a hold may be lost at any time, and all of them end with the term.
//
// Invariants
//   1. A write waits only for the holds that began before it arrived, and so for at most kHoldMax.
//   2. A waiting write has no lock. The steps of a transaction that has begun never wait here.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_PREFIX_HOLDS_H_
#define RINGLEADER_NODE_PARTITION_WRITE_PREFIX_HOLDS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "model/codec/key_prefix.h"
#include "node/partition/state/waiter_table.h"

namespace ringleader {

class PrefixHolds {
 public:
  static constexpr Duration kHoldMax = std::chrono::milliseconds(500);

  explicit PrefixHolds(const ReplicaContext& context) : context_(context) {}

  // Begins or ends the hold that a query asks for. Returns the time after which waiting writes may
  // go on, or nothing if the query changes no hold.
  std::optional<Duration> Change(const data::v1::Request& query);
  // Returns true, and takes `waiting`, if one of its keys is held.
  bool Await(WaitingRequest& waiting, absl::Span<const std::string> keys);
  // Forgets the holds whose time is over.
  void Maintain();

  bool empty() const { return holds_.empty(); }

 private:
  struct Hold {
    model::KeyPrefix prefix;
    Instant since;
    Duration length{0};
  };

  bool Lasts(const Hold& hold) const {
    return HolderElapsed(hold.since, context_.Now()) < hold.length;
  }

  const ReplicaContext context_;
  std::map<uint64_t, Hold> holds_;  // by reader
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_PREFIX_HOLDS_H_
