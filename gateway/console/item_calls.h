// The calls of the item editor, which add an item's version to those of the DynamoDB API. They take
// that API's requests, need its permissions and return its errors. Thread-safe.
//
//   GetItem                 returns Item and its Version as a decimal text, unless it is missing
//   UpdateItem, DeleteItem  need that Version, and fail their condition if the item has another one
#ifndef RINGLEADER_GATEWAY_CONSOLE_ITEM_CALLS_H_
#define RINGLEADER_GATEWAY_CONSOLE_ITEM_CALLS_H_

#include "absl/strings/string_view.h"
#include "gateway/console/call.h"
#include "gateway/workers/worker.h"

namespace ringleader::console {

bool IsItemCall(absl::string_view method);

// Authorizes and executes a call that IsItemCall accepts.
void RunItemCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_ITEM_CALLS_H_
