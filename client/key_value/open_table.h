// Opens the tables of buckets and locks.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_

#include <string>

#include "client/key_value_runtime.h"

namespace ringleader::key_value {

struct TableShape {
  std::string purpose;  // such as "a bucket"
  std::string key;      // the only key attribute, which is a string
  TableOptions options;
};

// Waits until the table is active, and checks its key and its expiry attribute. For a table in the
// client's map it sends no request, and so needs neither a permission nor a metadata leader.
absl::StatusOr<Runtime*> OpenTable(Client& client, absl::string_view name, const TableShape& shape,
                                   bool may_create);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_OPEN_TABLE_H_
