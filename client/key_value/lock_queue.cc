#include "client/key_value/lock_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client_request.h"
#include "client/key_value/handles.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// Every waiter rewrites the whole item, so the cost grows with the square of their number. Further
// waiters stay outside, and join in any order as places become free.
constexpr uint64_t kQueuePlaces = 256;
// This keeps an update within the size of an expression.
constexpr size_t kRemovalsMax = 100;
constexpr int kRestingPeriods = 20;

// Rings for the first live waiter, or deletes the queue if it has none. If either write fails, the
// waiter finds its turn within a period, or the item stays until it is pruned.
void WakeSuccessor(const TableHandle& table, const Attributes& key, const Item& queue,
                   const std::function<bool(uint64_t)>& is_dead,
                   const std::shared_ptr<void>& keeps_open) {
  const std::vector<QueuedWaiter> waiters = WaitersIn(queue);
  const auto next = std::ranges::find_if_not(waiters, is_dead, &QueuedWaiter::id);
  const auto ignore = [keeps_open](const TableHandle::Written&) {};
  if (next == waiters.end()) {
    const uint64_t tickets = Get<uint64_t>(queue, "tickets").value_or(0);
    table.RemoveAsync(key, "tickets = :seen", {{":seen", tickets}}).OnReady(ignore);
  } else if (!MUTANT("queue-wakes-nobody")) {
    table.UpdateAsync(LockBellKey(next->id), "ADD rings :one", {{":one", 1}}).OnReady(ignore);
  }
}

}  // namespace

LockQueue::LockQueue(Runtime& runtime, TableHandle table, absl::string_view name, Waiter waiter,
                     std::function<void()> on_change)
    : runtime_(runtime.shared_from_this()),
      table_(std::move(table)),
      client_owner_(Handles::ClientOf(table_).Retain()),
      key_(LockQueueKey(name)),
      waiter_(std::move(waiter)),
      listener_(runtime.NewId()),
      since_ms_(runtime.clock().WallMicros() / 1000),
      bell_key_(WatchKeyOf(client::GetRequest(table_.name(), *LockBellKey(waiter_.id).item(), {}))),
      on_change_(std::move(on_change)) {}

void LockQueue::Look() {
  wants_read_ = true;
  Advance();
}

void LockQueue::Join() {
  if (std::exchange(has_joined_, true)) return;
  ahead_.reset();
  wants_write_ = true;
  Advance();
}

void LockQueue::Leave() {
  if (std::exchange(on_change_, nullptr) == nullptr) return;
  runtime_->executor().Cancel(write_timer_);
  WatchBell(false);
  if (may_be_listed_) keeps_open_ = runtime_->KeepOpen();
  Advance();
}

void LockQueue::Advance() {
  if (is_busy_) return;
  if (on_change_ == nullptr) return Depart();
  const bool is_full =
      !waiter_.ticket.has_value() && others_.size() - DeadWaiters().size() >= kQueuePlaces;
  const bool writes = std::exchange(wants_write_, false);
  if (!std::exchange(wants_read_, false) && !writes) return;
  is_busy_ = true;
  writes && !is_full ? Write() : Read();
}

// A dead waiter is noticed within four periods, and so within a term.
Duration LockQueue::Period() const {
  using std::chrono::milliseconds;
  const auto waiters = static_cast<int64_t>(others_.size());
  return std::max(std::min(milliseconds(1000 + 20 * waiters), waiter_.term / 5),
                  milliseconds(5 * waiters));
}

bool LockQueue::MayRest() const {
  return waiter_.ticket.has_value() && ahead_.value_or(0) >= kAwakeWaiters &&
         DeadWaiters().empty() &&
         (!head_changed_.has_value() ||
          WaiterElapsed(*head_changed_, runtime_->clock().Now()) > 3 * Period());
}

void LockQueue::Tick() {
  write_timer_ = 0;
  (MayRest() && --resting_ticks_ > 0 ? wants_read_ : wants_write_) = true;
  Advance();
}

