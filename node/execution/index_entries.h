// Derives from the change of an item the changes of its index entries, and the write capacity that
// they consume.
#ifndef RINGLEADER_NODE_EXECUTION_INDEX_ENTRIES_H_
#define RINGLEADER_NODE_EXECUTION_INDEX_ENTRIES_H_

#include "model/codec/index_codec.h"
#include "node/execution/evaluate.h"

namespace ringleader {

// Appends to `evaluation` the mutations that take the table's indexes from item `before` to item
// `after`. Either may be null. Local entries are written directly, and global ones become changes
// to be delivered. Fills `capacity` unless it is null.
// Returns false, and stops, once the mutations exceed `bytes_max`.
bool AddIndexMutations(const model::TableSchema& table, const model::Item* before,
                       const model::Item* after, size_t bytes_max, Evaluation* evaluation,
                       data::v1::Capacity* capacity);

// Checks the index keys of an updated item. An invalid key that the update left unchanged is
// accepted, because the item may be older than the index.
absl::Status ValidateChangedIndexKeys(const model::TableSchema& table, const model::Item* before,
                                      const model::Item& after);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_INDEX_ENTRIES_H_
