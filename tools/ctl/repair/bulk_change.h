// Runs an UPDATE or a DELETE on every item that its WHERE matches, for `ringctl sql --many` and the
// commands that empty a table. It lists the matching keys, asks, and then writes each of them on
// that same condition.
#ifndef RINGLEADER_CTL_REPAIR_BULK_CHANGE_H_
#define RINGLEADER_CTL_REPAIR_BULK_CHANGE_H_

#include <cstdint>
#include <string>

#include "ctl/frame/context.h"
#include "model/partiql/statement.h"

namespace ringleader::ctl {

struct BulkArguments {
  bool is_dry_run = false;
  bool is_confirmed = false;
  std::string save;
  std::string state;  // the folder of ringctl 0.13
  uint32_t rate = 0;
};

// Each option needs `needed`, unless that is null. `arguments` must outlive the parsing.
void AddBulkOptions(CLI::App& command, BulkArguments& arguments, CLI::Option* needed);

// Succeeds only if every matching item was changed or no longer matched.
absl::Status RunBulkChange(const Context& context, client::Connection& connection,
                           const BulkArguments& arguments,
                           const model::partiql::Statement& statement);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_CHANGE_H_
