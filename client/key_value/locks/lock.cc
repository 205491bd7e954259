#include "ringleader/lock.h"

#include "client/key_value/locks/lock_claim.h"
#include "client/key_value/open_table.h"

namespace ringleader {

LockTable::LockTable(Client& client, const key_value::OpenedTable& opened)
    : table_(client, opened.name()),
      opened_(std::make_shared<const key_value::OpenedTable>(opened)),
      runtime_(&opened.runtime()) {}

absl::StatusOr<LockTable> Client::OpenLocks(absl::string_view table) {
  ASSIGN_OR_RETURN(
      const key_value::OpenedTable opened,
      key_value::OpenTable(*this, table, key_value::LocksShape(), /*may_create=*/true));
  return LockTable(*this, opened);
}

absl::StatusOr<LockTable> Client::OpenExistingLocks(absl::string_view table) {
  ASSIGN_OR_RETURN(
      const key_value::OpenedTable opened,
      key_value::OpenTable(*this, table, key_value::LocksShape(), /*may_create=*/false));
  return LockTable(*this, opened);
}

absl::StatusOr<LockHandle> Client::Lock(absl::string_view name) { return Lock(name, {}); }

absl::StatusOr<LockHandle> Client::Lock(absl::string_view name, const LockOptions& options) {
  ASSIGN_OR_RETURN(const LockTable locks, OpenLocks());
  return locks.Lock(name, options);
}

absl::StatusOr<LockHandle> LockTable::Lock(absl::string_view name, LockOptions options) const {
  const auto claim =
      std::make_shared<key_value::LockClaim>(*runtime_, *opened_, name, std::move(options));
  absl::StatusOr<LockHandle> lock = runtime_->Wait(claim->Acquire());
  claim->AwaitWaitingCallback();
  return lock;
}

Future<absl::StatusOr<LockHandle>> LockTable::LockAsync(absl::string_view name,
                                                        LockOptions options) const {
  return std::make_shared<key_value::LockClaim>(*runtime_, *opened_, name, std::move(options))
      ->Acquire();
}

WatchHandle LockTable::Watch(absl::string_view name,
                             WatchCallback<std::optional<LockHolder>> callback) const {
  return table_.Watch<key_value::LockRecord>(
      key_value::LockKey(name),
      [report = std::move(callback), reported = absl::StatusOr<std::optional<LockHolder>>()](
          const absl::StatusOr<Versioned<key_value::LockRecord>>& read) mutable {
        if (!read.ok()) return report(reported = read.status());
        std::optional<LockHolder> holder;
        if (read->item && key_value::IsHeld(*read->item))
          holder = LockHolder{read->item->fence, read->item->value.bytes};
        // A renewal changes the item, but not its holder.
        if (!reported.ok() || *reported != holder) report(reported = holder);
      });
}

LockHandle& LockHandle::operator=(LockHandle&& other) noexcept {
  LockHandle replaced(std::move(other));
  claim_.swap(replaced.claim_);
  return *this;
}

LockHandle::~LockHandle() {
  if (claim_ == nullptr) return;
  Future<absl::Status> released = claim_->Release(key_value::Runtime::kCleanUpMax);
  // If the release fails, the lock ends with its term.
  if (!claim_->runtime().IsOnExecutor()) claim_->runtime().Wait(std::move(released)).IgnoreError();
}

uint64_t LockHandle::token() const { return claim_->token(); }

std::chrono::nanoseconds LockHandle::remaining() const { return claim_->Remaining(); }

TransactionAction LockHandle::Check() const { return claim_->Check(); }

absl::Status LockHandle::Release() { return claim_->runtime().Wait(ReleaseAsync()); }

Future<absl::Status> LockHandle::ReleaseAsync() { return claim_->Release({}); }

}  // namespace ringleader
