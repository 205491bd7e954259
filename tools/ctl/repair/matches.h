// Finds the items that the WHERE of a count or a bulk change matches. The functions block, and
// return an error if the condition is doubtful or misspelled for any item (bulk_condition.h).
#ifndef RINGLEADER_CTL_REPAIR_MATCHES_H_
#define RINGLEADER_CTL_REPAIR_MATCHES_H_

#include <cstdint>
#include <vector>

#include "client/connection/connection.h"
#include "ctl/repair/bulk_condition.h"
#include "jobs/formats/scratch_file.h"

namespace ringleader::ctl {

struct Matches {
  uint64_t count = 0;
  std::vector<Item> examples;
  uint64_t items_read = 0;
  bool has_read_all = false;  // of the table's items
};

// Appends the encoded key of each match to `keys`, unless that is null. It waits out an outage.
absl::StatusOr<Matches> FindMatches(client::Connection& connection, BulkCondition condition,
                                    const model::TableSchema& schema, records::ScratchFile* keys);

// Returns the number of rows of a `SELECT *`.
absl::StatusOr<uint64_t> CountRows(client::Connection& connection,
                                   const model::partiql::Statement& select,
                                   const model::TableSchema& schema);

// Returns true if the table has no other items than the matches. It returns false if that needs a
// scan which the caller may not make.
absl::StatusOr<bool> AreAllItems(client::Connection& connection, const Matches& matches,
                                 const model::TableSchema& schema);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_MATCHES_H_
