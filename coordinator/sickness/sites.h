// A site is a zone or a machine. Its servers fall sick together, so the verdict must not take them
// for independent witnesses, or compare them with each other.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_SITES_H_
#define RINGLEADER_COORDINATOR_SICKNESS_SITES_H_

#include "coordinator/sickness/servers.h"

namespace ringleader::coordinator {

// Sets Server::site. A node's site is its zone, or else its host, provided that the nodes have at
// least three of those. Coordinators and gateways have no zone. Each belongs to the site of a node
// in its process or on its host, or else to the only site that it reaches quickly.
void AssignSites(Servers& servers);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_SITES_H_
