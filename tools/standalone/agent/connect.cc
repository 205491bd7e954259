#include "standalone/agent/connect.h"

#include <utility>

#include "client/connection/read_reports.h"
#include "client/routing/map_watcher.h"
#include "common/base/status.h"
#include "common/env/turn.h"

namespace ringleader::agent {
namespace {

constexpr Duration kConnectTimeout = std::chrono::seconds(5);

class MapObserver final : public CallHandler {
 public:
  MapObserver(std::unique_ptr<CallHandler> watcher, std::function<void()> on_replaced)
      : watcher_(std::move(watcher)), on_replaced_(std::move(on_replaced)) {}

  void OnMessage(std::string message) override { watcher_->OnMessage(std::move(message)); }
  void OnEnd(const absl::Status& status) override {
    if (absl::IsFailedPrecondition(status)) on_replaced_();
    watcher_->OnEnd(status);
  }

 private:
  const std::unique_ptr<CallHandler> watcher_;
  const std::function<void()> on_replaced_;
};

class MapObservingNetwork final : public Network {
 public:
  MapObservingNetwork(std::unique_ptr<Network> network, std::function<void()> on_replaced)
      : on_replaced_(std::move(on_replaced)), network_(std::move(network)) {}

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override {
    if (method == client::kWatchMapMethod)
      handler = std::make_unique<MapObserver>(std::move(handler), on_replaced_);
    return network_->Start(address, method, options, std::move(handler));
  }
  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    return network_->Listen(address, service);
  }

 private:
  const std::function<void()> on_replaced_;
  const std::unique_ptr<Network> network_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<client::Connection>> Connect(
    const ClusterSettings& settings, std::function<Credentials()> credentials, uint64_t cache_bytes,
    board::Writer& board, std::function<void()> on_replaced) {
  ClientOptions options = settings.client;
  options.credentials = std::move(credentials);
  ASSIGN_OR_RETURN(auto network, client::OpenClientNetwork(options, settings.identity,
                                                           /*owns_process=*/true, kConnectTimeout));
  // No session exists before the first read, which follows the connection.
  const auto cache = std::make_shared<const client::ItemCache*>();
  network = client::WithReadReports(std::move(network), SystemClock(), [&board, cache] {
    board::Writer::Hits hits = board.TakeAllHits();
    client::ReadCounts counts{.hits = hits.all, .table_hits = std::move(hits.by_table)};
    board.TakeEntryHits([&](auto& by_hash) { client::TakeKeyHits(**cache, by_hash, counts); });
    return counts;
  });
  client::RouterOptions router = client::RouterOptionsOf(options);
  router.route = settings.route;
  router.passes_throttling = true;
  auto connection = std::make_unique<client::Connection>(
      router, std::make_unique<MapObservingNetwork>(std::move(network), std::move(on_replaced)),
      SystemThreads(), SystemClock(), Random(SystemEntropy()),
      CacheOptions{.bytes_max = cache_bytes, .name = options.cache.name});
  *cache = connection->memory();
  // No application's callback runs there, so the threads of the sockets can do its work. That saves
  // a miss two wake-ups.
  SetTurnPolicy(connection->executor(), TurnPolicy::kNeverBlocks);
  RETURN_IF_ERROR(connection->AwaitMap(kConnectTimeout));
  return connection;
}

}  // namespace ringleader::agent
