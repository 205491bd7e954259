#include "client/key_value/lock_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client_request.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// Every waiter rewrites the whole item, so the cost grows with the square of their number. Further
// waiters stay outside, and join in any order as places become free.
constexpr uint64_t kQueuePlaces = 256;
// This keeps an update within the size of an expression.
constexpr size_t kRemovalsMax = 100;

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
      key_(LockQueueKey(name)),
      waiter_(std::move(waiter)),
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
  runtime_->connection().executor().Cancel(write_timer_);
  WatchBell(false);
  if (may_be_listed_) keeps_open_ = runtime_->KeepOpen();
  Advance();
}

void LockQueue::Advance() {
  if (is_busy_) return;
  if (on_change_ == nullptr) return Depart();
  const bool is_full =
      !ticket_.has_value() && others_.size() - DeadWaiters().size() >= kQueuePlaces;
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

// The read bypasses the cache, because a lease would delay the next write of the queue.
void LockQueue::Read() {
  runtime_->connection().ExecuteAll(
      {client::GetRequest(table_.name(), *key_.item(), {})},
      [self = shared_from_this(), sent = runtime_->clock().Now()](const auto& responses) {
        const absl::StatusOr<ReadResult> read = client::ReadResultOf(responses.front());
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
  const WaiterRecord record{waiter_.client, since_ms_, runtime_->clock().WallMicros() / 1000,
                            static_cast<uint32_t>(Period() / std::chrono::milliseconds(1))};
  WriteOptions options{.names = {{"#ticket", absl::StrCat(kTicketPrefix, waiter_.id)},
                                 {"#waiter", absl::StrCat(kWaiterPrefix, waiter_.id)}},
                       .return_values = ReturnValues::kAllNew};
  const std::vector<uint64_t> dead = DeadWaiters();
  std::string update = Removals(dead, options.names) + " SET #waiter = :record, #ticket = ";
  Attributes values;
  if (ticket_.has_value()) {
    // A queue that was deleted and created again has not issued this ticket.
    options.condition = "tickets > :ticket";
    update += ":ticket";
    values = {{":record", record}, {":ticket", *ticket_}};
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
        self->ticket_.reset();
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
  WatchBell(ticket_.has_value() && *ahead_ > 0);
  if (has_joined_ && write_timer_ == 0) {
    // Those that wait outside a full queue must not all try at the same moment.
    const Duration pause =
        ticket_.has_value() ? Period() : Period() * static_cast<int64_t>(1 + waiter_.id % 16) / 16;
    write_timer_ = runtime_->connection().executor().PostAfter(pause, [self = shared_from_this()] {
      self->write_timer_ = 0;
      self->wants_write_ = true;
      self->Advance();
    });
  }
  // A response to Look says nothing about the place that Join has asked for since.
  if (wants_write_ && !ticket_.has_value()) ahead_.reset();
  Advance();
  on_change_();
}

// Returns the number of live waiters that are ahead.
size_t LockQueue::NoteWaiters(const Item& queue, const Instant& sent) {
  tickets_ = Get<uint64_t>(queue, "tickets").value_or(0);
  const std::vector<QueuedWaiter> waiters = WaitersIn(queue);
  const auto own = std::ranges::find(waiters, waiter_.id, &QueuedWaiter::id);
  if (own != waiters.end()) ticket_ = own->ticket;
  const std::map<uint64_t, Sighting> before = std::exchange(others_, {});
  size_t ahead = 0;
  for (const QueuedWaiter& other : waiters) {
    if (other.id == waiter_.id) continue;
    const auto known = before.find(other.id);
    Sighting seen{other.record.renewed_ms, runtime_->clock().Now()};
    if (known != before.end() && known->second.renewed_ms == seen.renewed_ms) seen = known->second;
    const Duration silence_max = std::chrono::milliseconds(other.record.period_ms) * 5 / 2;
    seen.is_dead =
        WaiterElapsed(seen.first_seen, sent) > silence_max && !MUTANT("queue-keeps-dead");
    others_[other.id] = seen;
    if (!seen.is_dead && other.ticket < ticket_.value_or(UINT64_MAX)) ++ahead;
  }
  return MUTANT("queue-is-ignored") ? 0 : ahead;
}

// The first value of the bell counts as a ring, because one may have come before the watch.
void LockQueue::WatchBell(bool wanted) {
  if (std::exchange(watches_bell_, wanted) == wanted) return;
  if (!wanted) return runtime_->reads().Remove(bell_key_, waiter_.id);
  runtime_->reads().Follow(
      bell_key_, waiter_.id,
      [this, heard = std::shared_ptr<const Snapshot>()](
          const absl::StatusOr<WatchedResult>& bell) mutable {
        if (bell.ok() && std::exchange(heard, bell->snapshot) != bell->snapshot) Look();
      });
}

}  // namespace ringleader::key_value
