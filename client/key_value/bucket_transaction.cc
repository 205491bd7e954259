// Turns the conditions and writes of a BucketTransaction into one action for each key.
#include "absl/strings/cord.h"
#include "absl/strings/str_split.h"
#include "client/calls/client_request.h"
#include "client/key_value/bucket_counters.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/locks/lock_holding.h"
#include "client/table/error_hints.h"
#include "common/probes/mutants.h"

namespace ringleader {
namespace key_value {
namespace {

using ActionKind = TransactionAction::Kind;

// Each holds the table, a slash and the key. The name of a table has no slash.
constexpr absl::string_view kFailedKeyPayload = "ringleader.client/failed-key";
constexpr absl::string_view kLostLockPayload = "ringleader.client/lost-lock";

struct CommittedKey {
  std::string key;
  KeyChange change;
  CounterChange counter;
};

absl::Status WithFailure(const absl::Status& reason, absl::string_view message,
                         const TransactionFailure& failure) {
  absl::Status status = client::WithErrorMessage(reason, message);
  status.SetPayload(failure.is_lock_lost ? kLostLockPayload : kFailedKeyPayload,
                    absl::Cord(absl::StrCat(failure.table, "/", failure.key)));
  return status;
}

void AddCounterWrite(CounterWrite write, TransactionAction& action) {
  action.update = std::move(write.update);
  action.return_item_on_condition_failure = true;
  action.condition = action.condition.empty()
                         ? write.options.condition
                         : absl::StrCat("(", action.condition, ") AND ", write.options.condition);
  action.names.insert(action.names.end(), write.options.names.begin(), write.options.names.end());
  for (const auto& [placeholder, value] : write.options.values)
    action.values.Set(placeholder, value);
}

absl::StatusOr<TransactionAction> ActionOf(const CommittedKey& part) {
  const KeyChange& change = part.change;
  const OpenedTable& bucket = *change.bucket;
  const Clock& clock = bucket.runtime().clock();
  WriteOptions test;
  if (change.has_condition)
    test = change.version.has_value() ? RequireVersion(*change.version, clock)
                                      : RequirePresence(clock);
  if (MUTANT("transaction-ignores-version")) test.if_version.reset();
  TransactionAction action{
      .kind = change.kind,
      .table = bucket.name(),
      .item = change.kind == ActionKind::kPut
                  ? BucketItem(bucket, part.key, change.value, change.ttl, clock)
                  : BucketItem(bucket, part.key),
      .condition = std::move(test.condition),
      .names = std::move(test.names),
      .values = std::move(test.values),
      .if_version = test.if_version};
  if (change.kind != ActionKind::kUpdate) return action;
  ASSIGN_OR_RETURN(CounterWrite write, NextCounterWrite(bucket, part.key, part.counter));
  AddCounterWrite(std::move(write), action);
  return action;
}

// The action of an increment also has the counter's own condition. Another version returns no item.
// If the counter's condition may be the cause, this prepares its next write.
bool IsCallersFailure(CommittedKey& key, const absl::Status& reason) {
  const KeyChange& change = key.change;
  if (change.kind != ActionKind::kUpdate) return true;
  const std::optional<bool> is_live =
      NoteFailedCounterWrite(reason, change.bucket->runtime().clock(), key.counter);
  return change.has_condition && is_live == (change.version == ReadVersion());
}

// Returns the error of the caller's first false condition. `others` have the last reasons.
absl::Status FalseCondition(std::vector<CommittedKey>& keys,
                            const std::vector<TransactionAction>& others,
                            const std::vector<absl::Status>& reasons) {
  absl::Status other;
  for (size_t i = keys.size(); i < reasons.size(); ++i) {
    if (KindOf(reasons[i]) != ErrorKind::kConditionFailed) continue;
    const TransactionAction& action = others[i - keys.size()];
    if (const std::optional<std::string> lock = LockOfCheck(action)) {
      return WithFailure(reasons[i], absl::StrCat("the lock ", *lock, " is not held any more"),
                         {action.table, *lock, /*is_lock_lost=*/true});
    }
    other.Update(client::WithErrorMessage(
        reasons[i], absl::StrCat("the condition on an item of ", action.table, " does not hold")));
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto& [key, change, counter] = keys[i];
    if (KindOf(reasons[i]) == ErrorKind::kConditionFailed &&
        IsCallersFailure(keys[i], reasons[i])) {
      return InBucket(*change.bucket, WithFailure(reasons[i], FailedCondition(key, change.version),
                                                  {change.bucket->name(), key}));
    }
  }
  return other;
}

absl::Status OtherCancellation(const absl::Status& status,
                               const std::vector<absl::Status>& reasons) {
  absl::Status first;
  for (const absl::Status& reason : reasons) first.Update(reason);
  if (KindOf(first) != ErrorKind::kTransactionConflict) return first.ok() ? status : first;
  return client::WithErrorMessage(first, "another transaction held one of the keys; try again");
}

// An error of several buckets names none, because any of them may be its cause.
absl::Status InBucketOfError(const OpenedTable& sender, const std::vector<CommittedKey>& keys,
                             const absl::Status& error) {
  const auto is_other = [&](const CommittedKey& each) {
    return each.change.bucket->name() != sender.name();
  };
  return std::ranges::any_of(keys, is_other) ? error : InBucket(sender, error);
}

Future<absl::Status> CommitKeys(OpenedTable sender, std::vector<CommittedKey> keys,
                                std::vector<TransactionAction> others) {
  const CommittedKey* repeated = nullptr;
  for (int attempt = 0; attempt < kIncrementAttemptsMax; ++attempt) {
    std::vector<TransactionAction> actions;
    for (const CommittedKey& key : keys) {
      absl::StatusOr<TransactionAction> action = ActionOf(key);
      if (!action.ok()) co_return action.status();
      actions.push_back(*std::move(action));
    }
    actions.insert(actions.end(), others.begin(), others.end());
    auto sent = sender.Send(client::TransactWriteRequest(actions, {}));
    const absl::Status status = client::TransactionResultOf(co_await sent).status();
    const std::vector<absl::Status> reasons = CancellationReasons(status);
    if (reasons.size() != actions.size()) co_return InBucketOfError(sender, keys, status);
    if (const absl::Status failed = FalseCondition(keys, others, reasons); !failed.ok())
      co_return failed;
    repeated = nullptr;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (KindOf(reasons[i]) == ErrorKind::kConditionFailed) repeated = &keys[i];
    }
    if (repeated == nullptr)
      co_return InBucketOfError(sender, keys, OtherCancellation(status, reasons));
  }
  co_return InBucket(*repeated->change.bucket, CounterIsContended(repeated->key));
}

}  // namespace

BucketTransaction OpenedTable::NewTransaction() const {
  return BucketTransaction(std::make_shared<const OpenedTable>(*this));
}

}  // namespace key_value

