// The kinds of request that take turns at a busy node (node/scheduling.md). A client holds back
// only the kind that a node has refused.
#ifndef RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_
#define RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_

#include <cstdint>

#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

enum class RequestKind : uint8_t { kGet, kQuery, kScan, kJobScan, kWrite };

inline RequestKind KindOfRequest(const data::v1::Request& request) {
  if (request.has_get() || request.has_transact_get()) return RequestKind::kGet;
  if (request.has_query() || request.has_search()) return RequestKind::kQuery;
  if (!request.has_scan() && !request.has_read_changes()) return RequestKind::kWrite;
  return request.unmetered() ? RequestKind::kJobScan : RequestKind::kScan;
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_
