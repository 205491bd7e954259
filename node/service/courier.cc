#include "node/service/courier.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/env/turn.h"
#include "model/codec/key_codec.h"
#include "node/execution/evaluate.h"
#include "node/partition/transaction/steps.h"

namespace ringleader {
namespace {

client::RouterOptions CourierRouterOptions() {
  client::RouterOptions options;
  options.route = client::RouteMode::kDirect;
  options.sends_internal = true;
  // A failed round is read and sent again, so the router need not persist.
  options.timeout = std::chrono::seconds(3);
  options.attempt_timeout = std::chrono::seconds(2);
  return options;
}

struct RoundInFlight {
  size_t unanswered = 0;
  bool acknowledged = true;
  BackgroundWork::Delivered done;
  uint32_t cached_for_ms = 0;
};

struct StepInFlight {
  size_t parts = 0;
  BackgroundWork::StepAnswered done;
  std::vector<data::v1::Response> responses = {};
};

}  // namespace

Courier::Courier(Network& network, Threads& threads, Clock& clock, Random random)
    : executor_(threads.Start("courier")),
      router_(CourierRouterOptions(), network, *executor_, clock, std::move(random)) {
  SetTurnPolicy(*executor_, TurnPolicy::kNeverBlocks);
}

void Courier::ApplyMap(const coordinator::v1::MapUpdate& update) {
  coordinator::v1::MapUpdate routes = update;
  routes.clear_tables();
  routes.clear_deleted_tables();
  executor_->Post([this, routes = std::move(routes)] {
    if (const auto applied = router_.ApplyMapNow(routes); !applied.ok()) {
      LogError("requests between partitions cannot use the cluster map: ",
               applied.status().ToString());
    }
  });
}

std::vector<data::v1::Request> Courier::ByDestination(
    std::vector<data::v1::Request> requests) const {
  std::vector<data::v1::Request> parts;
  for (data::v1::Request& request : requests) {
    google::protobuf::RepeatedPtrField<data::v1::DeliverIndex::Change> changes;
    changes.Swap(request.mutable_deliver_index()->mutable_changes());
    std::map<uint64_t, size_t> part_of_partition;
    for (data::v1::DeliverIndex::Change& change : changes) {
      const uint64_t partition = router_.map().FindByToken(model::TokenInKey(change.key()))->id();
      const auto [part, is_new] = part_of_partition.try_emplace(partition, parts.size());
      if (is_new) parts.push_back(request);
      *parts[part->second].mutable_deliver_index()->add_changes() = std::move(change);
    }
  }
  return parts;
}

void Courier::Deliver(std::vector<data::v1::Request> requests, BackgroundWork::Delivered done) {
  executor_->Post([this, requests = std::move(requests), done = std::move(done)]() mutable {
    if (requests.empty()) return done(true, Duration(0));
    if (!router_.map().routable()) return done(false, Duration(0));
    std::vector<data::v1::Request> parts = ByDestination(std::move(requests));
    const auto round =
        std::make_shared<RoundInFlight>(RoundInFlight{parts.size(), true, std::move(done)});
    for (data::v1::Request& part : parts) {
      router_.Execute(std::move(part), [round](const data::v1::Response& response) {
        if (response.error() != data::v1::ERROR_NONE) round->acknowledged = false;
        round->cached_for_ms = std::max(round->cached_for_ms, response.retry_after_ms());
        if (--round->unanswered == 0)
          round->done(round->acknowledged, std::chrono::milliseconds(round->cached_for_ms));
      });
    }
  });
}

void Courier::SendStep(std::string step, Duration timeout, BackgroundWork::StepAnswered done) {
  executor_->Post([this, bytes = std::move(step), timeout, done = std::move(done)]() mutable {
    if (!router_.map().routable()) {
      return done({ErrorResponse(data::v1::ERROR_UNAVAILABLE, "this node has no cluster map yet")});
    }
    node::v1::TransactionStep whole;
    CHECK(whole.ParseFromString(bytes));
    const auto parts = SplitStep(std::move(whole), [this](model::Token token) {
      return router_.map().FindByToken(token)->id();
    });
    const auto flight = std::make_shared<StepInFlight>(StepInFlight{parts.size(), std::move(done)});
    for (const auto& [partition, part] : parts) {
      router_.Execute(RequestOfStep(part, timeout), [flight](data::v1::Response response) {
        flight->responses.push_back(std::move(response));
        if (flight->responses.size() == flight->parts) flight->done(std::move(flight->responses));
      });
    }
  });
}

}  // namespace ringleader