// The read bypasses the cache, because a lease would delay the next write of the queue.
void LockQueue::Read() {
  Handles::ClientOf(table_).Execute(
      client::GetRequest(table_.name(), *key_.item(), {}),
      [self = shared_from_this(),
       sent = runtime_->clock().Now()](const data::v1::Response& response) {
        const absl::StatusOr<ReadResult> read = client::ReadResultOf(response);
        read.ok() ? self->Take(read->item, sent) : self->Take(read.status(), sent);
      });
}

std::vector<uint64_t> LockQueue::DeadWaiters() const {
  std::vector<uint64_t> dead;
  for (const auto& [id, seen] : others_) {
    if (seen.is_dead) dead.push_back(id);
  }
  return dead;
}

// Returns the clause that removes these waiters, and adds its placeholders to `names`.
std::string LockQueue::Removals(const std::vector<uint64_t>& ids, Names& names) {
  std::string clause;
  for (size_t i = 0; i < std::min(ids.size(), kRemovalsMax); ++i) {
    absl::StrAppend(&clause, i == 0 ? "REMOVE " : ", ", "#t", i, ", #w", i);
    names.emplace_back(absl::StrCat("#t", i), absl::StrCat(kTicketPrefix, ids[i]));
    names.emplace_back(absl::StrCat("#w", i), absl::StrCat(kWaiterPrefix, ids[i]));
  }
  return clause;
}

void LockQueue::Write() {
  may_be_listed_ = true;
  WaiterRecord record{waiter_.client, since_ms_, runtime_->clock().WallMicros() / 1000,
                      static_cast<uint32_t>(Period() / std::chrono::milliseconds(1))};
  resting_ticks_ = MayRest() ? kRestingPeriods : 0;
  if (resting_ticks_ > 0)
    record.awake_period_ms = std::exchange(record.period_ms, record.period_ms * kRestingPeriods);
  WriteOptions options{.names = {{"#ticket", absl::StrCat(kTicketPrefix, waiter_.id)},
                                 {"#waiter", absl::StrCat(kWaiterPrefix, waiter_.id)}},
                       .return_values = ReturnValues::kAllNew};
  const std::vector<uint64_t> dead = DeadWaiters();
  std::string update = Removals(dead, options.names) + " SET #waiter = :record, #ticket = ";
  Attributes values;
  if (waiter_.ticket.has_value()) {
    // A queue that was deleted and created again has not issued this ticket.
    options.condition = "tickets > :ticket";
    update += ":ticket";
    values = {{":record", record}, {":ticket", *waiter_.ticket}};
  } else {
    options.condition = "attribute_not_exists(tickets) OR tickets < :end";
    update += "if_not_exists(tickets, :zero) ADD tickets :one";
    const uint64_t end = tickets_ + kQueuePlaces - (others_.size() - dead.size());
    values = {{":record", record}, {":end", end}, {":zero", 0}, {":one", 1}};
  }
  table_.UpdateAsync(key_, update, values, std::move(options))
      .OnReady([self = shared_from_this(),
                sent = runtime_->clock().Now()](const TableHandle::Written& written) {
        if (written.ok()) return self->Take(written->item, sent);
        if (KindOf(written.status()) != ErrorKind::kConditionFailed)
          return self->Take(written.status(), sent);
        self->waiter_.ticket.reset();
        self->Read();
      });
}

void LockQueue::Depart() {
  if (!std::exchange(may_be_listed_, false)) return;
  std::vector<uint64_t> leaving = DeadWaiters();
  leaving.insert(leaving.begin(), waiter_.id);
  WriteOptions options{.condition = "attribute_exists(tickets)",
                       .return_values = ReturnValues::kAllNew};
  const std::string update = Removals(leaving, options.names);
  table_.UpdateAsync(key_, update, {}, std::move(options))
      .OnReady([self = shared_from_this(), leaving,
                keeps_open = std::move(keeps_open_)](const TableHandle::Written& written) {
        if (!written.ok()) return;
        const auto is_dead = [&](uint64_t id) { return std::ranges::count(leaving, id) > 0; };
        WakeSuccessor(self->table_, self->key_, written->item, is_dead, keeps_open);
      });
}

