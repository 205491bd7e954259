// HeldRequests keeps requests in the client while a node's queue for their table is full.
//
// A retry after a fixed pause would make the node spend its time on refusals. After a refusal,
// requests for that node and table therefore wait here, oldest first, and each answer releases the
// next one. A few answers release two, to find capacity that has become free. If no answer arrives
// during the node's retry hint, all are released.
//
// Requests are identified by numbers that grow with time. Runs on the executor, which must be
// stopped before the object is destroyed.
#ifndef RINGLEADER_CLIENT_ROUTING_HELD_REQUESTS_H_
#define RINGLEADER_CLIENT_ROUTING_HELD_REQUESTS_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "common/env/executor.h"

namespace ringleader::client {

class HeldRequests {
 public:
  // A node has one queue for each table, and each kind and form of request.
  struct Key {
    uint64_t node = 0;
    uint64_t table = 0;
    int kind = 0;

    bool operator<(const Key& other) const {
      return std::tie(node, table, kind) < std::tie(other.node, other.table, other.kind);
    }
  };
  // Attempts a request. Returns false if it has ended meanwhile.
  using Release = std::function<bool(uint64_t request)>;

  HeldRequests(Executor& executor, Release release)
      : executor_(executor), release_(std::move(release)) {}

  bool empty() const { return queues_.empty(); }
  // Holds a request that the node has refused.
  void Refused(Key key, uint64_t request, Duration retry_hint);
  // Holds the request and returns true if others are waiting.
  bool Join(Key key, uint64_t request);
  // Must be called for every answer that is not such a refusal.
  void Finished(Key key);

 private:
  struct Queue {
    std::set<uint64_t> requests;  // never empty
    uint64_t finished = 0;
    uint64_t watch = 0;  // identifies its timer; those of earlier queues do nothing
  };

  void Watch(Key key, Queue& queue, Duration period);
  void ReleaseOne(Key key);

  Executor& executor_;
  const Release release_;
  std::map<Key, Queue> queues_;
  uint64_t watches_ = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_HELD_REQUESTS_H_
