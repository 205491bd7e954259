#include "node/service/courier.h"

#include <algorithm>
#include <utility>

#include "client/routing/router.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/env/turn.h"
#include "node/execution/evaluate.h"
#include "node/partition/transaction/steps.h"

namespace ringleader {
namespace {

client::RouterOptions CourierRouterOptions() {
  client::RouterOptions options;
  options.route = client::RouteMode::kDirect;
  options.sends_internal = true;
  // A failed delivery is read and sent again, so the router need not persist.
  options.timeout = std::chrono::seconds(3);
  options.attempt_timeout = std::chrono::seconds(2);
  return options;
}

struct StepInFlight {
  size_t parts = 0;
  BackgroundWork::StepAnswered done;
  std::vector<data::v1::Response> responses = {};
};

}  // namespace

Courier::Courier(Network& network, Threads& threads, Clock& clock, Random random,
                 std::function<void(const std::string&)> suspect)
    : executor_(threads.Start("courier")),
      router_(std::make_unique<client::Router>(CourierRouterOptions(), network, *executor_, clock,
                                               std::move(random))) {
  SetTurnPolicy(*executor_, TurnPolicy::kNeverBlocks);
  router_->ReportSilenceTo(std::move(suspect));
}

Courier::~Courier() { Stop(); }

void Courier::ApplyMap(const coordinator::v1::MapUpdate& update) {
  coordinator::v1::MapUpdate routes = update;
  routes.clear_tables();
  routes.clear_deleted_tables();
  executor_->Post([this, routes = std::move(routes)] {
    if (const auto applied = router_->live_map().Apply(routes); !applied.ok()) {
      LogError("requests between partitions cannot use the cluster map: ",
               applied.status().ToString());
    }
    PublishDestinations();
  });
}

void Courier::PublishDestinations() {
  if (!router_->map().routable()) return;
  std::vector<uint64_t> tokens;
  tokens.reserve(router_->map().partitions().size());
  for (const coordinator::v1::Partition* partition : router_->map().partitions())
    tokens.push_back(partition->first_token());
  MutexLock lock(mutex_);
  if (destinations_ == nullptr || *destinations_ != tokens)
    destinations_ = std::make_shared<std::vector<uint64_t>>(std::move(tokens));
}

std::shared_ptr<const std::vector<uint64_t>> Courier::destinations() const {
  MutexLock lock(mutex_);
  return destinations_;
}

void Courier::Deliver(data::v1::Request request, BackgroundWork::Delivered done) {
  executor_->Post([this, request = std::move(request), done = std::move(done)]() mutable {
    if (!router_->map().routable()) return done(false, Duration(0));
    router_->Execute(std::move(request),
                     [then = std::move(done)](const data::v1::Response& response) mutable {
                       then(response.error() == data::v1::ERROR_NONE,
                            std::chrono::milliseconds(response.retry_after_ms()));
                     });
  });
}

void Courier::SendStep(std::string step, Duration timeout, BackgroundWork::StepAnswered done) {
  executor_->Post([this, bytes = std::move(step), timeout, done = std::move(done)]() mutable {
    if (!router_->map().routable()) {
      return done({ErrorResponse(data::v1::ERROR_UNAVAILABLE, "this node has no cluster map yet")});
    }
    node::v1::TransactionStep whole;
    CHECK(whole.ParseFromString(bytes));
    const auto parts = SplitStep(std::move(whole), [this](model::Token token) {
      return router_->map().FindByToken(token)->id();
    });
    const auto flight = std::make_shared<StepInFlight>(StepInFlight{parts.size(), std::move(done)});
    for (const auto& [partition, part] : parts) {
      router_->Execute(RequestOfStep(part, timeout), [flight](data::v1::Response response) {
        flight->responses.push_back(std::move(response));
        if (flight->responses.size() == flight->parts) flight->done(std::move(flight->responses));
      });
    }
  });
}

}  // namespace ringleader
