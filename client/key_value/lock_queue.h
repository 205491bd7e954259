// LockQueue is one waiter's place in the queue of a lock (lock_records.h).
//
// Only the first waiter watches the lock. Each other one watches its bell, which a waiter rings for
// the new first one when it leaves. A release therefore wakes one waiter, however many there are.
//
// All waiters rewrite their records once a period, and get the whole queue in return. A record that
// has stayed the same for a few periods is that of a dead waiter, and is skipped and removed. These
// times run side by side, so several dead waiters cost no more than one. A waiter that was removed
// by mistake returns with its ticket.
//
// Each write logs the whole queue. While its head stays the same, the waiters far behind therefore
// **rest**: they mostly read instead of writing. After a change of the head they write at once, and
// the others judge them by the usual period again.
//
// The queue plays no part in exclusion. A waiter that cannot use it, for lack of a permission or in
// an outage, competes for the lock as if it were first.
//
// Threads: the connection's executor. One request for the queue is under way at a time.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCK_QUEUE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCK_QUEUE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/key_value/lock_records.h"
#include "client/key_value_runtime.h"
#include "ringleader/table.h"

namespace ringleader::key_value {

class LockQueue : public std::enable_shared_from_this<LockQueue> {
 public:
  // So many waiters at the front never rest.
  static constexpr size_t kAwakeWaiters = 16;

  struct Waiter {
    uint64_t id = 0;
    std::string client;
    std::chrono::milliseconds term{0};
    std::optional<uint64_t> ticket = std::nullopt;  // its place, once it has had one
  };

  // `on_change` runs after each response, until Leave.
  LockQueue(Runtime& runtime, TableHandle table, absl::string_view name, Waiter waiter,
            std::function<void()> on_change);

  // Reads the queue without joining it.
  void Look();
  // Takes a place at the end, unless the waiter has one.
  void Join();
  // Gives up the place permanently, and wakes the next waiter.
  void Leave();

  // Returns the number of live waiters that are ahead, or nothing until that is known.
  std::optional<size_t> ahead() const { return ahead_; }
  const Waiter& waiter() const { return waiter_; }

 private:
  // The latest change of another waiter's record.
  struct Sighting {
    int64_t renewed_ms = 0;
    Instant first_seen;
    std::optional<Instant> stirred = std::nullopt;  // the first change of the head since then
    bool is_dead = false;
  };

  void Advance();
  bool MayRest() const;
  void Tick();
  void Read();
  void Write();
  void Depart();
  std::vector<uint64_t> DeadWaiters() const;
  static std::string Removals(const std::vector<uint64_t>& ids, Names& names);
  void Take(const absl::StatusOr<Item>& queue, const Instant& sent);
  size_t NoteWaiters(const Item& queue, const Instant& sent);
  bool NoteHead(const std::vector<QueuedWaiter>& waiters);
  void WatchBell(bool wanted);
  Duration Period() const;

  const std::shared_ptr<Runtime> runtime_;
  const TableHandle table_;
  const std::shared_ptr<void> client_owner_;
  const Attributes key_;
  Waiter waiter_;
  const uint64_t listener_;  // two claims of a reconnected waiter may overlap
  const int64_t since_ms_;
  const std::string bell_key_;
  std::function<void()> on_change_;  // null once it has left

  bool has_joined_ = false;
  bool may_be_listed_ = false;
  bool is_busy_ = false;
  bool wants_read_ = false;
  bool wants_write_ = false;
  bool watches_bell_ = false;
  TimerId write_timer_ = 0;
  std::shared_ptr<void> keeps_open_;  // from Leave until the departure is sent

  std::optional<uint64_t> head_;
  std::optional<Instant> head_changed_;
  int resting_ticks_ = 0;  // until the next write
  uint64_t tickets_ = 0;   // that the queue had issued at the latest response
  std::optional<size_t> ahead_;
  std::map<uint64_t, Sighting> others_;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCK_QUEUE_H_
