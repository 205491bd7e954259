// Authorizes the operations that copy a whole table, such as a restore. Thread-safe.
#ifndef RINGLEADER_ACCESS_TABLE_COPIES_H_
#define RINGLEADER_ACCESS_TABLE_COPIES_H_

#include "access/authorizer.h"

namespace ringleader::access {

// Decides as for a request that touches every key and attribute of `resource`, so that a caller who
// is limited to some items cannot obtain the others through a copy.
inline absl::Status AuthorizeWholeTable(Authorizer& authorizer, const CallerPtr& caller,
                                        absl::string_view action,
                                        const policy::Resource& resource) {
  policy::Context context;
  context.SetAll(policy::Key::kLeadingKeys);
  context.SetAll(policy::Key::kAttributes);
  return authorizer.Authorize(caller, action, resource, std::move(context));
}

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_TABLE_COPIES_H_
