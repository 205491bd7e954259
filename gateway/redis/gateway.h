// Gateway serves the Redis protocol (docs/redis.md, gateway/redis/design.md).
//
//   Gateway gateway;
//   RETURN_IF_ERROR(gateway.Listen("127.0.0.1:6379", {}));
//   gateway.Attach(door, nullptr, Random(SystemEntropy()), start_loop);
//   gateway.Accept();
//   ...
//   gateway.Stop();
//
// Threads: it has one event loop for each worker of the DataDoor, and each connection belongs to
// one of them. Further loops run long commands (execution/job_router.h), and one runs the
// gateway's own tasks. Any thread may read the counts. The gateway is stopped before the DataDoor
// is destroyed, and is destroyed after it.
#ifndef RINGLEADER_GATEWAY_REDIS_GATEWAY_H_
#define RINGLEADER_GATEWAY_REDIS_GATEWAY_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/random.h"
#include "common/metrics/metrics.h"
#include "common/net/listener_policy.h"
#include "gateway/redis/io/event_loop.h"
#include "gateway/redis/server/cluster_mode.h"

namespace ringleader::gateway {
class DataDoor;
}  // namespace ringleader::gateway
namespace ringleader::iam {
class Authenticator;
}  // namespace ringleader::iam

namespace ringleader::redis {

class Connections;
class JobRouter;
class Keyspace;
struct ServerCounters;
struct SharedState;

class Gateway {
 public:
  using StartLoop = std::function<std::unique_ptr<EventLoop>(absl::string_view name)>;

  Gateway();
  ~Gateway();

  // Binds the address; connections wait until Accept. FAILED_PRECONDITION: it cannot be bound.
  absl::Status Listen(absl::string_view address, const ListenerPolicy& policy);
  // Makes the gateway serve clients in cluster mode too. Must precede Attach.
  void SetClusterMode(ClusterMode mode) { cluster_mode_ = std::move(mode); }
  // May be called once. `authenticator` is null in an open cluster.
  void Attach(gateway::DataDoor& door, iam::Authenticator* authenticator, Random random,
              const StartLoop& start_loop);
  // Begins to take connections. Requires Listen and Attach.
  void Accept();
  // Serves a connection on the next loop, where `open` makes its stream. The listener calls it, and
  // so does the simulator, which has no sockets. One thread at a time may call it.
  void Serve(absl::AnyInvocable<std::shared_ptr<Stream>(EventLoop&)> open);

  // Frees the port, and closes each connection once its commands are answered.
  void Drain();
  // Closes every connection at once. A command that is under way may still be applied.
  void Stop();

  uint64_t requests() const;
  uint64_t connections() const;
  void Collect(MetricSink& sink) const;

 private:
  struct Thread;
  struct ClientThread;
  struct Tasks;

  void CollectDatabases(MetricSink& sink) const;
  void NoteCommit(Keyspace& keyspace);
  static Connections& ConnectionsOf(ClientThread& thread);
  // Visits the threads from `first` up to `end`, and then posts `done` to `home`.
  void VisitThreads(size_t first, size_t end, std::function<void(ClientThread&)> visit,
                    Executor& home, Task done);

  const std::unique_ptr<ServerCounters> counters_;
  const std::unique_ptr<JobRouter> jobs_;
  std::unique_ptr<SharedState> shared_;
  ClusterMode cluster_mode_;
  std::unique_ptr<TlsContext> tls_;
  std::vector<std::unique_ptr<EventLoop>> loops_;
  std::unique_ptr<Tasks> tasks_;
  std::vector<std::unique_ptr<ClientThread>> threads_;
  size_t client_threads_ = 0;  // the first ones; the others are for bulk jobs
  size_t served_ = 0;
  int port_ = 0;
  std::unique_ptr<SocketAcceptor> acceptor_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_GATEWAY_H_
