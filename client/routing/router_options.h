// The options of a Router.
#ifndef RINGLEADER_CLIENT_ROUTING_ROUTER_OPTIONS_H_
#define RINGLEADER_CLIENT_ROUTING_ROUTER_OPTIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "client/routing/channel.h"
#include "client/routing/destinations.h"
#include "client/routing/retry.h"
#include "common/env/clock.h"

namespace ringleader::client {

enum class RouteMode {
  kAuto,          // to leaders; through a coordinator where a node can't be reached
  kDirect,        // to nodes only
  kCoordinators,  // to coordinators only: nodes are on a private network
};

struct RouterOptions {
  std::vector<std::string> coordinators;  // host:port; may be empty with kDirect
  RouteMode route = RouteMode::kAuto;
  Duration timeout = std::chrono::seconds(10);  // of a request that names none
  Duration timeout_max = std::chrono::seconds(60);
  // A request is sent again when its partition has been silent for this long.
  Duration attempt_timeout = std::chrono::seconds(3);
  // How long a table that the map does not have may be one that it does not have yet.
  Duration unknown_table_wait = std::chrono::milliseconds(300);
  // The metadata leader is asked whether it is, where it can be (AskForTablesBy).
  Duration table_question_timeout = std::chrono::seconds(2);
  size_t table_questions_max = 16;  // at a time
  // A node that could not be reached is probed after this, doubling.
  Duration unreachable_min = std::chrono::seconds(1);
  Duration unreachable_max = std::chrono::seconds(60);
  // Returns RESOURCE_EXHAUSTED at once, as gateways do. Scans, Redis and patient requests still
  // wait for an overloaded node.
  bool passes_throttling = false;
  // Only the routers of nodes may send DeliverIndex and Internal requests.
  bool sends_internal = false;
  // Only the router of the backup service may use tables that are being restored.
  bool loads_restored_tables = false;
  size_t requests_max = 65536;
  uint64_t bytes_max = 256 << 20;
  DetourOptions detours;  // with kDirect
  ChannelOptions channel;
  RetryOptions retry;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_ROUTER_OPTIONS_H_
