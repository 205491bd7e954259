// Changes a table by optimistic concurrency: reads the table, plans the change, and applies it only
// if nobody has changed the table in between. Otherwise it starts again.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_CHANGE_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_CHANGE_H_

#include <functional>
#include <string>

#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

// Fills in the changes to a table, or refuses them. It may be called several times.
using ChangePlan = std::function<absl::Status(const meta::Table&, meta::UpdateTableRequest&)>;

// `done` gets the table as it was when the change was recorded. It runs when every partition has
// the new schema, so that the caller's next write is checked against it, or after a few seconds.
void ChangeTable(const CallPtr& call, const std::string& name, ChangePlan plan,
                 Callback<meta::TableResponse> done);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_CHANGE_H_
