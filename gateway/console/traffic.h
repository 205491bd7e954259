// The data of the console's charts. Every process that serves clients reports its request counters
// to the metadata leader, which keeps their recent history (coordinator/health/traffic_history.h).
#ifndef RINGLEADER_GATEWAY_CONSOLE_TRAFFIC_H_
#define RINGLEADER_GATEWAY_CONSOLE_TRAFFIC_H_

#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "common/metrics/metrics.h"
#include "gateway/data/data_door.h"

namespace ringleader::console {

// Reports until the door is destroyed. `collect` adds the metrics of the DynamoDB and Redis
// gateways; it runs on the door's first worker. Thread-safe.
void ReportTraffic(gateway::DataDoor& door, std::function<void(MetricSink&)> collect);

// Passes the TrafficResponse as JSON to `done`, or "null" if the leader gives none. Both this call
// and `done` run on the worker's executor.
void GetTrafficJson(gateway::Worker& worker, absl::AnyInvocable<void(const std::string&)> done);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_TRAFFIC_H_
