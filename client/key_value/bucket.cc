// Opens buckets, and gives BucketHandle the calls on single keys.
#include "ringleader/bucket.h"

#include "client/calls/client_request.h"
#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/open_table.h"
#include "client/key_value/watches/subscription.h"

namespace ringleader {

using key_value::BucketItem;

BucketHandle::BucketHandle(Client& client, const key_value::OpenedTable& opened)
    : client_(&client),
      opened_(std::make_shared<const key_value::OpenedTable>(opened)),
      runtime_(&opened.runtime()) {}

const std::string& BucketHandle::name() const { return opened_->name(); }

bool BucketHandle::is_ordered() const { return opened_->is_ordered(); }

absl::StatusOr<BucketHandle> Client::OpenBucket(absl::string_view name) {
  return OpenBucket(name, BucketOptions());
}

absl::StatusOr<BucketHandle> Client::OpenBucket(absl::string_view name,
                                                const BucketOptions& options) {
  ASSIGN_OR_RETURN(const key_value::OpenedTable table,
                   key_value::OpenTable(*this, name, key_value::BucketShape(options),
                                        /*may_create=*/true));
  return BucketHandle(*this, table);
}

absl::StatusOr<BucketHandle> Client::OpenExistingBucket(absl::string_view name) {
  ASSIGN_OR_RETURN(
      const key_value::OpenedTable table,
      key_value::OpenTable(*this, name, key_value::BucketShape(), /*may_create=*/false));
  return BucketHandle(*this, table);
}

BucketHandle::Found BucketHandle::Get(absl::string_view key) const {
  std::optional<Found> found =
      key_value::EntryOfRead(*opened_, key, client_->Get(name(), BucketItem(*opened_, key)));
  if (found.has_value()) return *std::move(found);
  return runtime_->Wait(key_value::GetKeyAtNode(*opened_, key));
}

Future<BucketHandle::Found> BucketHandle::GetAsync(absl::string_view key) const {
  return Future<Found>::Start([&](auto done) {
    client_->Table(name())
        .StartRead(BucketItem(*opened_, key), {})
        .OnReady([bucket = opened_, asked = std::string(key),
                  reply = std::move(done)](absl::StatusOr<ReadResult> read) mutable {
          std::optional<Found> found = key_value::EntryOfRead(*bucket, asked, std::move(read));
          if (found.has_value()) return reply(*std::move(found));
          key_value::GetKeyAtNode(*bucket, asked).OnReady(std::move(reply));
        });
  });
}

absl::Status BucketHandle::Put(absl::string_view key, absl::string_view value,
                               const BucketPutOptions& options) const {
  return runtime_->Wait(PutAsync(key, value, options));
}

Future<absl::Status> BucketHandle::PutAsync(absl::string_view key, absl::string_view value,
                                            const BucketPutOptions& options) const {
  return key_value::PutKey(*opened_, key, value, options);
}

absl::Status BucketHandle::Delete(absl::string_view key,
                                  std::optional<ReadVersion> if_version) const {
  return runtime_->Wait(DeleteAsync(key, if_version));
}

Future<absl::Status> BucketHandle::DeleteAsync(absl::string_view key,
                                               std::optional<ReadVersion> if_version) const {
  return key_value::DeleteKey(*opened_, key, if_version);
}

absl::Status BucketHandle::Touch(absl::string_view key, std::chrono::milliseconds ttl) const {
  return runtime_->Wait(TouchAsync(key, ttl));
}

Future<absl::Status> BucketHandle::TouchAsync(absl::string_view key,
                                              std::chrono::milliseconds ttl) const {
  return key_value::TouchKey(*opened_, key, ttl);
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
      *runtime_, client::GetRequest(name(), BucketItem(*opened_, key), {}),
      key_value::kBucketExpiry,
      [bucket = opened_, asked = std::string(key),
       report = std::move(callback)](const absl::StatusOr<key_value::Snapshot>& read) {
        if (!read.ok()) return report(key_value::ForKey(*bucket, asked, read.status()));
        if (read->items.empty()) return report(std::optional<BucketEntry>());
        Item item = read->items.front();
        report(std::optional(
            key_value::TakeBucketEntry(item, read->version, bucket->runtime().clock())));
      }));
}

}  // namespace ringleader
