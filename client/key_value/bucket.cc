#include "ringleader/bucket.h"

#include "absl/strings/str_cat.h"
#include "client/key_value/open_table.h"
#include "client/table/error_hints.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader {
namespace {

// The names of the attributes are a stored format, and must not change.
constexpr const char* kBucketKey = "key";
constexpr const char* kBucketValue = "value";
constexpr const char* kBucketExpiry = "expires";
constexpr const char* kHasExpired = "expires BETWEEN :oldest AND :now";
constexpr size_t kBucketKeyBytesMax = 2048;
constexpr std::chrono::years kBucketTtlMax{100};

key_value::TableShape BucketShape() {
  return {"a bucket", kBucketKey, {.expiry_attribute = kBucketExpiry}};
}

absl::Status InBucket(absl::string_view bucket, const absl::Status& error) {
  if (error.ok()) return error;
  absl::string_view cause = error.message();
  if (KindOf(error) == ErrorKind::kTableNotFound)
    cause = "it has been deleted; open it again to create it";
  return client::WithErrorMessage(error, absl::StrCat("bucket ", bucket, ": ", cause));
}

template <typename... Parts>
absl::Status InvalidForBucket(const Parts&... parts) {
  return MakeError(ErrorKind::kValidation, absl::StrCat(parts...));
}

// Keys are checked only after an error, which keeps a cache hit fast.
absl::Status ForKey(absl::string_view bucket, absl::string_view key, absl::Status error) {
  if (KindOf(error) != ErrorKind::kValidation) return InBucket(bucket, error);
  if (key.empty()) {
    error = InvalidForBucket("the key is empty; a key needs at least one byte");
  } else if (key.size() > kBucketKeyBytesMax) {
    error =
        InvalidForBucket("the key has ", key.size(), " bytes; the limit is ", kBucketKeyBytesMax);
  } else if (!model::IsUtf8(key)) {
    error = InvalidForBucket("the key is not valid UTF-8; encode it, for example in hexadecimal");
  }
  return InBucket(bucket, error);
}

Item BucketItem(absl::string_view key) {
  Item item;
  item.Set(kBucketKey, AttributeValue::String(std::string(key)));
  return item;
}

AttributeValue SecondsOfMillis(int64_t time_ms) {
  return *codec_internal::SecondsOfTicks(time_ms, std::chrono::milliseconds(1));
}

// Returns the values of kHasExpired.
Item ExpiredRange(const Clock& clock) {
  const int64_t now_ms = clock.WallMicros() / 1000;
  Item values;
  values.Set(":now", SecondsOfMillis(now_ms));
  values.Set(":oldest", SecondsOfMillis(now_ms - key_value::kExpiredForMsMax));
  return values;
}

// An expired item counts as missing, although it keeps its version until a node deletes it.
WriteOptions RequireVersion(std::optional<ReadVersion> version, const Clock& clock) {
  if (!version.has_value() || MUTANT("bucket-ignores-version")) return {};
  if (*version != ReadVersion())
    return {.condition = absl::StrCat("NOT ", kHasExpired),
            .values = ExpiredRange(clock),
            .if_version = version};
  return {.condition = absl::StrCat("attribute_not_exists(#key) OR ", kHasExpired),
          .names = {{"#key", kBucketKey}},
          .values = ExpiredRange(clock)};
}

absl::Status CheckPut(absl::string_view value, const BucketPutOptions& options) {
  if (value.size() > BucketHandle::kValueBytesMax)
    return InvalidForBucket("the value exceeds ", BucketHandle::kValueBytesMax,
                            " bytes; split it over several keys");
  if (options.ttl.count() < 0 || options.ttl > kBucketTtlMax)
    return InvalidForBucket("the ttl must be between 0 and ", kBucketTtlMax.count(), " years");
  if (options.if_absent && options.if_version.has_value())
    return InvalidForBucket("set either if_absent or if_version");
  return absl::OkStatus();
}

template <typename Done>
Callback<WriteResult> ReportWrite(const std::string& bucket, absl::string_view key,
                                  std::optional<ReadVersion> version, Done done) {
  return [bucket, name = std::string(key), version,
          reply = std::move(done)](const absl::StatusOr<WriteResult>& result) {
    absl::Status status = result.status();
    if (KindOf(status) == ErrorKind::kConditionFailed) {
      status = client::WithErrorMessage(
          status, absl::StrCat("the key ", name,
                               version == ReadVersion() ? " exists already"
                                                        : " has changed; read it again"));
    }
    reply(ForKey(bucket, name, status));
  };
}

// A program in another language may have stored the value as a string.
BucketHandle::Found EntryOf(absl::string_view bucket, Item item, ReadVersion version) {
  const AttributeValue* const value = item.Find(kBucketValue);
  if (value == nullptr || !(value->is_binary() || value->is_string()))
    return InBucket(
        bucket,
        InvalidForBucket("the item has no attribute \"value\" of type B or S; put it again"));
  // The item is ours, and AttributeValue has no other way to give up its bytes without a copy.
  return std::optional(BucketEntry{std::move(const_cast<std::string&>(value->bytes())), version});
}

BucketHandle::Found LiveEntryOf(absl::string_view bucket, Item* item, ReadVersion version,
                                const Clock& clock) {
  if (item == nullptr || key_value::MillisToExpiry(*item, kBucketExpiry, clock) <= 0)
    return std::optional<BucketEntry>();
  return EntryOf(bucket, std::move(*item), version);
}

}  // namespace

