// Searches the audit trail and reads its events, for `ringctl audit` and `ringctl history`.
#ifndef RINGLEADER_CTL_ACCESS_AUDIT_SEARCH_H_
#define RINGLEADER_CTL_ACCESS_AUDIT_SEARCH_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "ctl/frame/context.h"
#include "ringleader/audit/v1/audit.pb.h"

namespace ringleader::ctl {

// The parts of an event that people see. Control characters are escaped, and "-" is a missing part.
struct AuditEventView {
  std::string caller = "-";
  std::string source = "-";
  std::string name = "-";
  std::string resource = "-";
  std::string error = "-";
  Item key;
  bool is_item_write = false;  // it was allowed, and the trail does not have its outcome
};

AuditEventView ViewOfEvent(const audit::v1::Event& event);

absl::StatusOr<audit::v1::SearchResponse> SearchAuditTrail(const Context& context,
                                                           const audit::v1::SearchRequest& request);

// Returns only the events whose key `is_wanted` accepts. The processes cannot search by key, so it
// goes back through their events until it has enough. `unreachable` also names the seconds that had
// too many events for that.
absl::StatusOr<audit::v1::SearchResponse> SearchAuditTrailByKey(
    const Context& context, audit::v1::SearchRequest request,
    absl::FunctionRef<bool(const Item&)> is_wanted);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_ACCESS_AUDIT_SEARCH_H_
