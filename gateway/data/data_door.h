// DataDoor executes the data requests of every protocol, and serves ringleader.data.v1.Data and
// the key-value service. Its workers route the requests to the nodes; a caller gets an outcome or
// UNAVAILABLE, never a route.
//
// The door keeps nothing of a request beyond its answer. A write carries its originator's session
// and sequence, so the same write through another gateway has the outcome of the first. A write
// without a session gets one of the router's, and only the router's own retries are exactly-once.
//
// Nodes lease hot items to the door as to any client (docs/internals/cache-protocol.md). Each key
// belongs to the cache of one worker, which every thread reads without a lock.
//
// Threads: any thread may call any method.
#ifndef RINGLEADER_GATEWAY_DATA_DATA_DOOR_H_
#define RINGLEADER_GATEWAY_DATA_DATA_DOOR_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "client/serving/activity/activity.h"
#include "client/serving/data_server.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/net/network.h"
#include "gateway/calls/call_path.h"
#include "gateway/data/door_links.h"
#include "gateway/grpc/node_relay.h"
#include "gateway/key_value/key_value_service.h"
#include "gateway/workers/worker.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::gateway {

struct DataDoorOptions {
  size_t workers = 1;
  serving::DataServerOptions server;
  // Shorter than a client's 3 s, so that the gateway, which learns of a new leader first, retries
  // before its client goes elsewhere.
  Duration attempt_timeout = std::chrono::seconds(2);
  CacheOptions cache;  // of all workers together; bytes_max 0: nothing is cached
  // A miss that waits for a node's cache stream goes by the router after this. Both waits together
  // end before the client's.
  Duration fill_wait_max = std::chrono::milliseconds(500);
  VersionRange versions = {.newest = UINT32_MAX};  // of the clusters that it serves
  bool probes_links = false;
  // A gateway names its coordinators. A coordinator finds the others in the map.
  std::vector<std::string> coordinators = {};
  std::string own_address = {};  // of a coordinator
};

class DataDoor : public Service {
 public:
  // The network and the clock outlive it. It is destroyed after the Listener that serves it.
  DataDoor(const DataDoorOptions& options, Network& network, Threads& threads, Clock& clock,
           Random random);
  ~DataDoor() override;

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override {
    if (incoming.method == client::kCacheRelayMethod) return relay_->Accept(incoming);
    if (absl::StartsWith(incoming.method, kKeyValuePrefix)) return key_value_->Accept(incoming);
    return server_.Accept(incoming);
  }

  // Serves Detours.Exchange, which only a coordinator offers.
  Service& detours() const { return *relay_; }

  KeyValueService& key_value() const { return *key_value_; }

  // See Worker::ApplyMap.
  void ApplyMap(coordinator::v1::MapUpdate update, const std::function<void()>& on_misfit);

  // Refuses further gRPC requests with UNAVAILABLE, so that their clients go elsewhere.
  void RefuseGrpc() {
    refuses_grpc_ = true;
    key_value_->Refuse();
  }
  bool is_grpc_idle() const { return server_.is_idle() && key_value_->is_idle(); }
  // Releases all leases and takes no more. Nodes serve the reads from now on. `done` runs on a
  // worker's executor.
  void Leave(Task done);

  // Returns why requests are refused, or an empty string.
  std::string Refusal() const;
  // Returns null without DataDoorOptions::probes_links. It belongs to the first worker's executor.
  DoorLinks* links() const { return links_.get(); }
  // Adds the links to the nodes and coordinators, and any overload, to a report.
  void Describe(coordinator::v1::ProcessState& state) const;

  size_t workers() const { return workers_.size(); }
  // Any number selects a worker.
  gateway::Worker& worker(size_t number) const { return *workers_[number % workers_.size()]; }
  // Returns a path whose callbacks run at this worker. A Get or a Query goes through the worker
  // that caches it.
  gateway::DataPath& path(size_t number) const { return *paths_[number % paths_.size()]; }
  // Returns the worker whose cache holds the key with this hash, or null if nothing is cached.
  gateway::Worker* CacheOf(uint32_t hash) const {
    return caches_ == 0 ? nullptr : workers_[hash % caches_].get();
  }
  std::vector<std::pair<std::string, Executor*>> Executors() const;
  Clock& clock() const { return clock_; }
  serving::Activity& activity() const { return *activity_; }
  const std::shared_ptr<CallPath>& calls() const { return calls_; }

  const RequestMetrics& metrics() const { return server_.metrics(); }
  CacheStatistics cache_statistics() const;
  // `program` is "coordinator" or "gateway", and begins the names of the cache's metrics.
  void Collect(absl::string_view program, MetricSink& sink) const;
  // Returns one worker's cached items, for observers in tests, or null if it has no cache.
  const client::ItemCache* memory(size_t number = 0) const {
    const client::CachedReads* const cached = worker(number).cached_reads();
    return cached == nullptr ? nullptr : &cached->memory();
  }

 private:
  class Path;

  size_t NumberOfWorker(const data::v1::Request& request, size_t otherwise) const;
  void Take(std::vector<serving::DataRequest> requests);

  Clock& clock_;
  const std::unique_ptr<serving::Activity> activity_ = std::make_unique<serving::Activity>(clock_);
  const std::shared_ptr<flow::ByteBudget> budget_ = CallPath::NewBudget(clock_);
  std::shared_ptr<CallPath> calls_;
  const size_t caches_;  // the first workers have one each
  std::vector<std::unique_ptr<gateway::Worker>> workers_;
  std::vector<std::unique_ptr<gateway::DataPath>> paths_;
  std::unique_ptr<gateway::NodeRelay> relay_;
  std::unique_ptr<DoorLinks> links_;
  std::unique_ptr<KeyValueService> key_value_;
  serving::DataServer server_;
  std::atomic<size_t> frames_{0};
  std::atomic<bool> refuses_grpc_{false};
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_DATA_DATA_DOOR_H_
