// Turns the conditions and writes of a BucketTransaction into one action for each key.
#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/opened_table.h"
#include "client/table/error_hints.h"
#include "common/probes/mutants.h"

namespace ringleader {
namespace {

// `causes` has the message for the failed condition of each action.
absl::Status OutcomeOfCommit(const absl::Status& status, const std::vector<std::string>& causes) {
  const std::vector<absl::Status> reasons = CancellationReasons(status);
  absl::Status first;
  for (size_t i = 0; i < std::min(reasons.size(), causes.size()); ++i) {
    if (KindOf(reasons[i]) == ErrorKind::kConditionFailed)
      return client::WithErrorMessage(reasons[i], causes[i]);
    first.Update(reasons[i]);
  }
  if (KindOf(first) != ErrorKind::kTransactionConflict) return first.ok() ? status : first;
  return client::WithErrorMessage(first, "another transaction held one of the keys; try again");
}

}  // namespace

BucketTransaction key_value::OpenedTable::NewTransaction() const {
  return BucketTransaction(std::make_shared<const OpenedTable>(*this));
}

BucketTransaction BucketHandle::NewTransaction() const { return opened_->NewTransaction(); }

BucketTransaction& BucketTransaction::Require(absl::string_view key,
                                              std::optional<ReadVersion> version) {
  Change& change = changes_[std::string(key)];
  if (std::exchange(change.has_condition, true))
    status_.Update(key_value::InvalidForBucket("the key ", key, " has two conditions; keep one"));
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
  status_.Update(key_value::CheckBucketValue(value, ttl));
  status_.Update(key_value::CheckExpires(*bucket_, ttl));
  Change& change = changes_[std::string(key)];
  change.kind = TransactionAction::Kind::kPut;
  change.value = std::string(value);
  change.ttl = ttl;
  return *this;
}

BucketTransaction& BucketTransaction::Delete(absl::string_view key) {
  changes_[std::string(key)].kind = TransactionAction::Kind::kRemove;
  return *this;
}

BucketTransaction& BucketTransaction::Add(TransactionAction action) {
  others_.push_back(std::move(action));
  return *this;
}

absl::Status BucketTransaction::Commit() const { return bucket_->runtime().Wait(CommitAsync()); }

Future<absl::Status> BucketTransaction::CommitAsync() const {
  absl::Status valid = status_;
  for (const auto& [key, change] : changes_) valid.Update(key_value::CheckBucketKey(*bucket_, key));
  if (const size_t count = changes_.size() + others_.size();
      count == 0 || count > key_value::kTransactionKeysMax) {
    valid.Update(key_value::InvalidForBucket("the transaction has ", count, " keys; it needs 1 to ",
                                             key_value::kTransactionKeysMax));
  }
  if (!valid.ok()) return Future<absl::Status>::Ready(key_value::InBucket(*bucket_, valid));
  const Clock& clock = bucket_->runtime().clock();
  std::vector<TransactionAction> actions;
  std::vector<std::string> causes;
  for (const auto& [key, change] : changes_) {
    WriteOptions test;
    if (change.has_condition) {
      test = change.version.has_value() ? key_value::RequireVersion(*change.version, clock)
                                        : key_value::RequirePresence(clock);
    }
    if (MUTANT("transaction-ignores-version")) test.if_version.reset();
    actions.push_back(
        {.kind = change.kind,
         .table = bucket_->name(),
         .item = change.kind == TransactionAction::Kind::kPut
                     ? key_value::BucketItem(*bucket_, key, change.value, change.ttl, clock)
                     : key_value::BucketItem(*bucket_, key),
         .condition = std::move(test.condition),
         .names = std::move(test.names),
         .values = std::move(test.values),
         .if_version = test.if_version});
    causes.push_back(key_value::FailedCondition(key, change.version));
  }
  for (const TransactionAction& other : others_) {
    actions.push_back(other);
    causes.push_back(absl::StrCat("the condition on an item of ", other.table, " does not hold"));
  }
  return bucket_->Send(client::TransactWriteRequest(actions, {}))
      .Then([bucket = bucket_, messages = std::move(causes)](const data::v1::Response& response) {
        return key_value::InBucket(
            *bucket, OutcomeOfCommit(client::TransactionResultOf(response).status(), messages));
      });
}

}  // namespace ringleader
