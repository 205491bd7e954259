#include "node/service/index_courier.h"

#include <map>
#include <utility>

#include "common/base/logging.h"
#include "model/codec/key_codec.h"

namespace ringleader {
namespace {

client::RouterOptions CourierRouterOptions() {
  client::RouterOptions options;
  options.route = client::RouteMode::kDirect;
  options.delivers_indexes = true;
  // A failed round is read and sent again, so the router need not persist.
  options.timeout = std::chrono::seconds(3);
  options.attempt_timeout = std::chrono::seconds(2);
  return options;
}

struct RoundInFlight {
  size_t unanswered = 0;
  bool acknowledged = true;
  BackgroundWork::Delivered done;
};

}  // namespace

IndexCourier::IndexCourier(Network& network, Threads& threads, Clock& clock, Random random)
    : executor_(threads.Start("index")),
      router_(CourierRouterOptions(), network, *executor_, clock, std::move(random)) {}

void IndexCourier::ApplyMap(const coordinator::v1::MapUpdate& update) {
  coordinator::v1::MapUpdate routes = update;
  routes.clear_tables();
  routes.clear_deleted_tables();
  executor_->Post([this, routes = std::move(routes)] {
    if (const auto applied = router_.ApplyMapNow(routes); !applied.ok()) {
      LogError("index delivery cannot use the cluster map: ", applied.status().ToString());
    }
  });
}

std::vector<data::v1::Request> IndexCourier::ByDestination(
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

void IndexCourier::Deliver(std::vector<data::v1::Request> requests,
                           BackgroundWork::Delivered done) {
  executor_->Post([this, requests = std::move(requests), done = std::move(done)]() mutable {
    if (requests.empty()) return done(true);
    if (!router_.map().routable()) return done(false);
    std::vector<data::v1::Request> parts = ByDestination(std::move(requests));
    const auto round =
        std::make_shared<RoundInFlight>(RoundInFlight{parts.size(), true, std::move(done)});
    for (data::v1::Request& part : parts) {
      router_.Execute(std::move(part), [round](const data::v1::Response& response) {
        if (response.error() != data::v1::ERROR_NONE) round->acknowledged = false;
        if (--round->unanswered == 0) round->done(round->acknowledged);
      });
    }
  });
}

}  // namespace ringleader
