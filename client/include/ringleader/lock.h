// Locks with fencing tokens, and elections (docs/key-value.md).
//
//   absl::StatusOr<ringleader::LockHandle> lock = client->Lock("nightly-report");
//   while (lock.ok() && lock->IsHeld()) ...
//
// The client renews a lock in the background. IsHeld() is never true for two holders at once, if
// the rates of their clocks differ by at most `clock_drift`. A process can pause right after that
// call, so protect its writes with Check() or token(). Waiters get a lock in the order of their
// arrival. Locks are not reentrant.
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
#include <vector>

#include "ringleader/table.h"

namespace ringleader {
namespace key_value {
class LockClaim;
}  // namespace key_value

struct LockOptions {
  // The holder loses the lock if it cannot renew for this long. From 3 seconds to an hour.
  std::chrono::milliseconds term{30000};
  // The call fails with kDeadline if another holder still has the lock after this time. If that
  // holder seems dead, the call waits for up to one term more, so that it can take over. A lock
  // that is free at this time is taken, even ahead of other waiters.
  std::chrono::milliseconds wait_max = std::chrono::milliseconds::max();
  std::stop_token stop = {};  // ends the wait with kDeadline
  std::string value = {};     // any bytes, for LockTable::Watch
  // Runs once if the lock is lost, under the rules for the callback of a watch. It does not start
  // after a release.
  std::function<void(const absl::Status& cause)> on_lost = {};
  double clock_drift = 0.01;  // as the nodes' --clock-drift
  // Runs when the call has to wait, and again when the kind of the reason changes. That is
  // kConditionFailed while others hold the lock or are first, and otherwise the cluster's error.
  // The rules are those of `on_lost`. It does not start after the wait, and Lock waits for it.
  std::function<void(const absl::Status& reason)> on_waiting = {};
  // Deletes the lock's item at the release, for names that are seldom used twice. See
  // LockTable::Prune for the effect on tokens.
  bool remove_on_release = false;
};

// An acquired lock. It is thread-safe, and may outlive its client, with which the lock is lost. A
// handle that has been moved from can only be destroyed or assigned to.
class [[nodiscard]] LockHandle {
 public:
  LockHandle(LockHandle&&) = default;
  LockHandle& operator=(LockHandle&& other) noexcept;
  // Releases the lock. It waits for up to two seconds, except on the client's own thread.
  ~LockHandle();

  // Returns a number that is greater than those of all earlier holders. The first need not be 1.
  uint64_t token() const;
  // Sends no request. Once it is false, it stays false.
  bool IsHeld() const { return remaining().count() > 0; }
  // Returns how long the lock lasts if no further renewal succeeds.
  std::chrono::nanoseconds remaining() const;
  // Returns an action that cancels its transaction if the lock was released, broken or taken over.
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

// A client that holds a lock or waits for it. The times are milliseconds since 1970.
// One that has died stays until a waiter replaces it, and shows by its `renewed_ms`.
struct LockClient {
  std::string name;      // as CacheOptions::name; empty before release 0.11
  int64_t since_ms = 0;  // 0 before release 0.11
  int64_t renewed_ms = 0;
};

struct LockState {
  std::string name;
  uint64_t token = 0;  // the latest one
  std::optional<LockClient> holder;
  bool is_broken = false;             // the next holder must still wait for the old term
  std::chrono::milliseconds term{0};  // of the latest holder
  std::string value;                  // likewise
  std::vector<LockClient> waiters;    // in their order
};

struct LockBreakOptions {
  // Breaks the lock only if its holder has this token.
  std::optional<uint64_t> token = std::nullopt;
  // Frees the lock at once. IsHeld() may then be true for two holders, so the old one must be gone.
  bool now = false;
};

// A table of locks, from Client::OpenLocks. It is a copyable value, and is thread-safe. The client
// must outlive it. Each Async form does the same as the method before it.
class LockTable {
 public:
  // Waits for the lock, also through an outage of the cluster. Errors: kConflict, another cluster
  // has replaced the one that the client connected to.
  absl::StatusOr<LockHandle> Lock(absl::string_view name, LockOptions options = {}) const;
  Future<absl::StatusOr<LockHandle>> LockAsync(absl::string_view name,
                                               LockOptions options = {}) const;

  // Reports the holder, or nothing while the lock is free. A dead holder stays until a waiter has
  // taken over.
  WatchHandle Watch(absl::string_view name,
                    WatchCallback<std::optional<LockHolder>> callback) const;

  // Returns the holder and the waiters of a lock. A lock that was never taken has the token 0.
  absl::StatusOr<LockState> Inspect(absl::string_view name) const;
  Future<absl::StatusOr<LockState>> InspectAsync(absl::string_view name) const;

  // Returns the locks that are held, broken or waited for, by name. It scans the table.
  absl::StatusOr<std::vector<LockState>> List() const;
  Future<absl::StatusOr<std::vector<LockState>>> ListAsync() const;

  // Takes a lock from its holder, and raises the token. The holder's Check() fails at once, and it
  // loses the lock at its next renewal. A waiter takes over after the holder's term. Errors:
  // kConditionFailed, the lock has no such holder.
  absl::Status Break(absl::string_view name, const LockBreakOptions& options = {}) const;
  Future<absl::Status> BreakAsync(absl::string_view name,
                                  const LockBreakOptions& options = {}) const;

  // Deletes the items of locks that were last renewed at least `unused_for` ago, and returns their
  // number. If a lock is broken or its holder seems dead, the call first waits for its term. Tokens
  // keep rising, except that a client before release 0.12 starts a deleted lock lower again.
  // Errors: kUnknownOutcome, some items may have been deleted.
  absl::StatusOr<uint64_t> Prune(std::chrono::milliseconds unused_for) const;
  Future<absl::StatusOr<uint64_t>> PruneAsync(std::chrono::milliseconds unused_for) const;

 private:
  friend class Client;

  LockTable(Client& client, const key_value::OpenedTable& opened);

  TableHandle table_;  // for scans and watches
  std::shared_ptr<const key_value::OpenedTable> opened_;
  key_value::Runtime* runtime_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCK_H_
