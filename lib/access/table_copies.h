// Authorizes everything that copies data, by the resources that it reads and writes. A copy runs
// with the coordinators' rights, so this check is all that keeps a caller from obtaining through a
// copy what the policies withhold. Every API describes its request as a Copy:
//
//   RETURN_IF_ERROR(AuthorizeCopy(authorizer, caller, ExportCopy(table, bucket, prefix)));
//   const Copy trigger{.action = "lambda:CreateEventSourceMapping",
//                      .reads = StreamSource(stream),
//                      .writes = {{function, {"lambda:InvokeFunction"}}}};
//
// A copy that keeps running repeats the check with a refreshed caller. Thread-safe.
#ifndef RINGLEADER_ACCESS_TABLE_COPIES_H_
#define RINGLEADER_ACCESS_TABLE_COPIES_H_

#include <string>
#include <vector>

#include "access/authorizer.h"

namespace ringleader::access {

// One resource of a copy. Each action is judged for all of the resource's keys and attributes.
struct CopyPart {
  policy::Resource resource;
  std::vector<std::string> allowed = {};     // these need an Allow
  std::vector<std::string> not_denied = {};  // these must not have an explicit Deny
  std::string region = {};                   // aws:RequestedRegion, if not this one
};

struct Copy {
  std::string action;           // names the copy in the audit trail
  std::vector<CopyPart> reads;  // not empty
  std::vector<CopyPart> writes;
  AuditFields parameters = {};
};

// Returns PERMISSION_DENIED, which names the first action and resource that the caller lacks.
absl::Status AuthorizeCopy(Authorizer& authorizer, const CallerPtr& caller, const Copy& copy);

// Decides as AuthorizeCopy does for these parts, but neither counts nor audits a refusal.
bool MayCopy(const Caller& caller, const std::vector<CopyPart>& parts, int64_t now_s);

// A table whose items the caller can read from the copy. No Deny may keep the caller from reading
// them in place. `action` needs an Allow, unless it is empty.
CopyPart TableSource(absl::string_view table, absl::string_view action);
// A table that the copy fills. No Deny may keep the caller from writing its items.
CopyPart TableTarget(absl::string_view table, absl::string_view action);
// A stream that the copy follows, and the table whose items it shows.
std::vector<CopyPart> StreamSource(const v1::Catalog::Stream& stream);

// `action` is dynamodb:CreateBackup or dynamodb:UpdateContinuousBackups.
Copy BackupCopy(absl::string_view action, absl::string_view table);
// A schedule takes backups, and deletes them after `keep_s`. An empty `table` is the whole cluster.
Copy ScheduleCopy(absl::string_view table, absl::string_view name, uint32_t every_s,
                  uint32_t keep_s);
// `backup` is an id, or empty for a point in time. The backup's kind decides the action, not the
// call: a continuous backup holds the table's current items.
Copy RestoreCopy(absl::string_view table, absl::string_view backup, bool is_continuous,
                 absl::string_view target);
Copy ExportCopy(absl::string_view table, absl::string_view bucket, absl::string_view prefix);
Copy ImportCopy(absl::string_view bucket, absl::string_view prefix, absl::string_view table);
// A replica both shows a table's items and writes them. `action` is dynamodb:CreateTableReplica for
// the user who adds one, and ringleader:WriteReplica for another region.
Copy ReplicaCopy(absl::string_view action, absl::string_view table, absl::string_view region);
// The removal of a replica deletes a table, which no Deny may forbid.
Copy ReplicaRemoval(absl::string_view table, absl::string_view region);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_TABLE_COPIES_H_
