// ServiceWorker is a client of kv.proto, as a program on generated stubs would be. It shares the
// lock, the counters and the prefix of the KeyValueWorkers, and records the same events. It sends
// each attempt to a random coordinator, drops some responses, and breaks some of its streams.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_SERVICE_WORKER_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_SERVICE_WORKER_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/net/unary_client.h"
#include "ringleader/kv/v1/kv.pb.h"
#include "tests/simulation/cluster/cluster_world.h"
#include "tests/simulation/key_value/exchange_client.h"
#include "tests/simulation/key_value/key_value_history.h"

namespace ringleader::simulation {

class ServiceWorker {
 public:
  ServiceWorker(ClusterWorld& world, HostId host, std::function<void(const KeyValueEvent&)> record);
  ~ServiceWorker();

  uint64_t id() const { return id_; }
  // Ends the writes. The watches continue.
  void Stop() { is_stopped_ = true; }
  bool IsIdle() const { return loops_ == 0; }

 private:
  using Kind = KeyValueEvent::Kind;

  // Repeats a request until it has a definite answer.
  template <typename Response, typename Request>
  void Ask(const char* method, Request request,
           std::function<void(const absl::StatusOr<Response>&)> done);
  // `take` gets each message. `ended` runs once, also when the worker breaks the stream.
  void Listen(const char* method, const google::protobuf::MessageLite& request,
              std::function<void(const std::string&)> take, Task ended);
  void Record(Kind kind, uint64_t number, std::optional<Duration> time = {}) const;
  void Later(int64_t pause_ms_max, void (ServiceWorker::*step)());
  bool EndsLoop();
  Duration now() const { return world_.simulation().now(); }

  void Increment();
  void CompareAndSet();
  void Update(const kv::v1::Value& old, const std::string& ticket);
  void WatchCounter();
  void WatchPair();
  void AwaitOffer();
  void Renew();
  void Hold();

  ClusterWorld& world_;
  const std::function<void(const KeyValueEvent&)> record_;
  Random random_;
  const uint64_t id_;
  std::vector<std::string> servers_;
  SimulatedThreads threads_;
  const std::unique_ptr<Executor> executor_;
  std::unique_ptr<Network> network_;
  UnaryClient calls_;
  ExchangeClient shared_calls_;
  bool is_stopped_ = false;
  int loops_ = 3;

  std::map<std::string, std::string> pair_;
  kv::v1::LockResponse wait_;  // the latest place, and the offer
  bool is_granted_ = false;
  Duration held_until_{0};
  Duration release_at_{0};
  Duration renew_at_{0};
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_SERVICE_WORKER_H_
