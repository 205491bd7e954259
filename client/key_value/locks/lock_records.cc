#include "client/key_value/locks/lock_records.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/table/error_hints.h"

namespace ringleader::key_value {

Attributes LockKey(absl::string_view name) { return {{"name", name}}; }

Attributes LockLineKey(absl::string_view name) {
  return LockKey(absl::StrCat(kLockLinePrefix, name));
}

Attributes LockPlaceKey(absl::string_view name, uint64_t ticket) {
  return LockKey(absl::StrCat(kLockPlacePrefix, ticket % kLockPlaces, ":", name));
}

Attributes LockBellKey(uint64_t waiter) {
  return LockKey(absl::StrCat(kLockBellPrefix, waiter % kLockBells));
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
