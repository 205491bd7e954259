// The runtime's part in the check of its replicas: it detects suspensions of the process, and
// passes confirmations on.
#include <utility>

#include "common/base/logging.h"
#include "common/probes/rare_branches.h"
#include "replication/runtime/runtime.h"

namespace ringleader::replication {
namespace {

// A machine that was saved, has run on, and was restored shows a longer gap than this. Which of its
// clocks shows it depends on the hypervisor, and may be only the time of day.
constexpr Duration kSuspensionMin = std::chrono::seconds(5);

}  // namespace

// Runs before the worker takes any tick or message.
void Runtime::DetectSuspension(Worker& worker) {
  if (!options_.needs_checks) return;
  const Instant now = seams_.clock.Now();
  const int64_t now_us = seams_.clock.WallMicros();
  const Instant before = std::exchange(worker.last_awake, now);
  const int64_t before_us = std::exchange(worker.last_awake_us, now_us);
  const bool has_gap = HolderElapsed(before, now) >= kSuspensionMin ||
                       now_us - before_us >= kSuspensionMin / std::chrono::microseconds(1);
  if (before_us == 0 || !has_gap) return;
  RARE_BRANCH("runtime: the process was suspended");
  LogWarning("this process was suspended, or its clock has jumped, so its replicas are checked");
  ++suspensions_;
  worker.is_checked = false;
  for (const auto& [group, replica] : worker.replicas) replica->SetChecked(false);
}

void Runtime::RevokeConfirmation() {
  ++suspensions_;
  for (Worker& worker : workers_) {
    worker.executor->Post([&worker] {
      worker.is_checked = false;
      for (const auto& [group, replica] : worker.replicas) replica->SetChecked(false);
    });
  }
}

void Runtime::Confirm(uint64_t suspensions) {
  confirmed_suspensions_ = suspensions;
  for (Worker& worker : workers_) {
    worker.executor->Post([this, &worker, suspensions] {
      DetectSuspension(worker);
      if (suspensions != suspensions_ || std::exchange(worker.is_checked, true)) return;
      for (const auto& [group, replica] : worker.replicas) replica->SetChecked(true);
      transport_->Flush();
    });
  }
}

}  // namespace ringleader::replication
