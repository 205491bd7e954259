// The stamps of a global table (jobs/global-tables.md). They need cluster version 7.
//
// An item's stamp is a serialized data.v1.Stamp under the item's key, with the replication's id in
// place of the table's. It therefore moves and is purged as the item is. A stamp without an item is
// a tombstone. An item without a stamp is older than the replication, and has the lowest stamp.
#ifndef RINGLEADER_NODE_EXECUTION_STAMPS_H_
#define RINGLEADER_NODE_EXECUTION_STAMPS_H_

#include <string>

#include "node/execution/evaluate.h"
#include "node/storage/store.h"

namespace ringleader {

// Adds the stamp and the change log's record to the evaluation of a local put, update or delete, or
// refuses it if the replica is leaving. A write that succeeds gets them even if it changes nothing.
// `now_us` is later than every entry that has been proposed.
absl::Status StampRequest(const data::v1::Request& request, const TableInfo& table, int64_t now_us,
                          bool is_expiry, const ReadCurrent& current, Evaluation& evaluation);
// The same for the commit of a transaction's write, which cannot be refused.
absl::Status StampCommit(const TableInfo& table, int64_t now_us, const ReadCurrent& current,
                         Evaluation& evaluation);

// Evaluates a put or delete that has a stamp. It changes nothing unless its stamp is the higher.
absl::StatusOr<Evaluation> EvaluateReplicated(const data::v1::Request& request,
                                              const TableInfo& table,
                                              const model::TokenRange& range,
                                              const ReadCurrent& current);

// Returns one page of a scan with `stamped`. Errors of the request are in the response.
absl::StatusOr<data::v1::Response> ScanStamped(const data::v1::Scan& scan, const TableInfo& table,
                                               const model::TokenRange& range, Store& store);

// Returns true if another region wrote the item with this storage key after `time_us`.
absl::StatusOr<bool> IsForeignAfter(int64_t time_us, absl::string_view key, const TableInfo& table,
                                    Store& store);

// `value` is as the store has it.
absl::StatusOr<data::v1::Stamp> DecodeStoredStamp(absl::string_view value);

// Returns an item's key under another table id, such as that of its stamps.
std::string KeyUnder(uint64_t id, absl::string_view key);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_STAMPS_H_
