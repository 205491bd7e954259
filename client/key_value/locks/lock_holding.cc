#include "client/key_value/locks/lock_holding.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/key_value/locks/lock_records.h"
#include "client/key_value/locks/lock_tokens.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// A waiter adds this to the drift, for small steps of its clock.
constexpr Duration kTakeOverMargin = std::chrono::milliseconds(100);
constexpr const char* kIsHolder = "holder = :holder";

bool MayBeRemoved(const absl::StatusOr<TimedItem>& read) {
  if (!read.ok() || read->snapshot.items.empty()) return false;
  return Get<uint64_t>(read->snapshot.items.front(), "fence").value_or(UINT64_MAX) <=
         read->position;
}

}  // namespace

absl::Status CheckLockTerm(std::chrono::milliseconds term) {
  if (term >= kLockTermMin && term <= kLockTermMax) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation, "the term must be between 3 seconds and an hour");
}

Duration TakeOverTime(std::chrono::milliseconds term, double clock_drift) {
  return std::chrono::ceil<Duration>(term / (1 - clock_drift)) + kTakeOverMargin;
}

std::optional<std::string> LockOfCheck(const TransactionAction& action) {
  const absl::StatusOr<std::string> name = Get<std::string>(action.item, "name");
  const bool is_check =
      action.kind == TransactionAction::Kind::kCheck && action.condition == kIsHolder;
  return is_check && name.ok() ? std::optional(*name) : std::nullopt;
}

TransactionAction LockHolding::Check() const {
  return {.kind = TransactionAction::Kind::kCheck,
          .table = table.name(),
          .item = *LockKey(name).item(),
          .condition = MUTANT("lock-check-passes") ? "fence <> :holder" : kIsHolder,
          .values = *Attributes{{":holder", holder}}.item()};
}

Future<OpenedTable::Written> LockHolding::Renew(std::chrono::milliseconds term,
                                                const Clock& clock) const {
  return table.UpdateAsync(LockKey(name),
                           MUTANT("renewal-keeps-offered-term")
                               ? "SET renewed_ms = :now ADD renewals :one"
                               : "SET renewed_ms = :now, term_ms = :term ADD renewals :one",
                           {{":now", clock.WallMicros() / 1000},
                            {":term", term.count()},
                            {":one", 1},
                            {":holder", holder}},
                           {.condition = absl::StrCat(kIsHolder, " AND term_ms <= :term")});
}

// A user who may not delete the item still frees the lock.
void LockHolding::Free(Runtime& runtime, Removal removal, std::chrono::milliseconds timeout,
                       Callback<WriteResult> done) const {
  if (removal == Removal::kIfPossible) {
    return ReadTimedItem(runtime, table, name, timeout)
        .OnReady([holding = *this, &runtime, timeout, reply = std::move(done),
                  keeps_open = runtime.KeepOpen()](const absl::StatusOr<TimedItem>& read) mutable {
          holding.Free(runtime, MayBeRemoved(read) ? Removal::kPossible : Removal::kNone, timeout,
                       std::move(reply));
        });
  }
  const bool removes = removal == Removal::kPossible;
  const Attributes values = {{":holder", holder}};
  const WriteOptions options{.condition = kIsHolder, .timeout = timeout};
  (removes ? table.RemoveAsync(LockKey(name), "", values, options)
           : table.UpdateAsync(LockKey(name), "REMOVE holder", values, options))
      .OnReady([holding = *this, &runtime, timeout, removes, reply = std::move(done),
                keeps_open = runtime.KeepOpen()](const OpenedTable::Written& written) mutable {
        if (!removes || KindOf(written.status()) != ErrorKind::kPermissionDenied)
          return reply(written);
        holding.Free(runtime, Removal::kNone, timeout, std::move(reply));
      });
}

}  // namespace ringleader::key_value
