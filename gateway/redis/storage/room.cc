#include "gateway/redis/storage/room.h"

#include <algorithm>

namespace ringleader::redis {
namespace {

constexpr uint64_t kRoomSlackParts = 12;
constexpr uint64_t kRoomSlackBytesMin = 4096;
constexpr uint64_t kRoomShares = 3;
// A command that has not run yet is expected to add this part of the limit.
constexpr uint64_t kUnknownGrowthParts = 128;
constexpr Duration kIdleCountPeriod = std::chrono::seconds(1);
constexpr Duration kBusyCountPeriod = std::chrono::milliseconds(100);
// A partition that is down stops the counts, and must not stop the writers of the others.
constexpr Duration kBindingCountAgeMax = std::chrono::seconds(5);

}  // namespace

Room::Ticket Room::BeginCount() {
  MutexLock lock(mutex_);
  return {++tickets_, settled_bytes_};
}

void Room::EndCount(const Ticket& ticket, const Usage& usage, uint64_t limit, const Instant& now) {
  MutexLock lock(mutex_);
  if (ticket.number < taken_.number) return;
  for (const auto& [partition, expired] : usage.expired) {
    // A new leader may have counted the same keys as the old one, so it only sets a new base.
    const Usage::Expired before =
        usage_.expired.try_emplace(partition, Usage::Expired{expired.since_us}).first->second;
    if (before.since_us == expired.since_us && before.keys < expired.keys)
      expired_keys_ += expired.keys - before.keys;
  }
  taken_ = ticket;
  counted_ = now;
  usage_ = usage;
  limit_ = limit;
  is_enforced_ = limit != 0;
  const uint64_t bytes_max = limit + std::max(limit / kRoomSlackParts, kRoomSlackBytesMin);
  if (limit == 0 || usage.bytes <= bytes_max) {
    admitted_bytes_max_ =
        ticket.settled_bytes + (bytes_max - std::min(bytes_max, usage.bytes)) / kRoomShares;
    lowest_bytes_ = 0;
  } else if (lowest_bytes_ == 0 || usage.bytes < lowest_bytes_) {
    admitted_bytes_max_ =
        admitted_bytes_ + (std::max(lowest_bytes_, usage.bytes) - usage.bytes) / 2;
    lowest_bytes_ = usage.bytes;
  }
}

void Room::Open() {
  MutexLock lock(mutex_);
  is_enforced_ = false;
  lowest_bytes_ = 0;
}

bool Room::IsFull(uint64_t limit, bool evicts_volatile) const {
  MutexLock lock(mutex_);
  return is_enforced_ && usage_.bytes > limit && (!evicts_volatile || usage_.volatile_keys == 0);
}

std::optional<uint64_t> Room::Admit(const Write& write, const Instant& now, bool may_wait) {
  MutexLock lock(mutex_);
  if (may_wait && is_enforced_ && admitted_bytes_ >= admitted_bytes_max_ &&
      WaiterElapsed(counted_, now) < kBindingCountAgeMax)
    return std::nullopt;
  const auto known = extra_bytes_.find(write.command);
  const uint64_t estimate =
      write.argument_bytes +
      (known == extra_bytes_.end() ? limit_ / kUnknownGrowthParts : write.commands * known->second);
  admitted_bytes_ += estimate;
  return estimate;
}

void Room::Settle(const Write& write, uint64_t estimate, uint64_t grown_bytes) {
  const uint64_t bytes = std::max(grown_bytes, write.argument_bytes);
  MutexLock lock(mutex_);
  admitted_bytes_ = admitted_bytes_ - estimate + bytes;
  settled_bytes_ += bytes;
  uint64_t& extra = extra_bytes_[write.command];
  extra = std::max((bytes - write.argument_bytes) / write.commands, extra * 3 / 4);
}

bool Room::WantsCount(const Instant& now) const {
  MutexLock lock(mutex_);
  const uint64_t written = admitted_bytes_ - taken_.settled_bytes;
  if (!is_enforced_ || (written > 0 && admitted_bytes_ + 2 * written > admitted_bytes_max_))
    return true;
  return WaiterElapsed(counted_, now) >=
         (written == 0 && lowest_bytes_ == 0 ? kIdleCountPeriod : kBusyCountPeriod);
}

std::optional<uint64_t> Room::Bytes(Duration age_max, const Instant& now) const {
  MutexLock lock(mutex_);
  if (taken_.number == 0 || WaiterElapsed(counted_, now) > age_max) return std::nullopt;
  return usage_.bytes;
}

uint64_t Room::expired_keys() const {
  MutexLock lock(mutex_);
  return expired_keys_;
}

}  // namespace ringleader::redis
