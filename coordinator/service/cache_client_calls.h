// CacheClientCalls serves the service CacheClients at the metadata leader. It passes each call to
// all nodes, and merges their responses.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_SERVICE_CACHE_CLIENT_CALLS_H_
#define RINGLEADER_COORDINATOR_SERVICE_CACHE_CLIENT_CALLS_H_

#include <memory>

#include "common/net/unary_client.h"
#include "common/net/unary_server.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class CacheClientCalls {
 public:
  // The arguments outlive the object.
  CacheClientCalls(Director& director, UnaryClient& client)
      : director_(director), client_(client) {}

  // Returns null for a method of another service. Any thread may call it.
  UnaryServer ServerOfPath(absl::string_view path);

 private:
  struct Run;

  void Start(const std::shared_ptr<Run>& run);

  Director& director_;
  UnaryClient& client_;
  size_t running_ = 0;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SERVICE_CACHE_CLIENT_CALLS_H_
