#include "client/cache/cache_routes.h"

#include "client/routing/request_key.h"
#include "model/codec/key_codec.h"

namespace ringleader::client {
namespace {

// Only a read with fields that this version does not know is larger.
constexpr uint64_t kLaneRequestBytesMax = 64 << 10;

bool NeedsDetour(const RequestSender& router, const Leader& leader) {
  return router.options().route == RouteMode::kAuto && router.IsLeftAlone(leader.address);
}

}  // namespace

CacheRoutes::Route CacheRoutes::Prepare(const std::string& key, data::v1::Request& request) {
  const ClusterMap& map = router_.map();
  const MapTable* const table = map.FindTable(model::TableInKey(key));
  if (!map.routable() || table == nullptr || request.ByteSizeLong() > kLaneRequestBytesMax)
    return {.obstacle = Uncached::kIneligible};
  model::Token token = model::TokenInKey(key);
  if (request.has_query()) {
    const std::string& index = request.query().index_name();
    const std::optional<model::Token> queried =
        TokenOfRequest(request, table->schema).value_or(std::nullopt);
    if (!queried.has_value() ||
        (!index.empty() && !CheckIndexIsReadable(table->schema, index).ok()))
      return {.obstacle = Uncached::kError};
    token = *queried;
    request.mutable_query()->clear_consistency();
  } else {
    request.mutable_get()->clear_consistency();
    request.mutable_get()->clear_expressions();
  }
  const coordinator::v1::Partition& partition = *map.FindByToken(token);
  request.set_table_id(table->schema.id);
  request.set_schema_version(table->schema.version);
  request.mutable_route()->set_partition(partition.id());
  request.mutable_route()->set_epoch(partition.epoch());
  // The router doubts a leader each time that it fails to reach it, but a relay may still do so.
  const Leader undoubted = map.LeaderOf(partition, Duration::max());
  return RouteTo(NeedsDetour(router_, undoubted) ? undoubted
                                                 : map.LeaderOf(partition, router_.Now()));
}

CacheRoutes::Route CacheRoutes::RouteTo(const Leader& leader) {
  if (leader.address.empty()) return {};
  const RouteMode mode = router_.options().route;
  const bool is_detour = NeedsDetour(router_, leader);
  // The detours of a gateway are not cached.
  if (mode == RouteMode::kDirect && router_.IsLeftAlone(leader.address)) return {};
  const bool is_relayed = is_detour || mode == RouteMode::kCoordinators;
  std::shared_ptr<CacheLane>& lane = lanes_[{leader.address, is_relayed}];
  if (lane == nullptr) lane = new_lane_(leader.address);
  if (is_relayed && !lane->is_open()) lane->RelayThrough(router_.PickCoordinator(), leader.node);
  return {.lane = lane.get(), .is_relayed = is_relayed};
}

void CacheRoutes::Release(const ItemCache::Dropped& dropped, bool at_once) {
  for (const auto& [route, lane] : lanes_) lane->GiveBack(dropped, at_once);
}

std::optional<Duration> CacheRoutes::Maintain() {
  std::optional<Duration> next;
  for (const auto& [route, lane] : lanes_) {
    const auto& [address, is_relayed] = route;
    if (const auto pause = lane->Tend()) next = std::min(*pause, next.value_or(*pause));
    if (!is_relayed && router_.IsLeftAlone(address)) lane->GiveUpFills();
  }
  return next;
}

}  // namespace ringleader::client
