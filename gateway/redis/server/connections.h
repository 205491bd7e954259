// Connections moves bytes between the clients' sockets and their sessions, and bounds the memory
// that they hold:
//   1. A connection is not read while 1 MiB of its requests wait, and executes nothing while 32 MiB
//      of its replies wait.
//   2. Before a required AUTH, both bounds and that of a request are 16 KiB, and it has 30 seconds.
//   3. While all connections together hold more than 256 MiB, the largest is closed.
//
// Threads: the gateway's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_

#include <cstdint>
#include <map>
#include <memory>

#include "gateway/redis/io/event_loop.h"
#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

class Connections {
 public:
  explicit Connections(Server& server) : server_(server) {}

  void Add(std::shared_ptr<Stream> stream);
  // The executor must have stopped.
  void CloseAll();

 private:
  class Connection;

  void EnforceMemoryLimit();

  Server& server_;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_;  // by id
  uint64_t last_id_ = 0;
  size_t held_bytes_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CONNECTIONS_H_