void LockQueue::Take(const absl::StatusOr<Item>& queue, const Instant& sent) {
  is_busy_ = false;
  if (on_change_ == nullptr) return Depart();
  // The others could not write during an outage either.
  if (!queue.ok() || WaiterElapsed(sent, runtime_->clock().Now()) > 2 * Period()) others_.clear();
  ahead_ = queue.ok() ? NoteWaiters(*queue, sent) : 0;
  WatchBell(waiter_.ticket.has_value() && *ahead_ > 0);
  if (has_joined_ && write_timer_ == 0) {
    // Those that wait outside a full queue must not all try at the same moment.
    const Duration pause = waiter_.ticket.has_value()
                               ? Period()
                               : Period() * static_cast<int64_t>(1 + waiter_.id % 16) / 16;
    write_timer_ =
        runtime_->executor().PostAfter(pause, [self = shared_from_this()] { self->Tick(); });
  }
  // A response to Look says nothing about the place that Join has asked for since.
  if (wants_write_ && !waiter_.ticket.has_value()) ahead_.reset();
  Advance();
  on_change_();
}

// Returns the number of live waiters that are ahead.
size_t LockQueue::NoteWaiters(const Item& queue, const Instant& sent) {
  tickets_ = Get<uint64_t>(queue, "tickets").value_or(0);
  const std::vector<QueuedWaiter> waiters = WaitersIn(queue);
  const auto own = std::ranges::find(waiters, waiter_.id, &QueuedWaiter::id);
  if (own != waiters.end()) waiter_.ticket = own->ticket;
  const bool has_new_head = NoteHead(waiters);
  if (resting_ticks_ > 0 && (has_new_head || own == waiters.end())) wants_write_ = true;
  const std::map<uint64_t, Sighting> before = std::exchange(others_, {});
  const uint64_t own_ticket = waiter_.ticket.value_or(UINT64_MAX);
  size_t ahead = 0;
  for (const QueuedWaiter& other : waiters) {
    if (other.id == waiter_.id) continue;
    const auto known = before.find(other.id);
    Sighting seen{other.record.renewed_ms, runtime_->clock().Now()};
    if (known != before.end() && known->second.renewed_ms == seen.renewed_ms) {
      seen = known->second;
      if (has_new_head && !seen.stirred.has_value()) seen.stirred = runtime_->clock().Now();
    }
    // A live waiter does not rest near the front, so this one has missed a change.
    if (ahead < kAwakeWaiters / 2 && !seen.stirred.has_value() && other.ticket < own_ticket)
      seen.stirred = runtime_->clock().Now();
    const auto is_late = [&sent](const std::optional<Instant>& since,
                                 std::optional<uint32_t> period_ms) {
      return since.has_value() && period_ms.has_value() &&
             WaiterElapsed(*since, sent) > std::chrono::milliseconds(*period_ms) * 5 / 2;
    };
    seen.is_dead = (is_late(seen.first_seen, other.record.period_ms) ||
                    is_late(seen.stirred, other.record.awake_period_ms)) &&
                   !MUTANT("queue-keeps-dead");
    others_[other.id] = seen;
    if (!seen.is_dead && other.ticket < own_ticket) ++ahead;
  }
  return MUTANT("queue-is-ignored") ? 0 : ahead;
}

// Returns true if the head has changed.
bool LockQueue::NoteHead(const std::vector<QueuedWaiter>& waiters) {
  const uint64_t head = waiters.empty() ? 0 : waiters.front().id;
  if (std::exchange(head_, head).value_or(head) == head) return false;
  head_changed_ = runtime_->clock().Now();
  return true;
}

// The first value of the bell counts as a ring, because one may have come before the watch.
void LockQueue::WatchBell(bool wanted) {
  if (std::exchange(watches_bell_, wanted) == wanted) return;
  if (!wanted) return runtime_->reads().Remove(bell_key_, listener_);
  runtime_->reads().Follow(
      bell_key_, listener_,
      [this, heard = std::shared_ptr<const Snapshot>()](
          const absl::StatusOr<WatchedResult>& bell) mutable {
        if (bell.ok() && std::exchange(heard, bell->snapshot) != bell->snapshot) Look();
      });
}

}  // namespace ringleader::key_value
