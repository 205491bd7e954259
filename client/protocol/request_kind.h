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

// Returns a small number that is the same for queries that differ only in their values. Each form
// waits in a queue of its own, so costly queries do not hold up cheap ones. Two forms may collide,
// but not if only one of them has a limit or a filter.
inline uint8_t FormOfQuery(bool has_limit, absl::string_view index, absl::string_view key_condition,
                           absl::string_view filter) {
  uint32_t hash = 0;
  for (const absl::string_view text : {index, key_condition, filter})
    hash = crc32c::Extend(hash, text);
  return static_cast<uint8_t>(hash << 2 | (has_limit ? 2 : 0) | (filter.empty() ? 0 : 1));
}

// Returns 0 for requests other than queries.
inline uint8_t FormOfRequest(const data::v1::Request& request) {
  if (!request.has_query()) return 0;
  const data::v1::Query& query = request.query();
  return FormOfQuery(query.limit() != 0, query.index_name(), query.expressions().key_condition(),
                     query.expressions().filter());
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_REQUEST_KIND_H_
