// Increments the values of a bucket. The node adds, so concurrent increments do not conflict. Only
// a value that has expired, or that Put has stored as bytes, needs a second write.
#include <charconv>
#include <limits>

#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/key_value_runtime.h"
#include "common/probes/mutants.h"

namespace ringleader {
namespace key_value {
namespace {

// Each further attempt needs another client to have replaced the value in between.
constexpr int kIncrementAttemptsMax = 100;

struct CounterChange {
  int64_t by = 0;
  std::chrono::milliseconds ttl{0};
};

struct CounterWrite {
  std::string update;
  WriteOptions options;
};

std::optional<int64_t> CounterIn(Item item) {
  const std::string text = TakeBucketValue(item);
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// `found` is the item for which the previous attempt has failed.
absl::StatusOr<CounterWrite> NextCounterWrite(const CounterChange& change,
                                              const std::optional<Item>& found,
                                              const Clock& clock) {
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
             .return_values = ReturnValues::kUpdatedNew,
             .return_item_on_condition_failure = true};
  if (has_ttl) options.values.Set(":end", ExpiryAfter(change.ttl, clock));
  options.values.Set(":number", number(change.by));
  if (!found.has_value()) {
    write.update = absl::StrCat("SET #value = if_not_exists(#value, :zero) + :number", lifetime);
    options.condition = absl::StrCat(
        "(attribute_not_exists(#value) OR #value BETWEEN :lowest AND :highest) AND NOT ",
        kHasExpired);
    options.values.Set(":zero", number(0));
    options.values.Set(":lowest", number(lowest));
    options.values.Set(":highest", number(highest));
    return write;
  }
  if (MillisToExpiry(*found, kBucketExpiry, clock) <= 0) {
    write.update =
        absl::StrCat("SET #value = :number", has_ttl ? ", expires = :end" : " REMOVE expires");
    options.condition = absl::StrCat(
        MUTANT("increment-resets-twice") ? "attribute_exists(#value) OR " : "", kHasExpired);
    return write;
  }
  const std::optional<int64_t> old = CounterIn(*found);
  if (!old.has_value()) return InvalidForBucket("is not a decimal integer of 64 bits");
  if (*old < lowest || *old > highest) return InvalidForBucket("would overflow 64 bits");
  write.update = absl::StrCat("SET #value = :number", lifetime);
  options.condition = absl::StrCat(MUTANT("increment-overwrites") ? "#value <> :old OR " : "",
                                   "#value = :old AND NOT ", kHasExpired);
  options.values.Set(":number", number(*old + change.by));
  options.values.Set(":old", *found->Find(kBucketValue));
  return write;
}

Future<absl::StatusOr<int64_t>> IncrementCounter(OpenedTable bucket, std::string key,
                                                 CounterChange change) {
  const Attributes item(BucketItem(bucket, key));
  const Attributes no_values;
  std::optional<Item> found;
  for (int attempt = 0; attempt < kIncrementAttemptsMax; ++attempt) {
    const absl::StatusOr<CounterWrite> write =
        NextCounterWrite(change, found, bucket.runtime().clock());
    if (!write.ok()) {
      co_return InBucket(
          bucket, InvalidForBucket("the value of the key ", key, " ", write.status().message()));
    }
    auto sent = bucket.UpdateAsync(item, write->update, no_values, write->options);
    const OpenedTable::Written written = co_await sent;
    if (written.ok()) {
      if (const std::optional<int64_t> sum = CounterIn(written->item)) co_return *sum;
      co_return InBucket(bucket, MakeError(ErrorKind::kUnknownOutcome,
                                           absl::StrCat("the key ", key,
                                                        " was incremented, but another program had "
                                                        "stored a fraction in it")));
    }
    if (KindOf(written.status()) != ErrorKind::kConditionFailed)
      co_return ForKey(bucket, key, written.status());
    // After a failed replacement, the value has most likely become a number.
    found = found.has_value() ? std::nullopt : FailedItem(written.status());
  }
  co_return InBucket(
      bucket, MakeError(ErrorKind::kTransactionConflict,
                        absl::StrCat("other clients keep replacing the key ", key, "; try again")));
}

}  // namespace

Future<absl::StatusOr<int64_t>> IncrementKey(const OpenedTable& bucket, absl::string_view key,
                                             int64_t by, std::chrono::milliseconds ttl) {
  absl::Status valid = CheckBucketValue("", ttl);
  valid.Update(CheckExpires(bucket, ttl));
  if (!valid.ok()) return Future<absl::StatusOr<int64_t>>::Ready(InBucket(bucket, valid));
  return IncrementCounter(bucket, std::string(key), {by, ttl});
}

}  // namespace key_value

absl::StatusOr<int64_t> BucketHandle::Increment(absl::string_view key, int64_t by,
                                                std::chrono::milliseconds ttl) const {
  return runtime_->Wait(IncrementAsync(key, by, ttl));
}

Future<absl::StatusOr<int64_t>> BucketHandle::IncrementAsync(absl::string_view key, int64_t by,
                                                             std::chrono::milliseconds ttl) const {
  return key_value::IncrementKey(*opened_, key, by, ttl);
}

}  // namespace ringleader