std::optional<TransactionFailure> FailureOf(const absl::Status& status) {
  const auto lock = status.GetPayload(key_value::kLostLockPayload);
  const auto payload = lock.has_value() ? lock : status.GetPayload(key_value::kFailedKeyPayload);
  if (!payload.has_value()) return std::nullopt;
  const std::pair<std::string, std::string> names =
      absl::StrSplit(std::string(*payload), absl::MaxSplits('/', 1));
  return TransactionFailure{names.first, names.second, lock.has_value()};
}

BucketTransaction BucketHandle::NewTransaction() const { return opened_->NewTransaction(); }

BucketTransaction& BucketTransaction::In(const key_value::OpenedTable& bucket) {
  if (&bucket.runtime() != &bucket_->runtime())
    status_.Update(
        key_value::InvalidForBucket("the bucket ", bucket.name(), " is of another client"));
  bucket_ = std::make_shared<const key_value::OpenedTable>(bucket);
  return *this;
}

key_value::KeyChange& BucketTransaction::ChangeOf(absl::string_view key) {
  Note(key_value::CheckBucketKey(*bucket_, key));
  key_value::KeyChange& change = changes_[{bucket_->name(), std::string(key)}];
  change.bucket = bucket_;
  return change;
}

void BucketTransaction::Note(const absl::Status& valid) {
  status_.Update(key_value::InBucket(*bucket_, valid));
}

