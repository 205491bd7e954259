#include "node/lease/delay_record.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

// A client is costly if writers wait for it during about a thirtieth of the time.
constexpr Duration kFadeTime = std::chrono::seconds(30);
constexpr Duration kCostlyLateTime = std::chrono::seconds(1);
constexpr double kCostlyIncidents = 2.25;  // three, unless they are far apart

double NanosOf(Duration span) { return static_cast<double>(span.count()); }

}  // namespace

// std::exp would round differently on different processors, and the simulator must not.
void DelayRecord::Fade(Duration now) {
  if (waits_ > 0 && now <= faded_) return;
  const double age = NanosOf(now - std::exchange(faded_, now)) / NanosOf(kFadeTime);
  for (double* sum : {&waits_, &waited_ns_, &incidents_, &late_ns_})
    *sum /= 1 + age + age * age / 2;
}

bool DelayRecord::Add(Duration began, Duration waited) {
  const Duration end = began + waited;
  Fade(end);
  waits_ += 1;
  waited_ns_ += NanosOf(waited);
  latest_ = waited;
  latest_end_ = std::max(latest_end_, end);
  if (waited < kLateMin || end <= incident_end_) return false;
  late_ns_ += NanosOf(end - std::max(began, incident_end_));
  // The waits for a far client of a busy table all overlap, so only the first one of an incident
  // decides how long that lasts.
  if (began >= first_wait_end_) {
    incidents_ += 1;
    previous_incident_ = std::exchange(incident_, began);
    first_wait_end_ = end;
  }
  incident_end_ = end;
  return began >= probation_end_ && incidents_ >= kCostlyIncidents &&
         late_ns_ >= NanosOf(kCostlyLateTime) && Mean() >= kLateMin;
}

// Nothing fades meanwhile, so a client that is still slow is back on probation after one wait.
Duration DelayRecord::BeginProbation(Duration now) {
  const bool is_relapse = now < probation_end_ + kProbationMax;
  probation_ = is_relapse ? std::min(2 * probation_, kProbationMax) : kProbationMin;
  faded_ = probation_end_ = now + probation_;
  return probation_;
}

Duration DelayRecord::ProbationLeft(Duration now) const {
  return std::max(probation_end_, now) - now;
}

Duration DelayRecord::Mean() const {
  return Duration(waits_ == 0 ? 0 : static_cast<int64_t>(waited_ns_ / waits_));
}

}  // namespace ringleader
