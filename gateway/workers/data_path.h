// DataPath is the interface through which protocol handlers reach the cluster. A gateway implements
// it with its workers, and the SDK cache's agent with a client connection.
//
// Threads: any thread may call a method, unless its comment names the executor.
#ifndef RINGLEADER_GATEWAY_WORKERS_DATA_PATH_H_
#define RINGLEADER_GATEWAY_WORKERS_DATA_PATH_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "client/calls/admin.h"
#include "client/routing/request_sender.h"
#include "common/flow/deadline.h"

namespace ringleader::gateway {

class DataPath {
 public:
  using MapTest = std::function<bool(const client::ClusterMap&)>;

  virtual ~DataPath() = default;

  // `done` runs on the executor, or before this returns if the item is cached or the request is
  // refused at once.
  void Execute(data::v1::Request request, client::ResponseCallback done) {
    ExecuteFor({}, std::move(request), std::move(done));
  }
  // Also ends the retries of a request that no cache serves, as Router::ExecuteFor does.
  virtual void ExecuteFor(flow::Callers callers, data::v1::Request request,
                          client::ResponseCallback done) = 0;

  // These return the cluster's version and its random id, or 0 before the first map.
  virtual uint32_t cluster_version() const = 0;
  virtual uint64_t formation() const = 0;

  virtual Executor& executor() = 0;
  // Only tasks of the executor may use these two.
  virtual client::RequestSender& router() = 0;
  virtual client::Admin& admin() = 0;

  // Reports whether the map passed the test within `timeout`. Runs on the executor.
  void AwaitMap(Duration timeout, MapTest is_reached, absl::AnyInvocable<void(bool)> done);
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_WORKERS_DATA_PATH_H_
