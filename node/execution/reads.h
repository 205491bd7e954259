// Get, Query and Scan against one partition's store, as it is: whoever calls has made sure that it
// is recent enough.
//
// A page ends after 1 MiB of items (DynamoDB's count, before the filter) or the request's limit,
// whichever comes first, so that a read holds its applier and its iterator for a bounded time.
#ifndef RINGLEADER_NODE_EXECUTION_READS_H_
#define RINGLEADER_NODE_EXECUTION_READS_H_

#include "model/codec/key_codec.h"
#include "model/token.h"
#include "node/execution/key_order.h"
#include "node/execution/recent_keys.h"
#include "node/execution/table_info.h"
#include "node/storage/store.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

inline constexpr size_t kPageBytesMax = 1 << 20;
inline constexpr size_t kReadUnitBytes = 4096;
// Items times the bytes of filter and projection, some 0.2 s of work: small items with a filter of
// thousands of operands would hold up all other requests, and their own.
inline constexpr size_t kPageWorkMax = 20'000'000;

// Returns the bytes that count towards a page's limit: scanned entries and fetched items.
inline uint64_t PageBytes(const data::v1::Page& page) {
  return page.scanned_bytes() + page.fetched_units() * kReadUnitBytes;
}

// The parts of a replica that the reads of prefixes need.
struct PrefixSources {
  RecentKeys& recent;
  KeyOrder& order;
  bool may_sort = false;  // the cluster's version allows the records of KeyOrder
};

// `request` holds a get, a query or a scan. Errors of the request are in the answer; a status that
// is not OK is the store's, and the replica has to be rebuilt. A query with a prefix or a position
// needs `prefixes`.
absl::StatusOr<data::v1::Response> Read(const data::v1::Request& request, const TableInfo& table,
                                        const model::TokenRange& range, Store& store,
                                        const PrefixSources* prefixes = nullptr);

// Returns a range that holds the keys of all items that the read can return or fetch. It is empty
// for an invalid request and for a global index, whose entries follow the items asynchronously.
model::KeyRange ItemKeysOfRead(const data::v1::Request& request, const TableInfo& table,
                               const model::TokenRange& range);

// Returns the records that a query or a scan will read, or none if it is invalid.
Footprint FootprintOfPage(const data::v1::Request& request,
                          const std::shared_ptr<const TableInfo>& table,
                          const model::TokenRange& range, const KeyOrder& order);

// Returns the key of the collection whose lease covers a query. A local index uses its table's.
absl::StatusOr<std::string> CollectionOfQuery(const data::v1::Query& query, const TableInfo& table,
                                              const model::TokenRange& range);

// Reads one whole item; `key` as ItemKeyOf returns it.
absl::StatusOr<data::v1::Response> ReadWholeItem(const std::string& key, Store& store,
                                                 bool wants_time = false);

// What a get's key is in the store (model/codec/key_codec.h). Errors as StatusResponse takes them.
absl::StatusOr<std::string> ItemKeyOf(absl::string_view key, const TableInfo& table,
                                      const model::TokenRange& range);

// Returns the encoded key attributes that a storage key stands for.
absl::StatusOr<std::string> KeyAttributesIn(absl::string_view key, const TableInfo& table);

// The tokens of one of `segments` equal pieces of the ring, within `range`; false if they have none
// in common. segment < segments.
bool SegmentTokens(const model::TokenRange& range, uint32_t segment, uint32_t segments,
                   model::TokenRange* tokens);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_READS_H_
