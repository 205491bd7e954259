// Derives the records of a table's streams from the change of an item.
#ifndef RINGLEADER_NODE_EXECUTION_CHANGE_RECORDS_H_
#define RINGLEADER_NODE_EXECUTION_CHANGE_RECORDS_H_

#include "node/execution/evaluate.h"

namespace ringleader {

// Returns true if the table's archive needs only the first change of each item since the table was
// last defined (jobs/backup.md, "Snapshots").
inline bool KeepsFirstImages(const model::TableSchema& table) {
  return table.archive.view == model::StreamView::kKeysOnly;
}

// Appends one record for each enabled stream, unless the items are equal. Either may be null. An
// archive of first images gets a record then too, because the item gets a new version.
void AddChangeRecords(const model::TableSchema& table, const model::Item* before,
                      const model::Item* after, Evaluation* evaluation);

// Sets the fields of `stamp` in all change records of `evaluation`.
void StampChangeRecords(const data::v1::ChangeRecord& stamp, Evaluation* evaluation);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_CHANGE_RECORDS_H_
