#include "jobs/runner/runtime.h"

#include <utility>

#include "client/routing/router.h"

namespace ringleader::jobs {
namespace {

client::RouterOptions JobRouterOptions(std::vector<std::string> coordinators) {
  client::RouterOptions router;
  router.coordinators = std::move(coordinators);
  router.route = client::RouteMode::kDirect;
  router.loads_restored_tables = true;
  return router;
}

}  // namespace

Runtime::Runtime(std::vector<std::string> coordinators, Network& network, Threads& threads,
                 Clock& clock, Random random)
    : threads_(threads),
      clock_(clock),
      random_(random),
      executor_(threads.Start("jobs")),
      loop_(*executor_),
      router_(std::make_unique<client::Router>(JobRouterOptions(std::move(coordinators)), network,
                                               *executor_, clock, random_.Fork())),
      watcher_(std::make_shared<client::MapWatcher>(router_->live_map(),
                                                    router_->options().coordinators, network,
                                                    *executor_, random_.Fork())),
      streams_(*router_, network, *executor_),
      calls_(network, *executor_) {}

Runtime::~Runtime() = default;

client::RequestSender& Runtime::router() { return *router_; }

Duration Runtime::Now() const { return router_->Now(); }

void Runtime::Stop() {
  loop_.Close();
  waits_.Interrupt();
  executor_->Stop();
  for (const auto& [name, thread] : blocking_) thread->Stop();
}

const client::ClusterMap& Runtime::Map() {
  if (!std::exchange(is_watching_, true)) watcher_->Start();
  return router_->map();
}

async::Future<data::v1::Response> Runtime::Execute(data::v1::Request request) {
  Map();
  async::Future<data::v1::Response> response(loop_);
  router_->Execute(std::move(request), response.Callback());
  return response;
}

async::Task<std::vector<data::v1::Response>> Runtime::ExecuteAll(
    std::vector<data::v1::Request> requests) {
  std::vector<async::Future<data::v1::Response>> pending;
  pending.reserve(requests.size());
  for (data::v1::Request& request : requests) pending.push_back(Execute(std::move(request)));
  std::vector<data::v1::Response> responses;
  responses.reserve(pending.size());
  for (async::Future<data::v1::Response>& each : pending) {
    data::v1::Response response = co_await each;
    responses.push_back(std::move(response));
  }
  co_return responses;
}

async::Future<bool> Runtime::StaysQuiet(const v1::Stream& stream, uint64_t shard, uint64_t next) {
  async::Future<bool> is_quiet(loop_);
  streams_.Await(stream, shard, next, is_quiet.Callback());
  return is_quiet;
}

async::Future<absl::StatusOr<std::string>> Runtime::Call(const std::string& address,
                                                         absl::string_view method,
                                                         std::string request, Duration timeout) {
  async::Future<absl::StatusOr<std::string>> answer(loop_);
  CallOptions options;
  options.timeout = timeout;
  calls_.Call(address, method, std::move(request), options, answer.Callback());
  return answer;
}

absl::Status FirstError(const std::vector<data::v1::Response>& responses) {
  for (const data::v1::Response& response : responses) {
    if (response.error() != data::v1::ERROR_NONE) return absl::UnavailableError(response.message());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::jobs
