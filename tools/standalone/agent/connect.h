// Connects the agent to its cluster.
#ifndef RINGLEADER_STANDALONE_AGENT_CONNECT_H_
#define RINGLEADER_STANDALONE_AGENT_CONNECT_H_

#include <functional>
#include <memory>

#include "client/connection/connection.h"
#include "client/serving/board_writer.h"

namespace ringleader::agent {

struct ClusterSettings {
  ClientOptions client;  // without credentials
  client::RouteMode route = client::RouteMode::kAuto;
  std::shared_ptr<TlsIdentity> identity = nullptr;  // null in an open cluster
};

// Returns a connection with a cache and a map, after up to 10 s. `on_replaced` is called on any
// thread whenever a coordinator turns out to belong to another cluster than that map. The sessions
// report the hits on `board`, which outlives the connection.
absl::StatusOr<std::unique_ptr<client::Connection>> Connect(
    const ClusterSettings& settings, std::function<Credentials()> credentials, uint64_t cache_bytes,
    board::Writer& board, std::function<void()> on_replaced);

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_CONNECT_H_
