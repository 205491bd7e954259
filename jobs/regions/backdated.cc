#include "jobs/regions/backdated.h"

#include <algorithm>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::regions {

// A reset without the memory precedes the start of the process, and one with the memory keeps the
// stored time. A process that has not run long enough to reach that time started with a slow clock.
int64_t EarliestReset(int64_t confirmed_us, int64_t started_us, Duration uptime) {
  const int64_t uptime_us = uptime / std::chrono::microseconds(1);
  const int64_t reached_us = started_us + uptime_us + uptime_us / 100;  // with 1% for drift
  const bool is_slow = reached_us < confirmed_us - kNodeClockMarginMicros;
  return is_slow ? started_us : std::max(started_us, confirmed_us);
}

void ExtendSpan(const Reports& reports, v1::BackdatedSpan& span) {
  for (const auto& [id, report] : reports) {
    span.set_through_us(
        std::max(span.through_us(), ReplicationOf(report.table()).complete_through_us()));
  }
}

bool MayStartRepairScan(const v1::MemberReport& own, const Reports& reports,
                        const v1::BackdatedSpan& span, uint64_t receiver) {
  const v1::Replication& replication = ReplicationOf(own.table());
  return std::ranges::all_of(PeersOf(replication), [&](const Member& peer) {
    if (peer.id() != receiver && (IsEmpty(span) || !HasWrites(peer))) return true;
    const auto report = reports.find(peer.id());
    if (report == reports.end()) return false;
    // A peer's complete time can still rise until the peer knows of the repair.
    const v1::Replication& theirs = ReplicationOf(report->second.table());
    if (FindMember(theirs, replication.repair()).id() == 0 ||
        theirs.complete_through_us() > span.through_us()) {
      return false;
    }
    // A tombstone that only some members still have must meet a backdated put here first, or only
    // the others would accept that put. Two replicas under repair must not wait for each other.
    return IsEmpty(span) || theirs.is_repairing() ||
           std::ranges::count(report->second.loaded(), own.incarnation()) > 0;
  });
}

void Redate(const v1::BackdatedSpan& span, absl::string_view region, std::string& record) {
  data::v1::ChangeRecord parsed;
  if (IsEmpty(span) || !parsed.ParseFromString(record)) return;
  data::v1::Stamp& stamp = *parsed.mutable_stamp();
  const bool is_new = stamp.written_us() > span.after_us() || MUTANT("repair-keeps-old-writes");
  if (stamp.region() != region || !is_new || stamp.written_us() > span.through_us() ||
      MUTANT("backdated-stays-old")) {
    return;
  }
  RARE_BRANCH("regions: a backdated write is sent");
  stamp.set_written_us(span.through_us() + 1);
  record = parsed.SerializeAsString();
}

}  // namespace ringleader::regions
