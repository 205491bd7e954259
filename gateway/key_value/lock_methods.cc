// The methods that take, renew and free a lock.
#include <stop_token>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/locks/lock_claim.h"
#include "client/table/error_hints.h"
#include "common/probes/rare_branches.h"
#include "gateway/key_value/methods.h"

namespace ringleader::gateway {
namespace {

using key_value::LockHolding;
using key_value::LockQueue;

constexpr Duration kAcceptanceWait = std::chrono::seconds(1);

std::chrono::milliseconds TermOfLock(int64_t term_ms) {
  return term_ms == 0 ? LockOptions().term : std::chrono::milliseconds(term_ms);
}

// A client unlocks once, also after a loss, whereas a refused renewal may be that of an offer.
Callback<WriteResult> FinishHoldersWrite(const CallPointer& call, const LockHolding& holding,
                                         bool counts_loss) {
  return
      [call, counts_loss, table = holding.table.name(), name = holding.name](const auto& written) {
        absl::Status status = written.status();
        // The holder must learn that it has lost the lock, also if the table is gone.
        if (KindOf(status) == ErrorKind::kConditionFailed ||
            KindOf(status) == ErrorKind::kTableNotFound)
          status = MakeError(ErrorKind::kConditionFailed, "it was released, broken or taken over");
        if (counts_loss && KindOf(status) == ErrorKind::kConditionFailed)
          ++call->state().locks_lost;
        call->Finish(key_value::InLock(table, name, status));
      };
}

// Returns a callback that tells the client of its place at once, and of the reason each second.
auto ReportWaiting(const CallPointer& call, data::v1::Request read) {
  return [call, lock = std::move(read), told = std::optional<uint64_t>()](
             const absl::Status& reason, const LockQueue::Waiter& waiter) mutable {
    if (!call->MayContinue(lock, /*reveals=*/false) || !call->MaySend()) return;
    if (std::exchange(told, waiter.ticket) == waiter.ticket && !call->IsHeartbeatDue()) return;
    kv::v1::LockResponse response;
    if (waiter.ticket.has_value()) {
      response.mutable_place()->set_waiter(waiter.id);
      response.mutable_place()->set_ticket(*waiter.ticket);
    }
    response.set_waiting(std::string(reason.message()));
    call->Send(response);
  };
}

bool IsUnaccepted(const absl::StatusOr<key_value::TimedItem>& read, uint64_t holder) {
  if (!read.ok() || read->snapshot.items.empty()) return false;
  const auto lock = FromItem<key_value::LockRecord>(read->snapshot.items.front());
  return lock.ok() && lock->holder == holder && lock->renewed_ms == lock->since_ms &&
         lock->term_ms == key_value::kLockTermMin.count();
}

void CheckAcceptance(const CallPointer& call, const LockHolding& offer) {
  const LockWaiters::Lock lock(offer.table.name(), offer.name);
  if (!call->shard().lock_waiters().Has(lock)) return;
  key_value::ReadTimedItem(call->runtime(), offer.table, offer.name)
      .OnReady([call, lock, holder = offer.holder](const auto& read) {
        if (IsUnaccepted(read, holder)) call->shard().lock_waiters().EndAll(lock);
      });
}

// An offer that the client cannot get is freed, so that the next waiter need not wait for it.
void SendOffer(const CallPointer& call, LockHolding holding,
               const absl::StatusOr<key_value::LockOffer>& offer) {
  if (!offer.ok()) return call->Finish(offer.status());
  if (offer->is_takeover) ++call->state().locks_taken_over;
  kv::v1::LockResponse response;
  response.set_token(offer->token);
  response.mutable_offer()->set_holder(holding.holder = offer->holder);
  response.mutable_offer()->mutable_lock()->set_name(holding.name);
  response.mutable_offer()->mutable_lock()->set_table(holding.table.name());
  if (!call->Send(response))
    return holding.Free(call->runtime(), LockHolding::Removal::kNone, {}, [call](const auto&) {});
  call->Finish(absl::OkStatus());
  call->runtime().executor().PostAfter(kAcceptanceWait,
                                       [call, holding] { CheckAcceptance(call, holding); });
}

void WaitForLock(const CallPointer& call, const kv::v1::LockRequest& request,
                 const OpenedTable& table) {
  if (call->has_ended()) return;
  const std::string& name = request.lock().name();
  std::stop_source stop;
  LockOptions options{
      .term = key_value::kLockTermMin, .stop = stop.get_token(), .value = request.value()};
  if (request.has_wait_ms()) options.wait_max = std::chrono::milliseconds(request.wait_ms());
  LockQueue::Waiter waiter{.id = request.place().waiter(),
                           .client = request.client().empty() ? "gRPC client" : request.client(),
                           .term = TermOfLock(request.term_ms())};
  if (waiter.id != 0) waiter.ticket = request.place().ticket();
  const auto claim =
      std::make_shared<key_value::LockClaim>(call->runtime(), table, name, std::move(options));
  LockWaiters& waiters = call->shard().lock_waiters();
  const LockWaiters::Lock lock(table.name(), name);
  const auto end = [call] {
    call->Finish(absl::UnavailableError("Call again with the last place, to keep waiting."));
  };
  const uint64_t number = waiters.Add(lock, {end, claim, call->Identity()});
  call->Follow([stop, &waiters, lock, number]() mutable {
    waiters.Remove(lock, number);
    stop.request_stop();
  });
  claim->Offer({.waiter = std::move(waiter),
                .on_waiting = ReportWaiting(
                    call, client::GetRequest(table.name(), *key_value::LockKey(name).item(), {})),
                .done = std::bind_front(&SendOffer, call, LockHolding{table, name})});
}

}  // namespace

absl::string_view TableOfLock(const kv::v1::LockName& lock) {
  return lock.table().empty() ? absl::string_view("ringleader-locks") : lock.table();
}

absl::StatusOr<LockHolding> HoldingOf(ServedCall& call, const kv::v1::Holding& holding) {
  RETURN_IF_ERROR(key_value::CheckLockName(holding.lock().name()));
  if (holding.holder() == key_value::kBrokenHolder)
    return absl::InvalidArgumentError("the holding has no `holder`; pass on the offer of Lock");
  return LockHolding{call.Table(TableOfLock(holding.lock())), holding.lock().name(),
                     holding.holder()};
}

void Serve(const CallPointer& call, kv::v1::LockRequest request) {
  absl::Status valid = key_value::CheckLockName(request.lock().name());
  valid.Update(key_value::CheckLockTerm(TermOfLock(request.term_ms())));
  valid.Update(key_value::CheckBucketValue(request.value(), {}));
  if (request.wait_ms() < 0) valid.Update(absl::InvalidArgumentError("`wait_ms` is negative"));
  if (!valid.ok()) return call->Finish(valid);
  const std::string table(TableOfLock(request.lock()));
  call->OpenTable(table, key_value::LocksShape(), /*may_create=*/true,
                  [call, given = std::move(request)](const OpenedTable& locks) {
                    WaitForLock(call, given, locks);
                  });
}

void Serve(const CallPointer& call, kv::v1::RenewRequest request) {
  const std::chrono::milliseconds term = TermOfLock(request.term_ms());
  if (const absl::Status valid = key_value::CheckLockTerm(term); !valid.ok())
    return call->Finish(valid);
  const absl::StatusOr<LockHolding> holding = HoldingOf(*call, request.holding());
  if (!holding.ok()) return call->Finish(holding.status());
  holding->Renew(term, call->runtime().clock())
      .OnReady(FinishHoldersWrite(call, *holding, /*counts_loss=*/false));
}

void Serve(const CallPointer& call, kv::v1::UnlockRequest request) {
  const absl::StatusOr<LockHolding> holding = HoldingOf(*call, request.holding());
  if (!holding.ok()) return call->Finish(holding.status());
  call->NameBy(request);
  const auto free = [call, held = *holding, removes = request.remove()] {
    held.Free(call->runtime(),
              removes ? LockHolding::Removal::kIfPossible : LockHolding::Removal::kNone, {},
              FinishHoldersWrite(call, held, /*counts_loss=*/true));
  };
  const auto successor = call->shard().lock_waiters().SuccessorOf(*holding, call->Identity());
  if (successor == nullptr) return free();
  RARE_BRANCH("lock: its release makes the next offer");
  successor->Succeed(*holding, [call, held = *holding, free](const OpenedTable::Written& written) {
    const ErrorKind kind = KindOf(written.status());
    if (kind == ErrorKind::kConditionFailed || kind == ErrorKind::kPermissionDenied) return free();
    FinishHoldersWrite(call, held, /*counts_loss=*/true)(written);
  });
}

}  // namespace ringleader::gateway
