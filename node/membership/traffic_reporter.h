// Sends a node's request latencies, and the cache reads that applications have reported to it, to
// the metadata leader for the console's charts. The counts are totals, so the next report makes up
// for a lost one.
#ifndef RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_
#define RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/net/network.h"
#include "node/lease/cache_sessions.h"
#include "node/membership/kept_metadata.h"
#include "node/service/data_service.h"

namespace ringleader {

struct TrafficSources {
  const Registry& registry;
  const DataService& data;
  const CacheMeters& cache;
  const KeptMetadata& metadata;
  std::vector<std::string> coordinators;  // used until `metadata` lists any; not empty
};

// Reports on `executor` until it is stopped. The network and the sources must exist until then.
// `incarnation` is a random number. Thread-safe.
void ReportNodeTraffic(Network& network, Executor& executor, TrafficSources sources,
                       uint64_t incarnation);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_
