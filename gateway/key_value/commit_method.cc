// The method Commit. It opens the buckets that the request names, one after another.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "gateway/key_value/methods.h"

namespace ringleader::gateway {
namespace {

struct OpeningCommit {
  template <typename Part>
  const std::string& NameOf(const Part& part) const {
    return part.bucket().empty() ? request.bucket() : part.bucket();
  }

  kv::v1::CommitRequest request;
  std::map<std::string, std::optional<OpenedTable>> buckets = {};
};

absl::StatusOr<BucketTransaction> TransactionOf(ServedCall& call, const OpeningCommit& commit) {
  const kv::v1::CommitRequest& request = commit.request;
  BucketTransaction transaction = commit.buckets.begin()->second->NewTransaction();
  for (const kv::v1::Condition& condition : request.conditions()) {
    if (condition.test_case() == kv::v1::Condition::TEST_NOT_SET)
      return absl::InvalidArgumentError("a condition needs `version` or `exists`");
    transaction.In(*commit.buckets.at(commit.NameOf(condition)));
    condition.exists()
        ? transaction.IfPresent(condition.key())
        : transaction.IfVersion(condition.key(), ReadVersion::FromNumber(condition.version()));
  }
  for (const kv::v1::Write& write : request.writes()) {
    transaction.In(*commit.buckets.at(commit.NameOf(write)));
    const std::chrono::milliseconds ttl(write.ttl_ms());
    if (write.has_increment()) {
      transaction.Increment(write.key(), write.increment(), ttl);
    } else {
      write.remove() ? transaction.Delete(write.key())
                     : transaction.Put(write.key(), write.value(), ttl);
    }
  }
  for (const kv::v1::Holding& lock : request.locks()) {
    ASSIGN_OR_RETURN(const key_value::LockHolding holding, HoldingOf(call, lock));
    transaction.Add(holding.Check());
  }
  return transaction;
}

// A lock whose table has been deleted is lost too.
std::optional<TransactionFailure> FindMissingLock(const ServedCall& call,
                                                  const kv::v1::CommitRequest& request) {
  for (const kv::v1::Holding& holding : request.locks()) {
    const std::string table(TableOfLock(holding.lock()));
    if (call.runtime().router().map().FindTable(table) == nullptr)
      return TransactionFailure{table, holding.lock().name(), /*is_lock_lost=*/true};
  }
  return std::nullopt;
}

void EndCommit(const CallPointer& call, const kv::v1::CommitRequest& request, absl::Status status) {
  std::optional<TransactionFailure> failed = FailureOf(status);
  if (KindOf(status) == ErrorKind::kTableNotFound) {
    failed = FindMissingLock(*call, request);
    if (failed.has_value())
      status = absl::FailedPreconditionError("the table of a lock does not exist");
  }
  if (!failed.has_value() || !request.reports_failure()) return call->Finish(status);
  kv::v1::Done done;
  kv::v1::Failure& failure = *done.mutable_failure();
  failure.set_message(std::string(status.message()));
  if (failed->is_lock_lost) {
    failure.mutable_lost_lock()->set_table(failed->table);
    failure.mutable_lost_lock()->set_name(failed->key);
  } else {
    failure.set_bucket(failed->table);
    failure.set_key(failed->key);
  }
  call->Reply(done, absl::StatusCode::kFailedPrecondition);
}

void OpenAndCommit(const CallPointer& call, const std::shared_ptr<OpeningCommit>& commit) {
  for (auto& [name, bucket] : commit->buckets) {
    if (bucket.has_value()) continue;
    return call->OpenBucket(name, [call, commit, &place = bucket](const OpenedTable& opened) {
      place = opened;
      OpenAndCommit(call, commit);
    });
  }
  const absl::StatusOr<BucketTransaction> transaction = TransactionOf(*call, *commit);
  if (!transaction.ok()) return call->Finish(transaction.status());
  transaction->CommitAsync().OnReady(
      [call, commit](const absl::Status& status) { EndCommit(call, commit->request, status); });
}

}  // namespace

absl::string_view BucketOfCommit(const kv::v1::CommitRequest& request) {
  if (!request.bucket().empty()) return request.bucket();
  if (!request.writes().empty()) return request.writes(0).bucket();
  return request.conditions().empty() ? absl::string_view() : request.conditions(0).bucket();
}

void Serve(const CallPointer& call, kv::v1::CommitRequest request) {
  const int keys =
      std::max({request.conditions_size(), request.writes_size(), request.locks_size()});
  if (const absl::Status valid = CheckBatchSize(keys); !valid.ok()) return call->Finish(valid);
  call->NameBy(request);
  const auto commit = std::make_shared<OpeningCommit>(OpeningCommit{std::move(request)});
  commit->buckets.try_emplace(std::string(BucketOfCommit(commit->request)));
  for (const auto& part : commit->request.conditions())
    commit->buckets.try_emplace(commit->NameOf(part));
  for (const auto& part : commit->request.writes())
    commit->buckets.try_emplace(commit->NameOf(part));
  OpenAndCommit(call, commit);
}

}  // namespace ringleader::gateway
