// The operator's view of a table of locks: listing, inspecting, breaking and pruning.
#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/key_value/key_value_runtime.h"
#include "client/key_value/locks/lock_holding.h"
#include "client/key_value/locks/lock_line.h"
#include "client/key_value/locks/lock_records.h"
#include "client/key_value/locks/lock_tokens.h"
#include "client/key_value/opened_table.h"
#include "common/probes/mutants.h"
#include "ringleader/lock.h"

namespace ringleader {
namespace key_value {
namespace {

// The number of items that Prune reads and deletes at a time.
constexpr uint32_t kPrunedPageItems = 256;

// The number of places that Inspect reads at a time.
constexpr uint64_t kInspectedPlaces = 256;

absl::StatusOr<LockState> StateOfLock(absl::string_view table, const Item& item) {
  ASSIGN_OR_RETURN(const std::string name, Get<std::string>(item, "name"));
  const absl::StatusOr<LockRecord> record = FromItem<LockRecord>(item);
  if (!record.ok()) return InLock(table, name, record.status());
  LockState lock{.name = name};
  lock.token = record->fence;
  lock.is_broken = record->holder == kBrokenHolder;
  lock.term = std::chrono::milliseconds(record->term_ms);
  lock.value = record->value.bytes;
  if (IsHeld(*record))
    lock.holder = {record->client.value_or(""), record->since_ms.value_or(0), record->renewed_ms};
  return lock;
}

Future<absl::StatusOr<std::vector<LockClient>>> ReadWaiters(LockLine line) {
  std::vector<LockClient> waiters;
  auto first_read = line.Read(0, 0);
  const absl::StatusOr<LockLine::View> view = co_await first_read;
  if (!view.ok()) co_return view.status();
  const LineRecord tickets = view->line.value_or(LineRecord());
  const uint64_t end = std::min(tickets.next_ticket, tickets.first_ticket + kLockPlaces);
  for (uint64_t first = tickets.first_ticket; first < end; first += kInspectedPlaces) {
    auto read = line.Read(first, std::min(end - first, kInspectedPlaces));
    const absl::StatusOr<LockLine::View> part = co_await read;
    if (!part.ok()) co_return part.status();
    for (const PlaceRecord& place : part->places) {
      if (IsLive(place, tickets) && !IsOverdue(place.waiter, line.now_ms()))
        waiters.push_back({place.waiter.client, place.waiter.since_ms, place.waiter.renewed_ms});
    }
  }
  co_return waiters;
}

Future<absl::StatusOr<LockState>> InspectLock(Runtime* runtime, OpenedTable table,
                                              std::string name) {
  if (const absl::Status valid = CheckLockName(name); !valid.ok())
    co_return InLock(table.name(), name, valid);
  auto lock_read = ReadTimedItem(*runtime, table, name);
  const absl::StatusOr<TimedItem> read = co_await lock_read;
  if (!read.ok()) co_return InLock(table.name(), name, read.status());
  absl::StatusOr<LockState> lock = LockState{.name = name};
  if (!read->snapshot.items.empty()) lock = StateOfLock(table.name(), read->snapshot.items.front());
  if (!lock.ok()) co_return lock;
  auto waiters_read = ReadWaiters(LockLine(*runtime, table, name));
  absl::StatusOr<std::vector<LockClient>> waiters = co_await waiters_read;
  // The longest names leave no room for a prefix, and so have no queue.
  if (KindOf(waiters.status()) == ErrorKind::kValidation) co_return lock;
  if (!waiters.ok()) co_return InLock(table.name(), name, waiters.status());
  lock->waiters = *std::move(waiters);
  co_return lock;
}

// The scan skips free locks and places, so a lock with a line is read separately.
Future<absl::StatusOr<std::vector<LockState>>> CollectLocks(LockTable locks, std::string table,
                                                            ItemRange<Item> items) {
  std::map<std::string, std::optional<LockState>> found;  // empty: it may have waiters
  while (items.has_more_pages()) {
    auto next = items.NextPageAsync();
    const absl::StatusOr<std::vector<Item>> page = co_await next;
    if (!page.ok()) co_return page.status();
    for (const Item& item : *page) {
      const std::string key = Get<std::string>(item, "name").value_or("");
      absl::string_view name = key;
      if (absl::ConsumePrefix(&name, kLockLinePrefix)) {
        found[std::string(name)].reset();
        continue;
      }
      const absl::StatusOr<LockState> lock = StateOfLock(table, item);
      if (!lock.ok()) co_return lock.status();
      found.try_emplace(key, *lock);
    }
  }
  std::vector<LockState> listed;
  for (auto& each : found) {
    std::optional<LockState>& lock = each.second;
    if (!lock.has_value()) {
      auto read = locks.InspectAsync(each.first);
      absl::StatusOr<LockState> state = co_await read;
      if (!state.ok()) co_return state.status();
      lock = *std::move(state);
    }
    if (lock->holder.has_value() || lock->is_broken || !lock->waiters.empty())
      listed.push_back(*std::move(lock));
  }
  co_return listed;
}

// Deleting a part of a queue or a bell can cost a waiter only its place or a period.
bool IsUnusedLockItem(const Item& item, int64_t before_ms, const Clock& clock) {
  constexpr int64_t kLineUnusedAfterMs = 10'000;
  const std::string name = Get<std::string>(item, "name").value_or("");
  if (absl::StartsWith(name, kLockBellPrefix) || absl::StartsWith(name, kLockQueuePrefix))
    return true;
  if (absl::StartsWith(name, kLockLinePrefix))
    return Get<int64_t>(item, "renewed_ms").value_or(0) + kLineUnusedAfterMs <= before_ms;
  if (absl::StartsWith(name, kLockPlacePrefix))
    return IsOverdue(FromItem<PlaceRecord>(item).value_or(PlaceRecord()).waiter, before_ms);
  const absl::StatusOr<LockRecord> lock = FromItem<LockRecord>(item);
  return lock.ok() && lock->renewed_ms <= before_ms &&
         (!IsHeld(*lock) || lock->renewed_ms + lock->term_ms < clock.WallMicros() / 1000 ||
          MUTANT("prune-removes-held"));
}

bool HasHolder(const Item& lock) { return lock.Find("holder") != nullptr; }

// Returns true if it has deleted a lock. A scan has no versions, so the item is read again.
Future<absl::StatusOr<bool>> PruneLockItem(Runtime* runtime, OpenedTable table, std::string name,
                                           int64_t before_ms) {
  const Attributes key = LockKey(name);
  auto sent = ReadTimedItem(*runtime, table, name);
  const absl::StatusOr<TimedItem> read = co_await sent;
  if (!read.ok()) co_return read.status();
  const std::vector<Item>& items = read->snapshot.items;
  if (items.empty() || !IsUnusedLockItem(items.front(), before_ms, runtime->clock()))
    co_return false;
  // A restored item may have a token that its new log has not reached.
  const absl::StatusOr<uint64_t> token = Get<uint64_t>(items.front(), "fence");
  if (token.value_or(0) > read->position) co_return false;
  // Like a waiter, it ends a holding only after a whole term without a change of the version.
  if (HasHolder(items.front()) && !MUTANT("prune-removes-held")) {
    const std::chrono::milliseconds term(Get<uint32_t>(items.front(), "term_ms").value_or(0));
    auto pause = runtime->Pause(TakeOverTime(term, LockOptions().clock_drift));
    const bool has_passed = co_await pause;
    if (!has_passed) co_return Runtime::ClosedError();
  }
  WriteOptions unchanged;
  unchanged.if_version = read->snapshot.version;
  const Attributes no_values;
  auto removal = table.RemoveAsync(key, "", no_values, unchanged);
  const OpenedTable::Written removed = co_await removal;
  const ErrorKind kind = KindOf(removed.status());
  if (kind == ErrorKind::kConditionFailed || kind == ErrorKind::kTransactionConflict)
    co_return false;
  if (!removed.ok()) co_return removed.status();
  co_return token.ok();
}

Future<absl::StatusOr<uint64_t>> PruneLockItems(Runtime* runtime, OpenedTable table,
                                                ItemRange<Item> items, int64_t before_ms) {
  uint64_t pruned = 0;
  absl::Status failure;
  std::vector<Future<absl::StatusOr<bool>>> waiting;  // for a term; all pages wait together
  while ((items.has_more_pages() && failure.ok()) || !waiting.empty()) {
    std::vector<Future<absl::StatusOr<bool>>> removals;
    if (items.has_more_pages() && failure.ok()) {
      auto next = items.NextPageAsync();
      const absl::StatusOr<std::vector<Item>> page = co_await next;
      failure = page.status();
      if (!page.ok()) continue;
      for (const Item& item : *page) {
        if (!IsUnusedLockItem(item, before_ms, runtime->clock())) continue;
        (HasHolder(item) ? waiting : removals)
            .push_back(PruneLockItem(runtime, table, item.Find("name")->string(), before_ms));
      }
    } else {
      removals.swap(waiting);
    }
    auto all = WhenAll(std::move(removals));
    const std::vector<absl::StatusOr<bool>> results = co_await all;
    for (const absl::StatusOr<bool>& result : results) {
      pruned += result.value_or(false) ? 1 : 0;
      failure.Update(result.status());
    }
  }
  if (failure.ok()) co_return pruned;
  if (pruned == 0) co_return failure;
  co_return MakeError(ErrorKind::kUnknownOutcome,
                      absl::StrCat(failure.message(), "; ", pruned,
                                   " locks were deleted before that, so prune again"));
}

}  // namespace
}  // namespace key_value

absl::StatusOr<LockState> LockTable::Inspect(absl::string_view name) const {
  return runtime_->Wait(InspectAsync(name));
}

Future<absl::StatusOr<LockState>> LockTable::InspectAsync(absl::string_view name) const {
  return key_value::InspectLock(runtime_, *opened_, std::string(name));
}

absl::StatusOr<std::vector<LockState>> LockTable::List() const {
  return runtime_->Wait(ListAsync());
}

Future<absl::StatusOr<std::vector<LockState>>> LockTable::ListAsync() const {
  return key_value::CollectLocks(
      *this, table_.name(),
      table_.Scan("attribute_exists(holder) OR attribute_exists(next_ticket)"));
}

absl::Status LockTable::Break(absl::string_view name, const LockBreakOptions& options) const {
  return runtime_->Wait(BreakAsync(name, options));
}

// To every waiter, a broken lock looks like that of a dead holder.
Future<absl::Status> LockTable::BreakAsync(absl::string_view name,
                                           const LockBreakOptions& options) const {
  const bool frees = options.now || MUTANT("break-frees-at-once");
  WriteOptions write{.condition = frees ? "attribute_exists(holder)" : "holder > :broken"};
  if (!frees) write.values = *Attributes{{":broken", key_value::kBrokenHolder}}.item();
  if (options.token.has_value()) {
    write.condition += " AND fence = :token";
    write.values.Set(":token", *Literal(*options.token).value());
  }
  return table_
      .UpdateAsync(key_value::LockKey(name),
                   frees ? "REMOVE holder ADD fence :one" : "SET holder = :broken ADD fence :one",
                   {{":one", 1}}, std::move(write))
      .Then([table = table_.name(), lock = std::string(name),
             token = options.token](const TableHandle::Written& written) {
        absl::Status status = key_value::CheckLockName(lock);
        if (KindOf(written.status()) == ErrorKind::kConditionFailed) {
          status.Update(MakeError(
              ErrorKind::kConditionFailed,
              token ? absl::StrCat("nobody holds it with token ", *token) : "nobody holds it"));
        }
        status.Update(written.status());
        return key_value::InLock(table, lock, status);
      });
}

absl::StatusOr<uint64_t> LockTable::Prune(std::chrono::milliseconds unused_for) const {
  return runtime_->Wait(PruneAsync(unused_for));
}

Future<absl::StatusOr<uint64_t>> LockTable::PruneAsync(std::chrono::milliseconds unused_for) const {
  if (unused_for.count() < 0) {
    return Future<absl::StatusOr<uint64_t>>::Ready(
        MakeError(ErrorKind::kValidation, "the time for which locks were unused is negative"));
  }
  return key_value::PruneLockItems(runtime_, *opened_,
                                   table_.Scan("", {}, {.limit = key_value::kPrunedPageItems}),
                                   runtime_->clock().WallMicros() / 1000 - unused_for.count());
}

}  // namespace ringleader
