#include "jobs/backup/restorable_times.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "model/error_cause.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::TimeSpan;

// The times that can be restored and lie nearest to a wanted one.
struct NearestTimes {
  int64_t wanted_us = 0;
  std::optional<int64_t> before_us = {};
  std::optional<int64_t> after_us = {};

  void Add(int64_t time_us) {
    if (time_us < wanted_us) before_us = std::max(before_us.value_or(time_us), time_us);
    if (time_us > wanted_us) after_us = std::min(after_us.value_or(time_us), time_us);
  }
};

const TimeSpan* InexactSpanAt(const Backup& backup, int64_t time_us) {
  for (const TimeSpan& span : backup.inexact()) {
    if (span.after_us() < time_us && time_us < span.before_us()) return &span;
  }
  return nullptr;
}

// Spans may overlap.
int64_t ExactAtOrBefore(const Backup& backup, int64_t time_us) {
  while (const TimeSpan* const span = InexactSpanAt(backup, time_us)) time_us = span->after_us();
  return time_us;
}

int64_t ExactAtOrAfter(const Backup& backup, int64_t time_us) {
  while (const TimeSpan* const span = InexactSpanAt(backup, time_us)) time_us = span->before_us();
  return time_us;
}

}  // namespace

std::string TimeText(int64_t time_us) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromUnixMicros(time_us),
                          absl::UTCTimeZone());
}

// A leader's clock that jumps ahead between its two readings would let any partition's time pass.
bool ClocksDisagree(const PassClocks& clocks) {
  const int64_t latest_us =
      std::min(clocks.leader_after_us, clocks.leader_before_us + clocks.elapsed_us);
  return std::max(clocks.moment_us, clocks.leader_after_us) > latest_us + kExactWithinMicros ||
         clocks.slowest_node_us < clocks.leader_before_us - kExactWithinMicros;
}

int64_t ExactUntil(const Backup& backup) { return ExactAtOrBefore(backup, backup.latest_us()); }

Backup Published(Backup backup) {
  backup.set_latest_us(ExactUntil(backup));
  return backup;
}

absl::StatusOr<Backup> ChooseForTime(const std::vector<Backup>& backups, int64_t time_us,
                                     const std::string& subject) {
  if (time_us == 0) {
    // A table that was created again has a higher id. A recovery may have set the times back.
    const Backup& last = *std::ranges::max_element(backups, {}, [](const Backup& backup) {
      const bool is_live = backup.failure().empty() && backup.recording();
      return std::tuple(backup.table().id(), is_live,
                        is_live ? backup.latest_us() : backup.time_us());
    });
    if (last.failure().empty() && !last.superseded()) return last;
    return absl::FailedPreconditionError(absl::StrCat(
        "The latest state of ", subject, " cannot be restored: ",
        last.failure().empty() ? "the backup that holds it is missing or damaged" : last.failure(),
        ". The latest time that can be restored is ", TimeText(ExactUntil(last))));
  }
  NearestTimes nearest{.wanted_us = time_us};
  bool is_inexact = false;
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    const TimeSpan* const span = InexactSpanAt(*backup, time_us);
    if (span == nullptr && backup->time_us() <= time_us && time_us <= backup->latest_us())
      return *backup;
    if (InexactSpanAt(*backup, backup->time_us()) == nullptr) nearest.Add(backup->time_us());
    if (span == nullptr) {
      nearest.Add(ExactUntil(*backup));
      continue;
    }
    is_inexact = true;
    // The span may reach back into earlier backups, which ended before the clocks came back.
    const auto end = time_us < backup->time_us() ? backups.rend() : std::next(backup);
    int64_t before_us = time_us;
    for (auto each = backup; each != end; ++each) before_us = ExactAtOrBefore(*each, before_us);
    for (const int64_t exact_us : {before_us, ExactAtOrAfter(*backup, time_us)}) {
      if (exact_us <= backup->latest_us()) nearest.Add(exact_us);
    }
    if (time_us < backup->time_us()) break;
  }
  std::string message = absl::StrCat("Restore time is outside the restorable times of ", subject,
                                     is_inexact ? ", because the clocks disagreed then" : "");
  if (nearest.before_us)
    absl::StrAppend(&message, ". The nearest before it is ", TimeText(*nearest.before_us));
  if (nearest.after_us)
    absl::StrAppend(&message, ". The nearest after it is ", TimeText(*nearest.after_us));
  return model::WithCause(model::ErrorCause::kRestoreTime, absl::InvalidArgumentError(message));
}

void EndHistoriesAtSuccessors(std::vector<Backup>& backups) {
  std::map<std::pair<uint64_t, std::string>, std::vector<Backup*>> by_name;
  for (Backup& backup : backups) {
    if (backup.continuous() && backup.state() == Backup::STATE_AVAILABLE)
      by_name[{backup.formation(), backup.table().name()}].push_back(&backup);
  }
  for (const auto& [name, histories] : by_name) {
    for (Backup* const earlier : histories) {
      const int64_t stored_us = earlier->latest_us();
      for (const Backup* const later : histories) {
        if (later->table().id() <= earlier->table().id() || later->time_us() > stored_us) continue;
        const int64_t end_us = std::min(later->table().created_ms() * 1000, later->time_us()) - 1;
        earlier->set_latest_us(
            std::max(earlier->time_us(), std::min(earlier->latest_us(), end_us)));
      }
    }
  }
}

Backup JoinWindow(Backup newest, std::vector<Backup> older) {
  std::ranges::sort(older, std::ranges::greater(), &Backup::time_us);
  for (const Backup& backup : older) {
    if (backup.time_us() >= newest.time_us() || backup.latest_us() < newest.time_us()) continue;
    newest.set_time_us(backup.time_us());
    for (const TimeSpan& span : backup.inexact()) {
      TimeSpan& joined = *newest.add_inexact();
      joined.set_after_us(span.after_us());
      joined.set_before_us(std::min(span.before_us(), backup.latest_us()));
    }
    newest.mutable_keys()->MergeFrom(backup.keys());
  }
  auto& keys = *newest.mutable_keys();
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return newest;
}

}  // namespace ringleader::backup
