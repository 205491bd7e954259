#include "jobs/steps/job_lane.h"

#include <algorithm>

#include "common/base/logging.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr Duration kLaneIdleMax = std::chrono::seconds(10);
constexpr Duration kStoreErrorPeriod = std::chrono::seconds(10);

}  // namespace

Duration JobLane::Advance(absl::FunctionRef<bool()> goes_on) {
  Duration next = kLaneIdleMax;
  size_t heavy = std::ranges::count_if(slots_, [this](const auto& slot) {
    return options_.is_heavy(slot.second.job->info().kind());
  });
  for (const JobPtr& listed : job_store_.Jobs()) {
    const JobInfo& info = listed->job.info();
    if (HasEnded(info) || !options_.runs(info.kind())) continue;
    if (!goes_on()) break;
    const bool needs_room = !slots_.contains(info.id()) && options_.is_heavy(info.kind()) &&
                            info.state() == JobInfo::STATE_RUNNING;
    if (needs_room && heavy++ >= options_.heavy_max) {
      monitor_.Advanced(info.id(), kLaneIdleMax);  // the jobs before it have alarms of their own
    } else if (const JobPtr current = job_store_.Find(info.id())) {
      next = std::min(next, AdvanceOne(*current));
    }
  }
  return next;
}

Duration JobLane::AdvanceOne(const StoredJob& stored) {
  const std::string id = stored.job.info().id();
  Slot& slot = slots_[id];
  if (slot.job == nullptr || slot.job->revision() != stored.revision) {
    slot.job = options_.make(stored);
    slot.pause = Duration(0);
  }
  const Duration rested = WaiterElapsed(slot.stepped, clock_.Now());
  const bool is_wanted = !slot.backoff.is_failing() && slot.job->IsWanted();
  if (slot.pause > Duration(0) && rested < slot.pause && !is_wanted) return slot.pause - rested;
  const absl::StatusOr<Duration> pause = slot.job->Run();
  slot.stepped = clock_.Now();
  if (HasEnded(slot.job->info())) {
    options_.on_end(slot.job->info());
    slots_.erase(id);
    monitor_.Forget(id);
    return Duration(0);
  }
  if (pause.ok()) {
    slot.pause = *pause;
    slot.backoff.Reset();
    monitor_.Advanced(id, *pause);
    return slot.job->IsWanted() ? Duration(0) : slot.pause;
  }
  Failed(slot, pause.status());
  if (absl::IsAborted(pause.status()))
    slot.job = options_.make({slot.job->record(), slot.job->revision()});
  return slot.pause;
}

void JobLane::Failed(Slot& slot, const absl::Status& error) {
  slot.pause = slot.backoff.Next();
  if (absl::IsCancelled(error)) return;
  const JobInfo& info = slot.job->info();
  if (monitor_.Failed(info.id(), model::Readable(error.message()))) {
    LogWarning(JobName(info), " will try again: ", error.message());
    slot.error_stored = slot.stepped;
  }
  if (WaiterElapsed(slot.error_stored, slot.stepped) < kStoreErrorPeriod) return;
  slot.error_stored = slot.stepped;
  slot.job->StoreError(error.message()).IgnoreError();  // this leader shows it all the same
}

}  // namespace ringleader::backup
