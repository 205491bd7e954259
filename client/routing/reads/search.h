// Searches a vector index without a HASH attribute: asks all partitions at once, and merges their
// best matches. Each partition reports where its range ends, so the search also covers the children
// of a split that the map does not have yet. If any part fails, the search fails.
#ifndef RINGLEADER_CLIENT_ROUTING_READS_SEARCH_H_
#define RINGLEADER_CLIENT_ROUTING_READS_SEARCH_H_

#include "client/routing/router.h"
#include "model/table_schema.h"

namespace ringleader::client {

// `request` names its table by id. `deadline` is by Router::Now. `done` runs on the router's
// executor; WRONG_SCHEMA means that the index or the map was outdated.
void StartSearch(Router& router, const data::v1::Request& request, const model::IndexSchema& index,
                 Duration deadline, ResponseCallback done);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_READS_SEARCH_H_
