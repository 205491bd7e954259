// The operator's view of a table of locks: listing, inspecting, breaking and pruning.
#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/client_request.h"
#include "client/key_value/handles.h"
#include "client/key_value/lock_holding.h"
#include "client/key_value/lock_records.h"
#include "client/key_value/lock_tokens.h"
#include "client/key_value_runtime.h"
#include "common/probes/mutants.h"
#include "ringleader/lock.h"

namespace ringleader {
namespace key_value {
namespace {

// The number of items that Prune reads and deletes at a time.
constexpr uint32_t kPrunedPageItems = 256;

// Adds the item of a lock or of its queue to the lock's state.
absl::Status AddLockItem(absl::string_view table, const Item& item,
                         std::map<std::string, LockState>& locks) {
  ASSIGN_OR_RETURN(const std::string key, Get<std::string>(item, "name"));
  absl::string_view name = key;
  const bool is_queue = absl::ConsumePrefix(&name, kLockQueuePrefix);
  LockState& lock = locks[std::string(name)];
  lock.name = std::string(name);
  if (is_queue) {
    for (const QueuedWaiter& each : WaitersIn(item))
      lock.waiters.push_back({each.record.client, each.record.since_ms, each.record.renewed_ms});
    return absl::OkStatus();
  }
  const absl::StatusOr<LockRecord> record = FromItem<LockRecord>(item);
  if (!record.ok()) return InLock(table, name, record.status());
  lock.token = record->fence;
  lock.is_broken = record->holder == kBrokenHolder;
  lock.term = std::chrono::milliseconds(record->term_ms);
  lock.value = record->value.bytes;
  if (IsHeld(*record))
    lock.holder = {record->client.value_or(""), record->since_ms.value_or(0), record->renewed_ms};
  return absl::OkStatus();
}

absl::StatusOr<LockState> StateOfLock(absl::string_view table, const std::string& name,
                                      const std::vector<data::v1::Response>& responses) {
  std::map<std::string, LockState> locks = {{name, {.name = name}}};
  for (const data::v1::Response& response : responses) {
    const absl::StatusOr<ReadResult> read = client::ReadResultOf(response);
    // The longest names leave no room for the prefix, and so have no queue.
    if (&response != responses.data() && KindOf(read.status()) == ErrorKind::kValidation) continue;
    if (!read.ok()) return InLock(table, name, read.status());
    if (read->found) RETURN_IF_ERROR(AddLockItem(table, read->item, locks));
  }
  return locks.at(name);
}

// The scan skips free locks, so one that only has waiters is read separately.
Future<absl::StatusOr<std::vector<LockState>>> CollectLocks(LockTable locks, std::string table,
                                                            ItemRange<Item> items) {
  std::map<std::string, LockState> found;
  while (items.has_more_pages()) {
    auto next = items.NextPageAsync();
    const absl::StatusOr<std::vector<Item>> page = co_await next;
    if (!page.ok()) co_return page.status();
    for (const Item& item : *page) {
      const absl::Status added = AddLockItem(table, item, found);
      if (!added.ok()) co_return added;
    }
  }
  std::vector<LockState> listed;
  for (auto& each : found) {
    LockState& lock = each.second;
    if (lock.token == 0 && !lock.waiters.empty()) {
      auto read = locks.InspectAsync(lock.name);
      absl::StatusOr<LockState> state = co_await read;
      if (!state.ok()) co_return state.status();
      lock = *std::move(state);
    }
    if (lock.holder.has_value() || lock.is_broken || !lock.waiters.empty())
      listed.push_back(std::move(lock));
  }
  co_return listed;
}

// Deleting a queue or a bell can cost a waiter only its place or a period.
bool IsUnusedLockItem(const Item& item, int64_t before_ms, const Clock& clock) {
  const std::string name = Get<std::string>(item, "name").value_or("");
  if (absl::StartsWith(name, kLockBellPrefix)) return true;
  if (absl::StartsWith(name, kLockQueuePrefix)) {
    return std::ranges::all_of(WaitersIn(item), [before_ms](const QueuedWaiter& each) {
      return each.record.renewed_ms + 3 * int64_t{each.record.period_ms} <= before_ms;
    });
  }
  const absl::StatusOr<LockRecord> lock = FromItem<LockRecord>(item);
  return lock.ok() && lock->renewed_ms <= before_ms &&
         (!IsHeld(*lock) || lock->renewed_ms + lock->term_ms < clock.WallMicros() / 1000 ||
          MUTANT("prune-removes-held"));
}

bool HasHolder(const Item& lock) { return lock.Find("holder") != nullptr; }

// Returns true if it has deleted a lock. A scan has no versions, so the item is read again.
Future<absl::StatusOr<bool>> PruneLockItem(Runtime* runtime, TableHandle table, std::string name,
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
  const TableHandle::Written removed = co_await removal;
  const ErrorKind kind = KindOf(removed.status());
  if (kind == ErrorKind::kConditionFailed || kind == ErrorKind::kTransactionConflict)
    co_return false;
  if (!removed.ok()) co_return removed.status();
  co_return token.ok();
}

Future<absl::StatusOr<uint64_t>> PruneLockItems(Runtime* runtime, TableHandle table,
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
  return Future<absl::StatusOr<LockState>>::Start([&](auto done) {
    if (const absl::Status valid = key_value::CheckLockName(name); !valid.ok())
      return done(key_value::InLock(table_.name(), name, valid));
    key_value::Handles::ClientOf(table_).ExecuteAll(
        {client::GetRequest(table_.name(), *key_value::LockKey(name).item(), {}),
         client::GetRequest(table_.name(), *key_value::LockQueueKey(name).item(), {})},
        [done, table = table_.name(), lock = std::string(name)](const auto& responses) {
          done(key_value::StateOfLock(table, lock, responses));
        });
  });
}

absl::StatusOr<std::vector<LockState>> LockTable::List() const {
  return runtime_->Wait(ListAsync());
}

Future<absl::StatusOr<std::vector<LockState>>> LockTable::ListAsync() const {
  return key_value::CollectLocks(
      *this, table_.name(), table_.Scan("attribute_exists(holder) OR attribute_exists(tickets)"));
}

absl::Status LockTable::Break(absl::string_view name, const LockBreakOptions& options) const {
  return runtime_->Wait(BreakAsync(name, options));
}

// To every waiter, also of an older release, a broken lock looks like that of a dead holder.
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
  return key_value::PruneLockItems(runtime_, table_,
                                   table_.Scan("", {}, {.limit = key_value::kPrunedPageItems}),
                                   runtime_->clock().WallMicros() / 1000 - unused_for.count());
}

}  // namespace ringleader
