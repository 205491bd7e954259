// LockQueue is one waiter's place in the queue of a lock (lock_records.h).
//
// A waiter draws a ticket from the lock's **line**, and writes its own **place**. The line says
// whose turn it is. Only that waiter watches the lock. When it leaves, it passes the turn to the
// next place and rings that waiter's bell. A hand-over thus has the same few small writes, and
// wakes one waiter, however many there are.
//
// The first waiter **beats** once a period, by a write of the line. The others only read the line.
// If the beats stop, each live waiter writes its place again. After two more periods, one of them
// declares all other places dead, so several dead waiters cost no more than one. A waiter that was
// passed by mistake returns with its ticket.
//
// The queue plays no part in exclusion. A waiter that cannot use it, for lack of a permission or in
// an outage, competes for the lock as if it were first.
//
// Threads: the connection's executor. One step is under way at a time.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_QUEUE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_QUEUE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/key_value/locks/lock_line.h"
#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

class LockQueue : public std::enable_shared_from_this<LockQueue> {
 public:
  struct Waiter {
    uint64_t id = 0;
    std::string client;
    std::chrono::milliseconds term{0};
    std::optional<uint64_t> ticket = std::nullopt;  // its place, once it has had one
  };

  // `on_change` runs after each read and each failure, until Leave.
  LockQueue(Runtime& runtime, OpenedTable table, absl::string_view name, Waiter waiter,
            std::function<void()> on_change);

  // Reads the queue. A waiter without a ticket does not join it.
  void Look();
  // Takes a place at the end, unless the waiter has one.
  void Join();
  // Gives up the place permanently, and wakes the next waiter.
  void Leave();

  // Returns the most waiters that can be ahead, or nothing until that is known. It is 0 exactly if
  // it is this waiter's turn.
  std::optional<size_t> ahead() const { return ahead_; }
  const Waiter& waiter() const { return waiter_; }

 private:
  // The latest write of the place.
  struct Renewal {
    Instant due_from;
    Duration period{0};
    uint64_t beats = 0;
  };

  void Advance();
  void Tick();
  void Read();
  void TakeView(const LockLine::View& view, const Instant& sent);
  bool StartWrite();
  void IssueTicket();
  void WritePlace();
  void Readmit();
  void CutOff();
  void Await(LockLine::Written write, bool reads_again);
  void EndStep(const absl::Status& status, bool reads_again);
  void Depart();
  void WatchBell(bool wanted);
  bool IsInLine() const;
  bool IsPlaceDue() const;
  bool IsFirst() const { return IsInLine() && seen_->first_ticket == waiter_.ticket; }

  const std::shared_ptr<Runtime> runtime_;
  const LockLine line_;
  Waiter waiter_;
  const uint64_t claim_;  // two claims of a reconnected waiter may overlap
  const int64_t since_ms_;
  const std::string bell_key_;
  std::function<void()> on_change_;  // null once it has left

  bool has_joined_ = false;
  bool is_busy_ = false;
  bool is_informed_ = false;  // `seen_` is recent enough to decide on a write
  bool wants_read_ = false;
  bool wants_beat_ = false;
  bool watches_bell_ = false;
  TimerId tick_timer_ = 0;
  std::shared_ptr<void> keeps_open_;  // from Leave until the departure is done

  std::optional<LineRecord> seen_;
  std::optional<Instant> answered_;  // the latest read; empty after a failure
  Instant changed_;                  // the first read that showed the line's latest beat
  Duration stalled_for_{0};
  std::optional<Renewal> place_;
  std::optional<size_t> ahead_;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_QUEUE_H_
