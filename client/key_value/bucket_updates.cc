// Changes a value by a function. The first attempt is a plain conditional write. One that loses
// reserves the key, and reservations take turns by age, so every caller finishes
// (node/transactions.md).
#include <utility>

#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "common/probes/mutants.h"
#include "model/kept_key.h"

namespace ringleader {
namespace key_value {
namespace {

// Only a function that outlasts its reservation can lose so often.
constexpr int kUpdateAttemptsMax = 100;

data::v1::Request WriteOfUpdate(const OpenedTable& bucket, const std::string& key,
                                const UpdateStep& step) {
  const Clock& clock = bucket.runtime().clock();
  WriteOptions options = RequireVersion(step.version, clock);
  if (MUTANT("update-ignores-version")) options.if_version.reset();
  if (!step.value.has_value())
    return client::DeleteRequest(bucket.name(), BucketItem(bucket, key), options);
  if (step.version == ReadVersion()) {
    return client::PutRequest(bucket.name(), BucketItem(bucket, key, *step.value, step.ttl, clock),
                              options);
  }
  options.names.emplace_back("#value", kBucketValue);
  options.values.Set(":value", AttributeValue::Binary(*step.value));
  std::string update = "SET #value = :value";
  if (step.ttl.count() > 0) {
    update += ", expires = if_not_exists(expires, :end)";
    options.values.Set(":end", ExpiryAfter(step.ttl, clock));
  }
  // As after a put, the owner of a kept key has lost it, and so cannot undo the update.
  options.names.emplace_back("#kept", model::kKeptAttribute);
  return client::UpdateRequest(bucket.name(), BucketItem(bucket, key), update + " REMOVE #kept",
                               options);
}

Future<data::v1::Response> Reserve(const OpenedTable& bucket, const std::string& key,
                                   const data::v1::Priority& priority, data::v1::Reserving step) {
  data::v1::Request request;
  data::v1::Request& get = *request.mutable_transact_get()->add_gets() =
      client::GetRequest(bucket.name(), BucketItem(bucket, key), {});
  *get.mutable_priority() = priority;
  get.set_reserving(step);
  return bucket.Send(std::move(request));
}

// A caller that has not got its turn in time goes on without one, and keeps its age.
Future<BucketHandle::Found> ReadInTurn(OpenedTable bucket, std::string key,
                                       data::v1::Priority priority) {
  auto reserved = Reserve(bucket, key, priority, data::v1::RESERVING_TAKE);
  const data::v1::Response response = co_await reserved;
  if (response.error() == data::v1::ERROR_NONE && response.results_size() == 1) {
    auto found = EntryOfRead(bucket, key, client::ReadResultOf(response.results(0)));
    if (found.has_value()) co_return *std::move(found);
  }
  auto read = GetKeyAtNode(bucket, key);
  co_return co_await read;
}

Future<data::v1::Priority> NewPriority(Runtime& runtime) {
  const auto draw = [&runtime](auto done) { done(runtime.NewId()); };
  return runtime.OnExecutor<uint64_t>(draw).Then(
      [now_ms = runtime.clock().WallMicros() / 1000](const absl::StatusOr<uint64_t>& id) {
        data::v1::Priority priority;
        priority.set_began_ms(now_ms);
        priority.set_owner(id.value_or(0));
        return priority;
      });
}

}  // namespace

Future<absl::StatusOr<UpdateOutcome>> TryUpdate(OpenedTable bucket, std::string key,
                                                UpdateStep step) {
  data::v1::Priority priority;
  absl::Status valid =
      CheckBucketValue(step.value.has_value() ? *step.value : absl::string_view(), step.ttl);
  valid.Update(CheckExpires(bucket, step.ttl));
  if (!priority.ParseFromString(step.ticket))
    valid.Update(InvalidForBucket("the ticket is not from an earlier step of an update"));
  if (!valid.ok()) co_return InBucket(bucket, valid);
  const bool has_ticket = !step.ticket.empty();
  if (step.gives_up || (!step.value.has_value() && step.version == ReadVersion())) {
    if (has_ticket) {
      auto released = Reserve(bucket, key, priority, data::v1::RESERVING_RELEASE);
      co_await released;
    }
    co_return UpdateOutcome{.is_applied = true};
  }
  data::v1::Request write = WriteOfUpdate(bucket, key, step);
  if (has_ticket) *write.mutable_priority() = priority;
  auto sent = bucket.Send(std::move(write));
  const absl::Status written = client::StatusOfResponse(co_await sent);
  if (written.ok()) co_return UpdateOutcome{.is_applied = true};
  const ErrorKind kind = KindOf(written);
  if (kind != ErrorKind::kConditionFailed && kind != ErrorKind::kTransactionConflict)
    co_return ForKey(bucket, key, written);
  if (!has_ticket) {
    auto drawn = NewPriority(bucket.runtime());
    priority = co_await drawn;
  }
  auto read = ReadInTurn(bucket, key, priority);
  BucketHandle::Found current = co_await read;
  if (!current.ok()) co_return current.status();
  co_return UpdateOutcome{.current = *std::move(current), .ticket = priority.SerializeAsString()};
}

}  // namespace key_value

BucketHandle::Updated BucketHandle::Update(
    absl::string_view key, const std::function<Updated(const std::optional<std::string>&)>& change,
    std::chrono::milliseconds ttl) const {
  key_value::UpdateOutcome outcome;
  ASSIGN_OR_RETURN(outcome.current, Get(key));
  for (int attempt = 0; attempt < key_value::kUpdateAttemptsMax; ++attempt) {
    key_value::UpdateStep step{.ttl = ttl, .ticket = outcome.ticket};
    std::optional<std::string> old;
    if (outcome.current.has_value()) {
      step.version = outcome.current->version;
      old = std::move(outcome.current->value);
    }
    Updated result = change(old);
    step.gives_up = !result.ok();
    if (result.ok()) step.value = *result;
    ASSIGN_OR_RETURN(
        outcome, runtime_->Wait(key_value::TryUpdate(*opened_, std::string(key), std::move(step))));
    if (outcome.is_applied) return result;
  }
  return key_value::InBucket(
      *opened_, MakeError(ErrorKind::kTransactionConflict,
                          absl::StrCat("the key ", key,
                                       " has changed during each run of the function; make the "
                                       "function take less than a second")));
}

}  // namespace ringleader
