#include "client/key_value/locks/shared_queue.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::key_value {
namespace {

// The time of day decides only the order. After it has stepped back, a dead waiter's record is in
// the future. A waiter that rests is far behind others, so it need not count.
bool IsAwakeInSharedQueue(const QueuedWaiter& waiter, int64_t now_ms) {
  const int64_t period_ms = waiter.record.awake_period_ms.value_or(waiter.record.period_ms);
  return std::abs(now_ms - waiter.record.renewed_ms) < kMissedRenewalsMax * period_ms;
}

Names NamesInSharedQueue(uint64_t id) {
  return {{"#ticket", absl::StrCat(kTicketPrefix, id)},
          {"#waiter", absl::StrCat(kWaiterPrefix, id)}};
}

}  // namespace

size_t OlderClientsAhead(const std::vector<QueuedWaiter>& waiters, int64_t now_ms) {
  size_t ahead = 0;
  for (const QueuedWaiter& waiter : waiters) {
    if (!IsAwakeInSharedQueue(waiter, now_ms)) continue;
    if (waiter.record.has_place.has_value()) break;
    ++ahead;
  }
  return ahead;
}

LockLine::Written JoinSharedQueue(const LockLine& line, uint64_t id, WaiterRecord record) {
  record.has_place = true;
  return line.table().UpdateAsync(
      LockQueueKey(line.name()),
      "SET #waiter = :record, #ticket = if_not_exists(#ticket, if_not_exists(tickets, :zero)) "
      "ADD tickets :one",
      {{":record", record}, {":zero", 0}, {":one", 1}}, {.names = NamesInSharedQueue(id)});
}

Future<absl::Status> LeaveSharedQueue(LockLine line, uint64_t id) {
  const Attributes key = LockQueueKey(line.name());
  const Attributes no_values;
  WriteOptions options;
  options.condition = "attribute_exists(tickets)";
  options.names = NamesInSharedQueue(id);
  auto removal = line.table().UpdateAsync(key, "REMOVE #ticket, #waiter", no_values, options);
  const OpenedTable::Written removed = co_await removal;
  if (!removed.ok()) co_return removed.status();
  auto reading = line.Read(0, 0, /*wants_shared_queue=*/true);
  const absl::StatusOr<LockLine::View> view = co_await reading;
  if (!view.ok()) co_return view.status();
  const std::vector<QueuedWaiter> waiters = WaitersIn(view->shared_queue);
  const auto next = std::ranges::find_if(waiters, [&line](const QueuedWaiter& each) {
    return !IsOverdue(each.record, line.now_ms());
  });
  const Attributes seen = {{":seen", Get<uint64_t>(view->shared_queue, "tickets").value_or(0)}};
  auto writing = next != waiters.end() ? line.Ring(next->id)
                                       : line.table().RemoveAsync(key, "tickets = :seen", seen);
  const OpenedTable::Written written = co_await writing;
  co_return written.status();
}

}  // namespace ringleader::key_value
