#include "client/key_value/bucket_counters.h"

#include <charconv>
#include <limits>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/key_value_runtime.h"
#include "common/probes/mutants.h"

namespace ringleader {
namespace key_value {
namespace {

std::optional<int64_t> CounterIn(Item item) {
  const std::string text = TakeBucketValue(item);
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

absl::StatusOr<CounterWrite> WriteOfCounter(const CounterChange& change, const Clock& clock) {
  using Limits = std::numeric_limits<int64_t>;
  const auto number = [](int64_t value) { return AttributeValue::Number(Decimal(value)); };
  const int64_t lowest = Limits::min() - std::min<int64_t>(change.by, 0);
  const int64_t highest = Limits::max() - std::max<int64_t>(change.by, 0);
  const bool has_ttl = change.ttl.count() > 0;
  const char* const lifetime = has_ttl ? ", expires = if_not_exists(expires, :end)" : "";
  CounterWrite write;
  WriteOptions& options = write.options;
  options = {.names = {{"#value", kBucketValue}},
             .values = ExpiredRange(clock),
             .return_values = ReturnValues::kAllNew,
             .return_item_on_condition_failure = true};
  if (has_ttl) options.values.Set(":end", ExpiryAfter(change.ttl, clock));
  options.values.Set(":number", number(change.by));
  if (change.step == CounterChange::kAdd) {
    write.update = absl::StrCat("SET #value = if_not_exists(#value, :zero) + :number", lifetime);
    options.condition = absl::StrCat(
        "(attribute_not_exists(#value) OR #value BETWEEN :lowest AND :highest) AND NOT ",
        kHasExpired);
    options.values.Set(":zero", number(0));
    options.values.Set(":lowest", number(lowest));
    options.values.Set(":highest", number(highest));
    return write;
  }
  if (change.step == CounterChange::kReset) {
    write.update =
        absl::StrCat("SET #value = :number", has_ttl ? ", expires = :end" : " REMOVE expires");
    options.condition = absl::StrCat(
        MUTANT("increment-resets-twice") ? "attribute_exists(#value) OR " : "", kHasExpired);
    return write;
  }
  const std::optional<int64_t> old = CounterIn(change.found);
  if (!old.has_value()) return InvalidForBucket("is not a decimal integer of 64 bits");
  if (*old < lowest || *old > highest) return InvalidForBucket("would overflow 64 bits");
  write.update = absl::StrCat("SET #value = :number", lifetime);
  options.condition = absl::StrCat(MUTANT("increment-overwrites") ? "#value <> :old OR " : "",
                                   "#value = :old AND NOT ", kHasExpired);
  options.values.Set(":number", number(*old + change.by));
  options.values.Set(":old", *change.found.Find(kBucketValue));
  return write;
}

Future<absl::StatusOr<BucketCounter>> AddToCounter(OpenedTable bucket, std::string key,
                                                   CounterChange change) {
  const int64_t began_ms = bucket.runtime().clock().WallMicros() / 1000;
  for (int attempt = 0; attempt < kIncrementAttemptsMax; ++attempt) {
    const absl::StatusOr<CounterWrite> write = NextCounterWrite(bucket, key, change);
    if (!write.ok()) co_return write.status();
    data::v1::Request request = client::UpdateRequest(bucket.name(), BucketItem(bucket, key),
                                                      write->update, write->options);
    // A later attempt goes ahead of the updates that began after this call.
    if (attempt > 0) request.mutable_priority()->set_began_ms(began_ms);
    auto sent = bucket.Write(std::move(request));
    OpenedTable::Written written = co_await sent;
    if (written.ok()) {
      if (const std::optional<int64_t> sum = CounterIn(written->item)) {
        const StoredValue stored = StoredValue::Take(written->item, bucket.runtime().clock());
        co_return BucketCounter{*sum, stored.expires_at()};
      }
      co_return InBucket(bucket, MakeError(ErrorKind::kUnknownOutcome,
                                           absl::StrCat("the key ", key,
                                                        " was incremented, but another program had "
                                                        "stored a fraction in it")));
    }
    if (KindOf(written.status()) != ErrorKind::kConditionFailed)
      co_return ForKey(bucket, key, written.status());
    NoteFailedCounterWrite(written.status(), bucket.runtime().clock(), change);
  }
  co_return InBucket(bucket, CounterIsContended(key));
}

}  // namespace

absl::StatusOr<CounterWrite> NextCounterWrite(const OpenedTable& bucket, absl::string_view key,
                                              const CounterChange& change) {
  absl::StatusOr<CounterWrite> write = WriteOfCounter(change, bucket.runtime().clock());
  if (write.ok()) return write;
  return InBucket(bucket,
                  InvalidForBucket("the value of the key ", key, " ", write.status().message()));
}

std::optional<bool> NoteFailedCounterWrite(const absl::Status& failure, const Clock& clock,
                                           CounterChange& change) {
  using enum CounterChange::Step;
  const std::optional<Item> item = FailedItem(failure);
  const CounterChange::Step failed = std::exchange(change.step, kAdd);
  if (!item.has_value()) return false;
  const bool is_same = std::exchange(change.found, *item) == *item;
  std::optional<bool> is_live;
  if (MillisToExpiry(*item, kBucketExpiry, clock) <= 0 || (failed == kReplace && is_same)) {
    is_live = false;
  } else if (!ExpiryMillis(*item, kBucketExpiry, clock).has_value() || failed == kReset) {
    is_live = true;
  }
  // A value that another client has changed meanwhile has most likely become a number.
  if (failed == kAdd || is_same) change.step = is_live == true ? kReplace : kReset;
  return is_live;
}

absl::Status CounterIsContended(absl::string_view key) {
  return MakeError(ErrorKind::kTransactionConflict,
                   absl::StrCat("other clients keep replacing the key ", key, "; try again"));
}

Future<absl::StatusOr<BucketCounter>> IncrementKey(const OpenedTable& bucket, absl::string_view key,
                                                   int64_t by, std::chrono::milliseconds ttl) {
  absl::Status valid = CheckBucketValue("", ttl);
  valid.Update(CheckExpires(bucket, ttl));
  if (!valid.ok()) return Future<absl::StatusOr<BucketCounter>>::Ready(InBucket(bucket, valid));
  return AddToCounter(bucket, std::string(key), {by, ttl});
}

}  // namespace key_value

absl::StatusOr<BucketCounter> BucketHandle::IncrementCounter(absl::string_view key, int64_t by,
                                                             std::chrono::milliseconds ttl) const {
  return runtime_->Wait(IncrementCounterAsync(key, by, ttl));
}

Future<absl::StatusOr<BucketCounter>> BucketHandle::IncrementCounterAsync(
    absl::string_view key, int64_t by, std::chrono::milliseconds ttl) const {
  return key_value::IncrementKey(*opened_, key, by, ttl);
}

absl::StatusOr<int64_t> BucketHandle::Increment(absl::string_view key, int64_t by,
                                                std::chrono::milliseconds ttl) const {
  return runtime_->Wait(IncrementAsync(key, by, ttl));
}

Future<absl::StatusOr<int64_t>> BucketHandle::IncrementAsync(absl::string_view key, int64_t by,
                                                             std::chrono::milliseconds ttl) const {
  return IncrementCounterAsync(key, by, ttl)
      .Then([](const absl::StatusOr<BucketCounter>& counter) -> absl::StatusOr<int64_t> {
        RETURN_IF_ERROR(counter.status());
        return counter->value;
      });
}

}  // namespace ringleader
