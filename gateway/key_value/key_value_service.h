// KeyValueService serves ringleader.kv.v1.KeyValue with the client library's buckets, watches and
// locks. It keeps nothing that a client needs, so any call may go to any server.
//
// Each call runs on the executor of one worker. Watches of the same key share a worker, and so one
// lease. A watch sends only what its client reads, and its lease does not depend on that client.
//
// Threads: any thread may call any method.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SERVICE_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SERVICE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/env/random.h"
#include "common/metrics/metrics.h"
#include "common/metrics/request_metrics.h"
#include "common/net/network.h"
#include "gateway/calls/call_path.h"
#include "gateway/key_value/listed_states.h"
#include "gateway/workers/data_path.h"

namespace ringleader::access {
class Authorizer;
}  // namespace ringleader::access

namespace ringleader::gateway {

class KeyValueShard;

inline constexpr absl::string_view kKeyValuePrefix = "/ringleader.kv.v1.KeyValue/";

// The metrics and the phase of the service. Its calls share them, and may outlive it.
struct KeyValueState {
  KeyValueState();

  RequestMetrics metrics;
  std::atomic<uint64_t> unary_calls = 0;
  std::atomic<uint64_t> streams = 0;
  std::atomic<uint64_t> call_streams = 0;  // of KeyValue.Exchange
  std::atomic<uint64_t> locks_lost = 0;
  std::atomic<uint64_t> locks_taken_over = 0;
  std::atomic<bool> is_refusing = false;
};

// The references outlive the service.
struct KeyValueParts {
  Network& network;
  Threads& threads;
  Clock& clock;
  std::shared_ptr<CallPath> calls;
  access::Authorizer* authorizer = nullptr;  // null in an open cluster
  std::string name;                          // of the watches' caches
  std::shared_ptr<ListedStates> listed = std::make_shared<ListedStates>();
  std::shared_ptr<KeyValueState> state = std::make_shared<KeyValueState>();
};

class KeyValueService : public Service {
 public:
  // The executors of the paths stop before the service is destroyed.
  KeyValueService(KeyValueParts parts, const std::vector<std::unique_ptr<DataPath>>& paths,
                  Random& random);
  ~KeyValueService() override;

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

  // Any number selects the shard of a worker.
  KeyValueShard& shard(size_t number) const { return *shards_[number % shards_.size()]; }
  // Returns the shard for so many calls that may run anywhere.
  KeyValueShard& NextShard(size_t calls);
  std::shared_ptr<flow::ByteBudget::Reader> NewReader(const IncomingCall& incoming) const;
  const KeyValueParts& parts() const { return parts_; }
  // Takes the time of each map update, from one thread.
  void NoteTime(int64_t time_us);
  // Refuses further calls and ends the streams, so that their clients go elsewhere.
  void Refuse();
  // Returns whether every unary call has ended.
  bool is_idle() const;
  // Also releases the leases of the watches. `left` runs once for each path.
  void Leave(const std::function<void()>& left);
  void Collect(MetricSink& sink) const;

 private:
  class Handler;

  const KeyValueParts parts_;
  std::vector<std::unique_ptr<KeyValueShard>> shards_;
  std::atomic<size_t> calls_{0};
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_KEY_VALUE_SERVICE_H_
