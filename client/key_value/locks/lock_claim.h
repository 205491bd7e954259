// LockClaim waits for a lock, takes it, and renews it until it is released or lost.
//
// Invariants
//   1. The holder counts its term from before it sent its last successful write.
//   2. A waiter counts the stored term and the drift from the response in which it first saw a
//      version, and takes over by compare-and-set on that version. Every renewal changes the
//      version, so the holder's term has ended by then. The time of day plays no part in this.
//   3. Each acquisition raises the token. It also rises through a deletion, a restore and a
//      recovery (lock_tokens.h).
//   4. Once Remaining() has returned zero to the application, it always does.
//   5. The queue decides only when a waiter tries. Clients without one are therefore excluded too.
//
// A gateway makes a claim for a remote client with Offer. It takes the lock for the shortest term,
// and then ends. That client's first renewal starts its holding, so no server renews for a client.
//
// Threads: any thread may call the public methods. The rest runs on the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_CLAIM_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_CLAIM_H_

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/key_value/locks/lock_holding.h"
#include "client/key_value/locks/lock_queue.h"
#include "client/key_value/locks/lock_tokens.h"
#include "client/key_value/mailbox.h"
#include "client/key_value/opened_table.h"
#include "common/async/backoff.h"
#include "ringleader/lock.h"

namespace ringleader::key_value {

struct LockOffer {
  uint64_t holder = 0;
  uint64_t token = 0;
  bool is_takeover = false;  // the previous holder had not released the lock
};

// The client for which a gateway waits. Its callbacks run on the executor.
struct RemoteWaiter {
  LockQueue::Waiter waiter;  // with the id 0, it is new
  // Runs about once a second while the cluster answers. An OK reason is an unknown one.
  std::function<void(const absl::Status& reason, const LockQueue::Waiter& place)> on_waiting;
  // The wait ends with kConditionFailed if the lock is still taken after `wait_max`.
  Callback<LockOffer> done;
};

class LockClaim : public std::enable_shared_from_this<LockClaim> {
 public:
  LockClaim(Runtime& runtime, OpenedTable table, absl::string_view name, LockOptions options);

  Future<absl::StatusOr<LockHandle>> Acquire();
  // Replaces Acquire, on the executor. The term of the options must be kLockTermMin.
  void Offer(RemoteWaiter remote);
  // Returns whether it is this remote waiter's turn, and `holding` is all that it waits for.
  bool MaySucceed(const LockHolding& holding) const;
  // Requires MaySucceed. Releases `holding` and makes the offer in one write, which goes through
  // the holding's table. `released` gets its result.
  void Succeed(const LockHolding& holding, Callback<WriteResult> released);
  // Waits until `on_waiting` has returned, unless the caller is that callback or the executor.
  void AwaitWaitingCallback() { on_waiting_->Close(); }

  // These require that Acquire has succeeded. A `timeout` of zero is the client's.
  Future<absl::Status> Release(std::chrono::milliseconds timeout);
  Duration Remaining();
  uint64_t token() const { return token_; }
  TransactionAction Check() const { return holding().Check(); }
  Runtime& runtime() const { return *runtime_; }

 private:
  enum class State : uint8_t { kWaiting, kTaking, kHolding, kEnded };
  // The newest version of the item that the waiter has seen.
  struct Sighting {
    LockRecord record;
    ReadVersion version;
    Instant first_seen;
  };

  LockHolding holding() const { return {table_, name_, id_}; }
  absl::Status Named(const absl::Status& error) const {
    return InLock(table_.name(), name_, error);
  }
  void After(Duration delay, void (LockClaim::*step)());
  void StopWaiting();
  void End(const absl::Status& cause);

  void Start();
  void ReadItem();
  void Glance(Duration pause);
  void WatchItem(bool wanted);
  void NoteItem(const absl::StatusOr<Snapshot>& read);
  absl::Status NoteSighting(const Snapshot& item);
  void DecideSoon();
  void Decide();
  void Compete();
  void WaitFor(const absl::Status& reason, Duration pause);
  bool IsOverdue() const;
  void Take();
  Future<OpenedTable::Written> WriteHolder(const OpenedTable& table, WriteOptions options,
                                           const Instant& sent);
  void Taken(const absl::Status& status, const std::optional<Instant>& sent);

  void Maintain();
  void Renewed(const absl::Status& status, const Instant& sent);
  Duration RemainingLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Free(std::chrono::milliseconds timeout, Callback<WriteResult> done);

  const std::shared_ptr<Runtime> runtime_;
  const OpenedTable table_;
  const std::string name_;
  const std::string watch_key_;
  const std::shared_ptr<Mailbox> on_lost_;
  const bool reports_waiting_;
  const std::shared_ptr<Mailbox> on_waiting_;
  const LockOptions options_;
  const Instant began_;
  // These do not change after the acquisition.
  uint64_t id_ = 0;
  uint64_t token_ = 0;

  State state_ = State::kWaiting;
  uint64_t step_ = 0;  // the number of the only scheduled step that may run
  Callback<LockHandle> acquired_;
  std::optional<RemoteWaiter> remote_;
  std::string client_;  // the holder's name
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
  std::shared_ptr<LockQueue> queue_;
  bool watches_item_ = false;
  bool is_reading_ = false;  // ReadItem is under way or scheduled
  std::optional<Instant> glanced_;
  bool may_hold_ = false;  // the latest attempt may have been applied
  // The outcome of the latest read. It is empty while `seen_` may be outdated.
  std::optional<absl::Status> read_;
  ErrorKind reported_ = ErrorKind::kNone;  // the latest reason for waiting
  std::optional<Sighting> seen_;
  std::optional<TimedItem> timed_;              // of the latest ReadItem that has found the item
  std::optional<ReadVersion> overdue_version_;  // the version when `wait_max` had passed
  bool is_renewing_ = false;
  absl::Status renewal_;  // the result of the latest one
  async::Backoff backoff_{std::chrono::milliseconds(5), std::chrono::milliseconds(250)};

  Mutex mutex_;
  std::optional<Instant> term_began_ ABSL_GUARDED_BY(mutex_);  // empty unless the lock is held
  bool is_released_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_CLAIM_H_
