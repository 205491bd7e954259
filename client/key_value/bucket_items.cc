#include "client/key_value/bucket_items.h"

#include "client/table/error_hints.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader::key_value {
namespace {

constexpr size_t kHashedKeyBytesMax = 2048;
constexpr size_t kOrderedKeyBytesMax = 1024;
constexpr std::chrono::years kBucketTtlMax{100};

}  // namespace

Item BucketItem(const OpenedTable& bucket, absl::string_view key) {
  Item item;
  if (bucket.is_ordered())
    item.Set(kBucketPartition, AttributeValue::String(kBucketPartitionValue));
  item.Set(kBucketKey, AttributeValue::String(std::string(key)));
  return item;
}

Item BucketItem(const OpenedTable& bucket, absl::string_view key, absl::string_view value,
                std::chrono::milliseconds ttl, const Clock& clock) {
  Item item = BucketItem(bucket, key);
  item.Set(kBucketValue, AttributeValue::Binary(std::string(value)));
  if (ttl.count() > 0) item.Set(kBucketExpiry, ExpiryAfter(ttl, clock));
  return item;
}

AttributeValue ExpiryAfter(std::chrono::milliseconds ttl, const Clock& clock) {
  return *codec_internal::SecondsOfTicks(clock.WallMicros() / 1000 + ttl.count(),
                                         std::chrono::milliseconds(1));
}

BucketEntry TakeBucketEntry(Item& item, ReadVersion version, const Clock& clock) {
  StoredValue stored = StoredValue::Take(item, clock);
  const std::optional<ExpiryTime> expires_at = stored.expires_at();
  return {std::move(stored.value), version, expires_at};
}

Item ExpiredRange(const Clock& clock) {
  Item values;
  values.Set(kNowPlaceholder, ExpiryAfter({}, clock));
  values.Set(":oldest", ExpiryAfter(std::chrono::milliseconds(-kExpiredForMsMax), clock));
  return values;
}

WriteOptions RequireVersion(ReadVersion version, const Clock& clock) {
  if (version == ReadVersion()) {
    return {.condition = absl::StrCat("attribute_not_exists(#key) OR ", kHasExpired),
            .names = {{"#key", kBucketKey}},
            .values = ExpiredRange(clock)};
  }
  WriteOptions options = RequirePresence(clock);
  if (MUTANT("version-loses-incarnation"))
    version = ReadVersion::FromNumber(version.number() % (uint64_t{1} << ReadVersion::kItemBits));
  if (!MUTANT("bucket-ignores-version")) options.if_version = version;
  return options;
}

WriteOptions RequirePresence(const Clock& clock) {
  const char* const tests = MUTANT("bucket-finds-expired") ? " OR " : " AND NOT ";
  return {.condition = absl::StrCat("attribute_exists(#key)", tests, kHasExpired),
          .names = {{"#key", kBucketKey}},
          .values = ExpiredRange(clock)};
}

std::string FailedCondition(absl::string_view key, std::optional<ReadVersion> version) {
  if (!version.has_value()) return absl::StrCat("the key ", key, " is missing");
  return absl::StrCat("the key ", key,
                      version == ReadVersion() ? " exists already" : " has changed; read it again");
}

absl::Status CheckBucketKey(const OpenedTable& bucket, absl::string_view key,
                            absl::string_view what) {
  const size_t bytes_max = bucket.is_ordered() ? kOrderedKeyBytesMax : kHashedKeyBytesMax;
  if (key.empty()) return InvalidForBucket("the ", what, " is empty; it needs at least one byte");
  if (key.size() > bytes_max) {
    return InvalidForBucket("the ", what, " has ", key.size(), " bytes; the limit is ", bytes_max,
                            bucket.is_ordered() ? " in an ordered bucket" : "");
  }
  if (model::IsUtf8(key)) return absl::OkStatus();
  return InvalidForBucket("the ", what,
                          " is not valid UTF-8; encode it, for example in hexadecimal");
}

absl::Status CheckBucketValue(absl::string_view value, std::chrono::milliseconds ttl) {
  if (value.size() > BucketHandle::kValueBytesMax)
    return InvalidForBucket("the value exceeds ", BucketHandle::kValueBytesMax,
                            " bytes; split it over several keys");
  if (ttl.count() < 0 || ttl > kBucketTtlMax)
    return InvalidForBucket("the ttl must be between 0 and ", kBucketTtlMax.count(), " years");
  return absl::OkStatus();
}

absl::Status CheckExpires(const OpenedTable& bucket, std::chrono::milliseconds ttl) {
  if (ttl.count() == 0 || !bucket.lacks_expiry()) return absl::OkStatus();
  return InvalidForBucket("a lifetime needs the table's expiry; run `ringctl table update ",
                          bucket.name(), " --expiry expires`, and open the bucket again");
}

absl::Status InBucket(const OpenedTable& bucket, const absl::Status& error) {
  if (error.ok()) return error;
  absl::string_view cause = error.message();
  if (KindOf(error) == ErrorKind::kTableNotFound)
    cause = "it has been deleted; open it again to create it";
  return client::WithErrorMessage(error, absl::StrCat("bucket ", bucket.name(), ": ", cause));
}

// Keys are checked only after an error, which keeps a cache hit fast.
absl::Status ForKey(const OpenedTable& bucket, absl::string_view key, const absl::Status& error) {
  absl::Status cause;
  if (KindOf(error) == ErrorKind::kValidation) cause = CheckBucketKey(bucket, key);
  return InBucket(bucket, cause.ok() ? error : cause);
}

}  // namespace ringleader::key_value
