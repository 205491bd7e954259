// Keeps the writes that a reset replica has taken while its clock was behind
// (jobs/global-tables.md). Pure functions.
#ifndef RINGLEADER_JOBS_REGIONS_BACKDATED_H_
#define RINGLEADER_JOBS_REGIONS_BACKDATED_H_

#include <map>
#include <string>

#include "common/env/clock.h"
#include "jobs/regions/members.h"

namespace ringleader::regions {

using Reports = std::map<uint64_t, v1::MemberReport>;  // by member id

// A node's clock may be this far behind its metadata leader's, and date a write too early.
inline constexpr int64_t kNodeClockMarginMicros = 2'000'000;

// Returns the time from which the writes of a reset replica count as new: the last confirmation by
// its peers, or the start of this process if a reset may have preceded that start.
int64_t EarliestReset(int64_t confirmed_us, int64_t started_us, Duration uptime);
inline bool IsEmpty(const v1::BackdatedSpan& span) { return span.through_us() <= span.after_us(); }
// Extends the span through the highest complete time among the reports.
void ExtendSpan(const Reports& reports, v1::BackdatedSpan& span);
// Returns true if the replica that reports `own` may start the scan of its repair to `receiver`.
// `span` must be stored.
bool MayStartRepairScan(const v1::MemberReport& own, const Reports& reports,
                        const v1::BackdatedSpan& span, uint64_t receiver);
// Dates a serialized change record just after the span, if `region` has written it within the span.
// The rank of its stamp does not change.
void Redate(const v1::BackdatedSpan& span, absl::string_view region, std::string& record);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_BACKDATED_H_
