#include "client/key_value/locks/lock_records.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/table/error_hints.h"

namespace ringleader::key_value {

Attributes LockKey(absl::string_view name) { return {{"name", name}}; }

Attributes LockLineKey(absl::string_view name) {
  return LockKey(absl::StrCat(kLockLinePrefix, name));
}

Attributes LockPlaceKey(absl::string_view name, uint64_t ticket) {
  return LockKey(absl::StrCat(kLockPlacePrefix, ticket % kLockPlaces, ":", name));
}

Attributes LockQueueKey(absl::string_view name) {
  return LockKey(absl::StrCat(kLockQueuePrefix, name));
}

Attributes LockBellKey(uint64_t waiter) {
  return LockKey(absl::StrCat(kLockBellPrefix, waiter % kLockBells));
}

std::vector<QueuedWaiter> WaitersIn(const Item& queue) {
  std::vector<QueuedWaiter> waiters;
  for (const auto& [name, value] : queue) {
    absl::string_view digits = name;
    uint64_t id = 0;
    if (!absl::ConsumePrefix(&digits, kTicketPrefix) || !absl::SimpleAtoi(digits, &id)) continue;
    const absl::StatusOr<uint64_t> ticket = ValueCodec<uint64_t>::Decode(value);
    absl::StatusOr<WaiterRecord> record = Get<WaiterRecord>(queue, absl::StrCat(kWaiterPrefix, id));
    if (ticket.ok() && record.ok()) waiters.push_back({id, *ticket, *std::move(record)});
  }
  std::ranges::stable_sort(waiters, {}, &QueuedWaiter::ticket);
  return waiters;
}

absl::Status CheckLockName(absl::string_view name) {
  if (name.empty()) return MakeError(ErrorKind::kValidation, "the name is empty");
  for (const absl::string_view prefix :
       {kLockLinePrefix, kLockPlacePrefix, kLockQueuePrefix, kLockBellPrefix}) {
    if (absl::StartsWith(name, prefix)) {
      return MakeError(ErrorKind::kValidation, absl::StrCat("names that start with ", prefix,
                                                            " are reserved; choose another"));
    }
  }
  return absl::OkStatus();
}

absl::Status InLock(absl::string_view table, absl::string_view name, const absl::Status& error) {
  return client::WithErrorMessage(
      error, absl::StrCat("lock \"", name, "\" in ", table, ": ", error.message()));
}

}  // namespace ringleader::key_value
