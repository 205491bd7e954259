// Reads the items of a TransactGet that spans partitions. The first round reads all items, and the
// second checks that none has changed or is locked for writing. All items then had the values that
// were read at the moment between the rounds.
//
// The answers of healthy partitions must not pile up while many reads wait for a dead one. Beyond a
// bound, a read therefore drops its large answers, and asks again when the other parts are back.
// The reads take turns at that, because all of them get their missing part at the same moment.
#ifndef RINGLEADER_CLIENT_ROUTING_READS_TRANSACT_GET_H_
#define RINGLEADER_CLIENT_ROUTING_READS_TRANSACT_GET_H_

#include <cstdint>
#include <vector>

#include "client/protocol/transactions.h"
#include "client/routing/router.h"

namespace ringleader::client {

// Each get names its table by id and belongs to the partition at its place in `partitions`.
// `deadline` is by Router::Now. `done` runs on the router's executor.
void StartTransactGet(Router& router, const data::v1::Request& request,
                      const std::vector<uint64_t>& partitions, const TransactionLimits& limits,
                      Duration deadline, TransactGetMemory& memory, ResponseCallback done);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_READS_TRANSACT_GET_H_
