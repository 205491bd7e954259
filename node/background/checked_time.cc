#include "node/background/checked_time.h"

#include <algorithm>

#include "common/probes/mutants.h"

namespace ringleader {
namespace {

// The metadata leader sends its time every second.
constexpr Duration kEarliestAgeMax = std::chrono::seconds(10);
// The upper bound outlasts an election or a restart of the coordinators.
constexpr Duration kLatestAgeMax = std::chrono::minutes(5);
// The leader's clock may gain one part in this many on the node's.
constexpr int64_t kClockDriftParts = 100;
constexpr size_t kRememberedReportsMax = 256;

}  // namespace

void CheckedTime::NoteReport(uint64_t sequence) {
  MutexLock lock(mutex_);
  reports_[sequence] = clock_.Now();
  if (reports_.size() > kRememberedReportsMax) reports_.erase(reports_.begin());
}

void CheckedTime::Take(int64_t wall_us, uint64_t after_report) {
  MutexLock lock(mutex_);
  contact_ = taken_ = clock_.Now();
  const auto report = reports_.find(after_report);
  read_after_ = report == reports_.end() ? std::nullopt : std::optional(report->second);
  if (MUTANT("late-time-is-fresh")) read_after_ = taken_;
  wall_us_ = wall_us;
}

void CheckedTime::NoteContact() {
  MutexLock lock(mutex_);
  contact_ = clock_.Now();
}

bool CheckedTime::HadContactWithin(Duration age_max) const {
  MutexLock lock(mutex_);
  return contact_.has_value() && HolderElapsed(*contact_, clock_.Now()) <= age_max;
}

std::optional<int64_t> CheckedTime::EarliestSeconds() const {
  const std::optional<int64_t> micros = EarliestMicros();
  return micros.has_value() ? std::optional(*micros / 1'000'000) : std::nullopt;
}

std::optional<int64_t> CheckedTime::EarliestMicros() const {
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  if (!taken_.has_value() || HolderElapsed(*taken_, now) > kEarliestAgeMax) return std::nullopt;
  const int64_t leaders_us = wall_us_ + WaiterElapsed(*taken_, now) / std::chrono::microseconds(1);
  return std::min(clock_.WallMicros(), leaders_us);
}

void CheckedTime::TakeExpiryLimits(std::map<uint64_t, int64_t> limits_us) {
  MutexLock lock(mutex_);
  expiry_limits_us_ = std::move(limits_us);
}

int64_t CheckedTime::ExpiryLimitMicros(uint64_t table) const {
  MutexLock lock(mutex_);
  if (!expiry_limits_us_.has_value() || MUTANT("expires-alone")) return INT64_MAX;
  const auto found = expiry_limits_us_->find(table);
  return found == expiry_limits_us_->end() ? 0 : found->second;
}

int64_t CheckedTime::LatestMicros() const {
  MutexLock lock(mutex_);
  const int64_t own_us = clock_.WallMicros();
  if (!read_after_.has_value()) return own_us;
  const Duration age = HolderElapsed(*read_after_, clock_.Now());
  if (age > kLatestAgeMax) return own_us;
  const int64_t age_us = age / std::chrono::microseconds(1);
  return std::min(own_us, wall_us_ + age_us + age_us / kClockDriftParts);
}

}  // namespace ringleader
