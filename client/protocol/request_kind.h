// The kinds of request that take turns at a busy node (node/scheduling.md). A client holds back
// only the kind that a node has refused.
#ifndef RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_
#define RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_

#include <cstdint>

#include "common/base/crc32c.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

enum class RequestKind : uint8_t { kGet, kQuery, kScan, kJobScan, kWrite };

inline RequestKind KindOfRequest(const data::v1::Request& request) {
  if (request.has_get() || request.has_transact_get()) return RequestKind::kGet;
  if (request.has_query() || request.has_search()) return RequestKind::kQuery;
  if (!request.has_scan() && !request.has_read_changes()) return RequestKind::kWrite;
  return request.unmetered() ? RequestKind::kJobScan : RequestKind::kScan;
}

// Returns a small number that is the same for queries that differ only in their values, and 0 for
// other requests. Each form waits in a queue of its own, so costly queries do not hold up cheap
// ones.
inline uint8_t FormOfRequest(const data::v1::Request& request) {
  constexpr uint32_t kForms = 64;
  if (!request.has_query()) return 0;
  const data::v1::Query& query = request.query();
  uint32_t hash = crc32c::Extend(query.limit() == 0 ? 0 : 1, query.index_name());
  hash = crc32c::Extend(hash, query.expressions().key_condition());
  return static_cast<uint8_t>(crc32c::Extend(hash, query.expressions().filter()) % kForms);
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_
