// Worker is one share of a gateway's way to the cluster: an executor with a router, its streams to
// the nodes, and possibly a part of the lease cache. A gateway has one for each thread, so that
// routing uses all cores (gateway/design.md).
//
// Threads: any thread may call a method, unless its comment names the executor.
#ifndef RINGLEADER_GATEWAY_WORKERS_WORKER_H_
#define RINGLEADER_GATEWAY_WORKERS_WORKER_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cache/cached_reads.h"
#include "client/calls/admin.h"
#include "client/routing/request_sender.h"
#include "common/process/cluster_version.h"
#include "gateway/workers/data_path.h"

namespace ringleader::gateway {

struct WorkerOptions {
  client::RouterOptions router;
  CacheOptions cache;  // bytes_max 0: the worker has no cache
  client::CacheLaneOptions lane;
  VersionRange versions;  // requests are refused while the cluster has another version
};

class Worker final : public DataPath {
 public:
  // The network and the clock outlive it. Its owner stops the executor before destroying it.
  Worker(const WorkerOptions& options, std::unique_ptr<Executor> executor, Network& network,
         Clock& clock, Random& random);
  ~Worker() override;

  // Names the caches of all workers, which release an item before this worker writes it. It must be
  // called before the first request.
  void ReleaseBeforeWritesIn(std::vector<client::CachedReads*> caches) {
    caches_ = std::move(caches);
  }

  void ExecuteFor(flow::Callers callers, data::v1::Request request,
                  client::ResponseCallback done) override {
    ExecuteFrom(*this, std::move(callers), std::move(request), std::move(done));
  }
  // Executes a request of the worker `home`. A read that this cache neither has nor wants goes
  // through the router of `home`, where it shares a frame with its batch.
  void ExecuteFrom(Worker& home, flow::Callers callers, data::v1::Request request,
                   client::ResponseCallback done);

  // Takes a complete map, or the changes since the previous one. `on_misfit` runs on the executor
  // if the changes do not fit, so that a complete map is needed.
  void ApplyMap(std::shared_ptr<const coordinator::v1::MapUpdate> update,
                std::function<void()> on_misfit);

  // Returns why the worker refuses every request, or an empty string.
  std::string Refusal() const;
  uint32_t cluster_version() const override { return cluster_version_; }
  uint64_t formation() const override { return formation_; }
  // Returns null if the worker has no cache.
  client::CachedReads* cached_reads() const { return cached_.get(); }
  Executor& executor() override { return *executor_; }
  client::RequestSender& router() override;
  // Returns the router for the calls that must precede the first request.
  client::Router& router_for_setup() { return *router_; }
  client::Admin& admin() override { return admin_; }

 private:
  void Send(Worker& home, data::v1::Request request, client::ResponseCallback done);
  void ReadIndex(data::v1::Request request, client::ResponseCallback done);
  // `current` is the metadata leader's description of the table.
  void ReadIndexOf(const coordinator::v1::Table& current, data::v1::Request request,
                   client::ResponseCallback done);

  const VersionRange versions_;
  const std::unique_ptr<Executor> executor_;
  const std::unique_ptr<client::Router> router_;
  client::Admin admin_;
  std::unique_ptr<client::CachedReads> cached_;
  std::vector<client::CachedReads*> caches_;
  std::atomic<uint32_t> cluster_version_{0};
  std::atomic<uint64_t> formation_{0};
  std::atomic<bool> serves_{false};
  size_t index_questions_ = 0;  // that the metadata leader has not answered
};

// Returns the response to a request that was not executed and may be sent again.
data::v1::Response UnavailableResponse(uint64_t id, std::string message);

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_WORKERS_WORKER_H_
