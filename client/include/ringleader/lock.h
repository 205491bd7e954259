// Locks with fencing tokens, and elections (docs/key-value.md).
//
//   absl::StatusOr<ringleader::LockHandle> lock = client->Lock("nightly-report");
//   while (lock.ok() && lock->IsHeld()) ...
//
// The client renews a lock in the background. IsHeld() is never true for two holders at once, if
// the rates of their clocks differ by at most `clock_drift`. A process can pause right after that
// call, so protect its writes with Check() or token(). Locks are neither fair nor reentrant.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCK_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCK_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "ringleader/table.h"

namespace ringleader {
namespace key_value {
class LockClaim;
}  // namespace key_value

struct LockOptions {
  // The holder loses the lock if it cannot renew for this long. From 3 seconds to an hour.
  std::chrono::milliseconds term{30000};
  // The call fails with kDeadline if another holder still has the lock after this time. If that
  // holder seems dead, the call waits for up to one term more, so that it can take over.
  std::chrono::milliseconds wait_max = std::chrono::milliseconds::max();
  std::stop_token stop = {};  // ends the wait with kDeadline
  std::string value = {};     // any bytes, for LockTable::Watch
  // Runs once if the lock is lost, under the rules for the callback of a watch. It does not start
  // after a release.
  std::function<void(const absl::Status& cause)> on_lost = {};
  double clock_drift = 0.01;  // as the nodes' --clock-drift
};

// An acquired lock. It is thread-safe, and may outlive its client, with which the lock is lost. A
// handle that has been moved from can only be destroyed or assigned to.
class [[nodiscard]] LockHandle {
 public:
  LockHandle(LockHandle&&) = default;
  LockHandle& operator=(LockHandle&& other) noexcept;
  // Releases the lock. It waits for up to two seconds, except on the client's own thread.
  ~LockHandle();

  // Returns a number that is greater than those of all earlier holders.
  uint64_t token() const;
  // Sends no request. Once it is false, it stays false.
  bool IsHeld() const { return remaining().count() > 0; }
  // Returns how long the lock lasts if no further renewal succeeds.
  std::chrono::nanoseconds remaining() const;
  // Returns an action that cancels its transaction if the lock has been released or taken over.
  TransactionAction Check() const;

  // IsHeld() becomes false at once. Errors: kConditionFailed, the lock was lost or released before.
  // After any other error, a waiter gets the lock when its term ends.
  absl::Status Release();
  Future<absl::Status> ReleaseAsync();

 private:
  friend class key_value::LockClaim;

  explicit LockHandle(std::shared_ptr<key_value::LockClaim> claim) : claim_(std::move(claim)) {}

  std::shared_ptr<key_value::LockClaim> claim_;
};

struct LockHolder {
  uint64_t token = 0;
  std::string value;
  friend bool operator==(const LockHolder&, const LockHolder&) = default;
};

// A table of locks, from Client::OpenLocks. It is a copyable value, and is thread-safe. The client
// must outlive it.
class LockTable {
 public:
  // These wait for the lock, also through an outage of the cluster.
  absl::StatusOr<LockHandle> Lock(absl::string_view name, LockOptions options = {}) const;
  Future<absl::StatusOr<LockHandle>> LockAsync(absl::string_view name,
                                               LockOptions options = {}) const;

  // Reports the holder, or nothing while the lock is free. A dead holder stays until a waiter has
  // taken over.
  WatchHandle Watch(absl::string_view name,
                    WatchCallback<std::optional<LockHolder>> callback) const;

 private:
  friend class Client;

  LockTable(TableHandle table, key_value::Runtime& runtime)
      : table_(std::move(table)), runtime_(&runtime) {}

  TableHandle table_;
  key_value::Runtime* runtime_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCK_H_
