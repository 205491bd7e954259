// The page /targets, which lists the servers in the format of Prometheus' HTTP discovery
// (docs/operations/monitoring.md). Every coordinator builds it from its own copy of the metadata.
#ifndef RINGLEADER_COORDINATOR_HEALTH_SCRAPE_TARGETS_H_
#define RINGLEADER_COORDINATOR_HEALTH_SCRAPE_TARGETS_H_

#include <cstdint>
#include <map>
#include <string>

#include "coordinator/metadata/metadata.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::coordinator {

struct CoordinatorAddresses {
  std::map<uint64_t, std::string> members;  // the gRPC addresses, by id
  uint64_t own_id = 0;
  std::string own_admin_address;
};

// Lists every member, also a dead one, until it is removed or a node with a new disk has taken its
// address.
std::string ScrapeTargetsJson(const Metadata& metadata, const CoordinatorAddresses& coordinators,
                              const v1::GatewayList& gateways);

// Returns the value of the label `server` of a node's target.
std::string NameOrAddress(const v1::Node& node);

// Returns `admin_address`, with the host of `peer` if only its own machine could use it as it is.
std::string AdminAddressSeenFrom(const std::string& admin_address, const std::string& peer);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_SCRAPE_TARGETS_H_