BucketTransaction& BucketTransaction::Require(absl::string_view key,
                                              std::optional<ReadVersion> version) {
  key_value::KeyChange& change = ChangeOf(key);
  if (std::exchange(change.has_condition, true))
    Note(key_value::InvalidForBucket("the key ", key, " has two conditions; keep one"));
  change.version = version;
  return *this;
}

BucketTransaction& BucketTransaction::IfVersion(absl::string_view key, ReadVersion version) {
  return Require(key, version);
}

BucketTransaction& BucketTransaction::IfAbsent(absl::string_view key) {
  return Require(key, ReadVersion());
}

BucketTransaction& BucketTransaction::IfPresent(absl::string_view key) {
  return Require(key, std::nullopt);
}

BucketTransaction& BucketTransaction::Put(absl::string_view key, absl::string_view value,
                                          std::chrono::milliseconds ttl) {
  Note(key_value::CheckBucketValue(value, ttl));
  Note(key_value::CheckExpires(*bucket_, ttl));
  key_value::KeyChange& change = ChangeOf(key);
  change.kind = TransactionAction::Kind::kPut;
  change.value = std::string(value);
  change.ttl = ttl;
  return *this;
}

BucketTransaction& BucketTransaction::Delete(absl::string_view key) {
  ChangeOf(key).kind = TransactionAction::Kind::kRemove;
  return *this;
}

BucketTransaction& BucketTransaction::Increment(absl::string_view key, int64_t by,
                                                std::chrono::milliseconds ttl) {
  Note(key_value::CheckBucketValue("", ttl));
  Note(key_value::CheckExpires(*bucket_, ttl));
  key_value::KeyChange& change = ChangeOf(key);
  const TransactionAction::Kind before =
      std::exchange(change.kind, TransactionAction::Kind::kUpdate);
  if (before == TransactionAction::Kind::kPut || before == TransactionAction::Kind::kRemove)
    Note(key_value::InvalidForBucket("the key ", key,
                                     " is incremented after its put or delete; put the sum"));
  if (__builtin_add_overflow(change.by, by, &change.by))
    Note(key_value::InvalidForBucket("the increments of the key ", key, " overflow 64 bits"));
  if (change.ttl.count() == 0) change.ttl = ttl;
  return *this;
}

BucketTransaction& BucketTransaction::Add(TransactionAction action) {
  others_.push_back(std::move(action));
  return *this;
}

absl::Status BucketTransaction::Commit() const { return bucket_->runtime().Wait(CommitAsync()); }

Future<absl::Status> BucketTransaction::CommitAsync() const {
  if (!status_.ok()) return Future<absl::Status>::Ready(status_);
  if (const size_t count = changes_.size() + others_.size();
      count == 0 || count > key_value::kTransactionKeysMax) {
    return Future<absl::Status>::Ready(key_value::InBucket(
        *bucket_,
        key_value::InvalidForBucket("the transaction has ", count, " keys; it needs 1 to ",
                                    key_value::kTransactionKeysMax)));
  }
  std::vector<key_value::CommittedKey> keys;
  keys.reserve(changes_.size());
  for (const auto& [name, change] : changes_)
    keys.push_back({name.second, change, {change.by, change.ttl}});
  return key_value::CommitKeys(*bucket_, std::move(keys), others_);
}

}  // namespace ringleader
