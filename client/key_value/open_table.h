// Opens the tables of buckets and locks.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_

#include <string>
#include <vector>

#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

struct TableShape {
  std::string purpose;          // such as "a bucket"
  std::vector<KeySchema> keys;  // any of them fits, and a new table gets the first
  TableOptions options;
};

inline constexpr const char* kStreamLacksValues =
    "the table has a stream without both new and old images, which `history` needs; turn that "
    "stream off first";

// These live as long as the process.
const TableShape& BucketShape(const BucketOptions& options = {});
const TableShape& LocksShape();

// Waits until the table is active, and checks its key and its expiry attribute. For a table in the
// client's map it sends no request, and so needs neither a permission nor a metadata leader.
//
// It changes a table that exists only to turn on the shape's stream. One without expiry opens as it
// is, because it may be no bucket, and turning expiry on would delete its items.
absl::StatusOr<OpenedTable> OpenTable(Client& client, absl::string_view name,
                                      const TableShape& shape, bool may_create);
// Does the same on the executor. `done` may run before this returns.
void OpenTableAsync(OpenedTable unopened, const TableShape& shape, bool may_create,
                    Callback<OpenedTable> done);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_
