// A repair cannot always tell an item that other regions have deleted from one that this region has
// written since its reset (jobs/global-tables.md). It therefore copies each item to a table of its
// own before it removes it. That table is an ordinary one, which stays until an operator deletes
// it.
//
// Threads: the runtime's executor.
#ifndef RINGLEADER_JOBS_REGIONS_REMOVED_ITEMS_H_
#define RINGLEADER_JOBS_REGIONS_REMOVED_ITEMS_H_

#include <string>

#include "jobs/regions/replicated_writes.h"

namespace ringleader::regions {

// Returns the table for the items that the current repair of `table` removes. It has the keys and
// the resource policy of `table`, and no expiry.
v1::CreateTableRequest TableOfRemovedItems(const v1::Table& table);
// Copies the items of these records. Returns NOT_FOUND while their table does not exist.
async::Task<absl::Status> KeepRemovedItems(jobs::Runtime& runtime, const v1::Table& table,
                                           const Records& records, const RecordIndexes& indexes);
// Returns the warning about a table of removed items, or an empty string for any other table.
std::string RemovedItemsWarning(const v1::Table& table);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REMOVED_ITEMS_H_
