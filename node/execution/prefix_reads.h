// Reads the pages of a prefix, and the changes since an earlier read (node/prefixes.md). The errors
// are as in reads.h.
#ifndef RINGLEADER_NODE_EXECUTION_PREFIX_READS_H_
#define RINGLEADER_NODE_EXECUTION_PREFIX_READS_H_

#include "node/execution/page_reads.h"

namespace ringleader {

// Returns the records of KeyOrder that a page of a hashed prefix reads.
PageRequest RecordsOfPage(const PageRequest& page);
// Returns the part of the table that a page of a hashed prefix scans until its keys are sorted.
PageRequest UnsortedPage(const data::v1::Query& query, PageRequest page);
// Returns whether a query takes the changes since its position in place of a whole page.
bool AsksForChanges(const data::v1::Request& request, const PageRequest& page);

// Reads a page with its position. A query without a prefix follows its whole table.
absl::StatusOr<data::v1::Response> ReadFollowed(const data::v1::Request& request, PageRequest page,
                                                const TableInfo& table, Store& store,
                                                const PrefixSources& sources);
// Reads this partition's share of the query's prefix.
absl::StatusOr<data::v1::Response> ReadPrefix(const data::v1::Request& request, PageRequest page,
                                              const TableInfo& table, Store& store,
                                              const PrefixSources& sources);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_PREFIX_READS_H_
