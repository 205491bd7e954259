// Nodes before cluster version 13 accept `unchanged` only in a transaction. Thread-safe.
#ifndef RINGLEADER_CLIENT_ROUTING_UNCHANGED_WRITES_H_
#define RINGLEADER_CLIENT_ROUTING_UNCHANGED_WRITES_H_

#include "client/routing/request_sender.h"

namespace ringleader::client {

// Makes a plain write with `unchanged` the only action of a transaction, unless the cluster has
// feature::kUnchangedWrites. `done` still gets the response of a plain write.
void AdaptUnchangedWrite(uint32_t cluster_version, data::v1::Request& write,
                         ResponseCallback& done);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_UNCHANGED_WRITES_H_
