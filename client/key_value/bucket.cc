// Opens buckets, and reads and writes their single keys.
#include "ringleader/bucket.h"

#include "client/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/handles.h"
#include "client/key_value/open_table.h"
#include "client/key_value/subscription.h"
#include "client/table/error_hints.h"

namespace ringleader {

using key_value::BucketItem;
using key_value::ForKey;
using key_value::Handles;
using key_value::InBucket;

namespace {

template <typename Done>
Callback<WriteResult> ReportWrite(const BucketHandle& bucket, absl::string_view key,
                                  std::optional<ReadVersion> version, Done done) {
  return [bucket, name = std::string(key), version,
          reply = std::move(done)](const absl::StatusOr<WriteResult>& result) {
    absl::Status status = result.status();
    if (KindOf(status) == ErrorKind::kConditionFailed)
      status = client::WithErrorMessage(status, key_value::FailedCondition(name, version));
    reply(ForKey(bucket, name, status));
  };
}

WriteOptions OptionsOfWrite(std::optional<ReadVersion> version, const Clock& clock) {
  return version.has_value() ? key_value::RequireVersion(*version, clock) : WriteOptions();
}

BucketHandle::Found EntryOf(Item item, ReadVersion version) {
  return std::optional(BucketEntry{key_value::TakeBucketValue(item), version});
}

BucketHandle::Found LiveEntryOf(Item* item, ReadVersion version, const Clock& clock) {
  if (item == nullptr || key_value::MillisToExpiry(*item, key_value::kBucketExpiry, clock) <= 0)
    return std::optional<BucketEntry>();
  return EntryOf(std::move(*item), version);
}

}  // namespace

absl::StatusOr<BucketHandle> Client::OpenBucket(absl::string_view name) {
  return OpenBucket(name, BucketOptions());
}

absl::StatusOr<BucketHandle> Client::OpenBucket(absl::string_view name,
                                                const BucketOptions& options) {
  ASSIGN_OR_RETURN(const key_value::OpenedTable table,
                   key_value::OpenTable(*this, name, key_value::BucketShape(options.ordered),
                                        /*may_create=*/true));
  return BucketHandle(Table(name), *table.runtime, table.has_sort_key);
}

absl::StatusOr<BucketHandle> Client::OpenExistingBucket(absl::string_view name) {
  ASSIGN_OR_RETURN(
      const key_value::OpenedTable table,
      key_value::OpenTable(*this, name, key_value::BucketShape(false), /*may_create=*/false));
  return BucketHandle(Table(name), *table.runtime, table.has_sort_key);
}

BucketHandle::Found BucketHandle::Get(absl::string_view key) const {
  absl::StatusOr<ReadResult> read = Handles::ClientOf(table_).Get(name(), BucketItem(*this, key));
  if (!read.ok()) return ForKey(*this, key, read.status());
  return LiveEntryOf(read->found ? &read->item : nullptr, read->version(), runtime_->clock());
}

Future<BucketHandle::Found> BucketHandle::GetAsync(absl::string_view key) const {
  return table_.GetVersionedAsync(BucketItem(*this, key))
      .Then([bucket = *this, asked = std::string(key),
             &clock = runtime_->clock()](absl::StatusOr<Versioned<Item>> read) -> Found {
        if (!read.ok()) return ForKey(bucket, asked, read.status());
        return LiveEntryOf(read->item ? &*read->item : nullptr, read->version, clock);
      });
}

absl::Status BucketHandle::Put(absl::string_view key, absl::string_view value,
                               const BucketPutOptions& options) const {
  return runtime_->Wait(PutAsync(key, value, options));
}

Future<absl::Status> BucketHandle::PutAsync(absl::string_view key, absl::string_view value,
                                            const BucketPutOptions& options) const {
  absl::Status valid = key_value::CheckBucketValue(value, options.ttl);
  if (options.if_absent && options.if_version.has_value())
    valid.Update(key_value::InvalidForBucket("set either if_absent or if_version"));
  if (!valid.ok()) return Future<absl::Status>::Ready(InBucket(*this, valid));
  const Clock& clock = runtime_->clock();
  const std::optional<ReadVersion> version = options.if_absent ? ReadVersion() : options.if_version;
  return Future<absl::Status>::Start([&](auto done) {
    Handles::ClientOf(table_).PutAsync(name(), BucketItem(*this, key, value, options.ttl, clock),
                                       OptionsOfWrite(version, clock),
                                       ReportWrite(*this, key, version, std::move(done)));
  });
}

absl::Status BucketHandle::Delete(absl::string_view key,
                                  std::optional<ReadVersion> if_version) const {
  return runtime_->Wait(DeleteAsync(key, if_version));
}

Future<absl::Status> BucketHandle::DeleteAsync(absl::string_view key,
                                               std::optional<ReadVersion> if_version) const {
  return Future<absl::Status>::Start([&](auto done) {
    Handles::ClientOf(table_).RemoveAsync(name(), BucketItem(*this, key),
                                          OptionsOfWrite(if_version, runtime_->clock()),
                                          ReportWrite(*this, key, if_version, std::move(done)));
  });
}

absl::Status BucketHandle::Touch(absl::string_view key, std::chrono::milliseconds ttl) const {
  return runtime_->Wait(TouchAsync(key, ttl));
}

Future<absl::Status> BucketHandle::TouchAsync(absl::string_view key,
                                              std::chrono::milliseconds ttl) const {
  if (const absl::Status valid = key_value::CheckBucketValue("", ttl); !valid.ok())
    return Future<absl::Status>::Ready(InBucket(*this, valid));
  WriteOptions options = key_value::RequirePresence(runtime_->clock());
  if (ttl.count() > 0) options.values.Set(":end", key_value::ExpiryAfter(ttl, runtime_->clock()));
  return Future<absl::Status>::Start([&](auto done) {
    Handles::ClientOf(table_).UpdateAsync(
        name(), BucketItem(*this, key), ttl.count() > 0 ? "SET expires = :end" : "REMOVE expires",
        options, ReportWrite(*this, key, std::nullopt, std::move(done)));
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

WatchHandle BucketHandle::Watch(absl::string_view key,
                                WatchCallback<std::optional<BucketEntry>> callback) const {
  return WatchHandle(key_value::Subscribe(
      *runtime_, client::GetRequest(name(), BucketItem(*this, key), {}), key_value::kBucketExpiry,
      [bucket = *this, asked = std::string(key),
       report = std::move(callback)](const absl::StatusOr<key_value::Snapshot>& read) {
        if (!read.ok()) return report(ForKey(bucket, asked, read.status()));
        if (read->items.empty()) return report(std::optional<BucketEntry>());
        report(EntryOf(read->items.front(), read->version));
      }));
}

}  // namespace ringleader
