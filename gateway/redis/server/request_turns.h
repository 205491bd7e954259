// RequestTurns lets large requests arrive one at a time while the connections of a gateway are
// **crowded**, which means that they hold too many bytes. The other requests wait in their sockets.
// A request does not announce its whole size, so with two turns both might find no room to end.
//
//   1. The gateway has one turn, and the connections of one thread get it in order.
//   2. A connection keeps the turn until its request has been executed, because only that frees it.
//   3. While another connection waits, the holder's client must send as fast as ByteBudget requires
//      a client to read. Otherwise it loses the turn, and its connection if it is heavy.
//
// Threads: the executor of one loop. The threads share only atomic counters, which they poll.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_REQUEST_TURNS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_REQUEST_TURNS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

class RequestTurns {
 public:
  // A connection needs no turn while its requests have at most this many bytes.
  static constexpr size_t kSmallBytesMax = 64 << 10;

  // Both functions take the id of a connection. `advance` makes it ask again.
  RequestTurns(Server& server, uint64_t crowded_bytes, std::function<void(uint64_t)> advance,
               std::function<void(uint64_t)> cut)
      : server_(server),
        crowded_bytes_(crowded_bytes),
        advance_(std::move(advance)),
        cut_(std::move(cut)) {}

  struct Demand {
    size_t bytes = 0;          // of the requests that have not begun to run
    size_t awaited_bytes = 0;  // that they have announced beyond those
    size_t running_bytes = 0;
    bool is_idle = false;  // nothing happens until the client sends more
    bool is_reading = false;
    bool is_exempt = false;  // it waits for its client or for another, and so has to be read
  };
  // Returns whether the connection may read. If not, it is advanced when it may, or else when its
  // running command ends. The connection calls this whenever its state has changed.
  bool MayRead(uint64_t id, const Demand& demand);
  // Forgets a connection that has ended.
  void Remove(uint64_t id);

 private:
  bool IsCrowded() const;
  void EndTurn();
  void EndStalledTurn();
  void PollSoon();
  void Poll();

  Server& server_;
  const uint64_t crowded_bytes_;
  const std::function<void(uint64_t)> advance_;
  const std::function<void(uint64_t)> cut_;
  std::deque<uint64_t> waiters_;
  struct Holder {
    uint64_t id = 0;  // 0: no connection of this thread has the turn
    Instant since = {};
    size_t bytes = 0;
    bool has_run = false;
  } holder_;
  bool is_polling_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_REQUEST_TURNS_H_
