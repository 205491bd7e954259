// Reports the hits and misses of an application's cache to the nodes, for the console's chart and
// the metrics. The counts travel in frames that the cache sessions send anyway. Gateways report
// theirs separately.
#ifndef RINGLEADER_CLIENT_CONNECTION_READ_REPORTS_H_
#define RINGLEADER_CLIENT_CONNECTION_READ_REPORTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/cache/item_cache.h"
#include "common/env/clock.h"
#include "common/net/network.h"

namespace ringleader::client {

struct ReadCounts {
  uint64_t hits = 0;
  uint64_t misses = 0;
  std::map<uint64_t, uint64_t> table_hits = {};                        // by the table's id
  std::multimap<uint64_t, std::string, std::greater<>> key_hits = {};  // the hits of stored keys
};

// Moves the hits of the cache's items from `by_hash`, which has the hashes of entries, to `counts`.
void TakeKeyHits(const ItemCache& cache, std::map<uint64_t, uint64_t>& by_hash, ReadCounts& counts);

// Returns `network`, whose cache sessions add the result of `take` to a frame about twice a second.
// `take` returns the reads since its last call. One thread at a time must send on the sessions.
std::unique_ptr<Network> WithReadReports(std::unique_ptr<Network> network, Clock& clock,
                                         std::function<ReadCounts()> take);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_READ_REPORTS_H_
