// CacheRoutes owns the cache streams of a client, and chooses the one for a read: directly to the
// partition's leader, or through a relay if the router cannot reach that node.
//
// Threads: the router's executor.
#ifndef RINGLEADER_CLIENT_CACHE_CACHE_ROUTES_H_
#define RINGLEADER_CLIENT_CACHE_CACHE_ROUTES_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cache/cache_lane.h"
#include "client/cache/uncached.h"
#include "client/routing/request_sender.h"

namespace ringleader::client {

class CacheRoutes {
 public:
  // The address of a node, and whether the stream is relayed.
  using Lanes = std::map<std::pair<std::string, bool>, std::shared_ptr<CacheLane>>;
  using NewLane = std::function<std::shared_ptr<CacheLane>(const std::string& address)>;
  struct Route {
    CacheLane* lane = nullptr;  // lives as long as the routes
    bool is_relayed = false;
    Uncached obstacle = Uncached::kNoSession;  // if there is no lane
  };

  CacheRoutes(RequestSender& router, NewLane new_lane)
      : router_(router), new_lane_(std::move(new_lane)) {}

  // Turns a Get or Query into the request of a fill. `key` is its key in the cache.
  Route Prepare(const std::string& key, data::v1::Request& request);
  // Sends the release on the stream that granted the entry.
  void Release(const ItemCache::Dropped& dropped, bool at_once = false);
  // Maintains all streams. Returns the time until one needs it again, if any does.
  std::optional<Duration> Maintain();

  const Lanes& lanes() const { return lanes_; }

 private:
  Route RouteTo(const Leader& leader);

  RequestSender& router_;
  const NewLane new_lane_;
  Lanes lanes_;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CACHE_ROUTES_H_
