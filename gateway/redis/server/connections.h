// Connections moves bytes between the clients' sockets and their sessions, and bounds the memory
// that they hold:
//   1. A connection is not read while 1 MiB of its requests wait, and executes nothing while 32 MiB
//      of its replies wait.
//   2. Before a required AUTH, both bounds and that of a request are 16 KiB, and it has 30 seconds.
//   3. While all connections together hold more than 256 MiB, each thread that has more than
//      its share of that closes its largest.
//   4. Above a quarter of that, they are **crowded**, and large requests take turns to arrive. A
//      request does not announce its whole size, so with two turns both might find no room to end.
//      A connection keeps the turn until its request has run, or until its client stalls.
//
// Threads: the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "common/flow/byte_budget.h"
#include "gateway/redis/io/event_loop.h"
#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

class Connections {
 public:
  // `threads` is the number of threads that serve connections.
  Connections(Server& server, size_t threads);

  void Add(std::shared_ptr<Stream> stream);
  // Closes each connection once it has answered its requests. After two seconds, it reads no more.
  // A blocked command gets no answer.
  void Drain();
  // See Server::visit_clients.
  void Visit(uint64_t caller, const ClientVisitor& visit);
  // The executor must have stopped.
  void CloseAll();

 private:
  class Connection;

  bool IsCrowded() const;
  void EnforceMemoryLimit();
  void PublishHeldBytes();
  void AdvanceAll();
  std::vector<std::shared_ptr<Connection>> All() const;

  Server& server_;
  const size_t threads_;
  const std::shared_ptr<flow::ByteBudget> budget_;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_;  // by id
  flow::ByteBudget::Charge work_{budget_, flow::ByteBudget::Use::kWork};
  size_t unread_bytes_ = 0;  // the part of `held_bytes_` that is not in `work_`
  size_t held_bytes_ = 0;
  size_t published_bytes_ = 0;  // this thread's part of ServerCounters::held_bytes
  bool is_draining_ = false;
  bool has_stopped_reading_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_
