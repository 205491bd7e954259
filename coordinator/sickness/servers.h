// The servers of a cluster and their links, as the metadata leader knows them from their reports.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_SERVERS_H_
#define RINGLEADER_COORDINATOR_SICKNESS_SERVERS_H_

#include <compare>
#include <map>
#include <string>
#include <vector>

#include "coordinator/health/coordinators_seen.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

struct ServerId {
  enum Kind : uint8_t { kGateway, kCoordinator, kNode };
  Kind kind = kNode;
  uint64_t number = 0;
  std::string gateway = {};  // its name

  friend auto operator<=>(const ServerId&, const ServerId&) = default;  // NOLINT(*-nullptr)
};

struct Server {
  std::string label;    // as alarms name it
  std::string address;  // empty for a gateway
  std::string zone = {};
  Instant heard = {};
  bool is_reporting = false;
  // It has reported without a gap for some time. A server that has stopped, paused or just
  // restarted raises its own alarm, and none for its links.
  bool is_steady = false;
  bool is_stopping = false;
  bool leads_metadata = false;
  std::map<ServerId, v1::Link> links = {};  // empty unless it is reporting
  std::string site = {};                    // see sites.h; empty: it shares none
  std::string node_address = {};            // of the node in the same process as this coordinator
  uint64_t sync_us = 0;                     // of a coordinator's log

  const std::string& Site() const { return site.empty() ? label : site; }
  // Returns the subject of an alarm, such as "Node 2 at db3:7100".
  std::string Subject() const;
};
using Servers = std::map<ServerId, Server>;

struct CoordinatorReport {
  std::string address;
  const CoordinatorSeen* seen = nullptr;  // null: it has not answered
};

// `coordinators` has all members, by id. `status` lists the gateways.
Servers ListServers(const Metadata& metadata, const Observations& seen,
                    const std::map<uint64_t, CoordinatorReport>& coordinators, uint64_t leader,
                    const v1::StatusResponse& status, const Instant& now);

// Adds the worst links first.
void AddRoundTrips(const Servers& servers, v1::StatusResponse& status);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_SERVERS_H_