absl::StatusOr<BucketHandle> Client::OpenBucket(absl::string_view name) {
  ASSIGN_OR_RETURN(auto* const runtime,
                   key_value::OpenTable(*this, name, BucketShape(), /*may_create=*/true));
  return BucketHandle(Table(name), *runtime);
}

absl::StatusOr<BucketHandle> Client::OpenExistingBucket(absl::string_view name) {
  ASSIGN_OR_RETURN(auto* const runtime,
                   key_value::OpenTable(*this, name, BucketShape(), /*may_create=*/false));
  return BucketHandle(Table(name), *runtime);
}

BucketHandle::Found BucketHandle::Get(absl::string_view key) const {
  absl::StatusOr<ReadResult> read = runtime_->connection().Get(name(), BucketItem(key));
  if (!read.ok()) return ForKey(name(), key, read.status());
  return LiveEntryOf(name(), read->found ? &read->item : nullptr, read->version(),
                     runtime_->clock());
}

Future<BucketHandle::Found> BucketHandle::GetAsync(absl::string_view key) const {
  return table_.GetVersionedAsync(BucketItem(key))
      .Then([bucket = name(), asked = std::string(key),
             &clock = runtime_->clock()](absl::StatusOr<Versioned<Item>> read) -> Found {
        if (!read.ok()) return ForKey(bucket, asked, read.status());
        return LiveEntryOf(bucket, read->item ? &*read->item : nullptr, read->version, clock);
      });
}

absl::Status BucketHandle::Put(absl::string_view key, absl::string_view value,
                               const BucketPutOptions& options) const {
  return runtime_->Wait(PutAsync(key, value, options));
}

Future<absl::Status> BucketHandle::PutAsync(absl::string_view key, absl::string_view value,
                                            const BucketPutOptions& options) const {
  if (const absl::Status valid = CheckPut(value, options); !valid.ok())
    return Future<absl::Status>::Ready(InBucket(name(), valid));
  const Clock& clock = runtime_->clock();
  Item item = BucketItem(key);
  item.Set(kBucketValue, AttributeValue::Binary(std::string(value)));
  if (options.ttl.count() > 0)
    item.Set(kBucketExpiry, SecondsOfMillis(clock.WallMicros() / 1000 + options.ttl.count()));
  const std::optional<ReadVersion> version = options.if_absent ? ReadVersion() : options.if_version;
  return Future<absl::Status>::Start([&](auto done) {
    runtime_->connection().PutAsync(name(), item, RequireVersion(version, clock),
                                    ReportWrite(name(), key, version, std::move(done)));
  });
}

absl::Status BucketHandle::Delete(absl::string_view key,
                                  std::optional<ReadVersion> if_version) const {
  return runtime_->Wait(DeleteAsync(key, if_version));
}

Future<absl::Status> BucketHandle::DeleteAsync(absl::string_view key,
                                               std::optional<ReadVersion> if_version) const {
  return Future<absl::Status>::Start([&](auto done) {
    runtime_->connection().RemoveAsync(name(), BucketItem(key),
                                       RequireVersion(if_version, runtime_->clock()),
                                       ReportWrite(name(), key, if_version, std::move(done)));
  });
}

std::vector<BucketHandle::Found> BucketHandle::BatchGet(
    const std::vector<std::string>& keys) const {
  return runtime_->Wait(BatchGetAsync(keys));
}

Future<std::vector<BucketHandle::Found>> BucketHandle::BatchGetAsync(
    const std::vector<std::string>& keys) const {
  std::vector<Future<Found>> reads;
  reads.reserve(keys.size());
  for (const std::string& key : keys) reads.push_back(GetAsync(key));
  return WhenAll(std::move(reads));
}

std::vector<absl::Status> BucketHandle::BatchWrite(const Pairs& puts,
                                                   const std::vector<std::string>& deletes) const {
  return runtime_->Wait(BatchWriteAsync(puts, deletes));
}

Future<std::vector<absl::Status>> BucketHandle::BatchWriteAsync(
    const Pairs& puts, const std::vector<std::string>& deletes) const {
  std::vector<Future<absl::Status>> writes;
  writes.reserve(puts.size() + deletes.size());
  for (const auto& [key, value] : puts) writes.push_back(PutAsync(key, value));
  for (const std::string& key : deletes) writes.push_back(DeleteAsync(key));
  return WhenAll(std::move(writes));
}

ItemRange<BucketKey> BucketHandle::List(absl::string_view prefix) const {
  return table_.Scan<BucketKey>(absl::StrCat("begins_with(#key, :prefix) AND NOT ", kHasExpired),
                                {{":prefix", prefix}},
                                {.projection = "#key",
                                 .names = {{"#key", kBucketKey}},
                                 .values = ExpiredRange(runtime_->clock())});
}

WatchHandle BucketHandle::Watch(absl::string_view key,
                                WatchCallback<std::optional<BucketEntry>> callback) const {
  return table_.Watch(BucketItem(key),
                      [bucket = name(), asked = std::string(key),
                       report = std::move(callback)](const absl::StatusOr<Versioned<Item>>& read) {
                        if (!read.ok()) return report(ForKey(bucket, asked, read.status()));
                        if (!read->item.has_value()) return report(std::optional<BucketEntry>());
                        report(EntryOf(bucket, *read->item, read->version));
                      });
}

}  // namespace ringleader
