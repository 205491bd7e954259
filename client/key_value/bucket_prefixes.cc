// Gives BucketHandle the calls on prefixes, and deletes a prefix.
#include <algorithm>

#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/prefixes/prefix_entries.h"
#include "client/key_value/prefixes/prefix_pages.h"

namespace ringleader {
namespace key_value {
namespace {

constexpr uint64_t kEntriesBytesMax = 256 << 20;

absl::Status CheckEntriesBytes(uint64_t bytes) {
  return bytes <= kEntriesBytesMax ? absl::OkStatus() : EntriesExceed("256 MiB");
}

absl::StatusOr<BucketEntries> PublicEntries(absl::StatusOr<PrefixEntries> entries) {
  RETURN_IF_ERROR(entries.status());
  return BucketEntries{.values = std::move(entries->values), .changed = {}};
}

// KeyCursor carries the token of ListKeys as its start key.
class KeyCursor final : public PageCursor {
 public:
  KeyCursor(Client& client, const OpenedTable& bucket, absl::string_view prefix)
      : PageCursor(client, bucket.name(), Kind::kQuery, QueryOptions()),
        bucket_(bucket),
        prefix_(prefix) {}

 private:
  static Item ItemOfKey(std::string key) {
    Item item;
    item.Set(kBucketKey, AttributeValue::String(std::move(key)));
    return item;
  }

  static absl::StatusOr<QueryPage> PageOf(absl::StatusOr<ListedKeys> listed) {
    RETURN_IF_ERROR(listed.status());
    QueryPage page;
    for (std::string& key : listed->keys) page.items.push_back(ItemOfKey(std::move(key)));
    if (!listed->next_token.empty()) page.last_key = ItemOfKey(listed->next_token);
    return page;
  }

  Future<absl::StatusOr<QueryPage>> Start(const QueryOptions& options) const {
    const std::string token = Get<std::string>(options.start_key, kBucketKey).value_or("");
    return ListKeys(bucket_, prefix_, token).Then(&PageOf);
  }
  absl::StatusOr<QueryPage> Read(const QueryOptions& options) override {
    return bucket_.runtime().Wait(Start(options));
  }
  void ReadAsync(const QueryOptions& options, Callback<QueryPage> done) override {
    Start(options).OnReady(std::move(done));
  }

  const OpenedTable bucket_;
  const std::string prefix_;
};

Future<std::vector<absl::Status>> DeleteListedKeys(const OpenedTable& bucket,
                                                   const std::vector<std::string>& keys) {
  if (!bucket.is_ordered()) {
    std::vector<Future<absl::Status>> deletes;
    deletes.reserve(keys.size());
    for (const std::string& key : keys) deletes.push_back(DeleteKey(bucket, key));
    return WhenAll(std::move(deletes));
  }
  BucketTransaction transaction = bucket.NewTransaction();
  for (const std::string& key : keys) transaction.Delete(key);
  return transaction.CommitAsync().Then(
      [count = keys.size()](const absl::Status& status) { return std::vector(count, status); });
}

// Only kUnknownOutcome may follow a write that was applied.
absl::Status AfterDeletes(uint64_t deleted, const absl::Status& error) {
  if (deleted == 0) return error;
  return MakeError(ErrorKind::kUnknownOutcome,
                   absl::StrCat(error.message(), "; ", deleted,
                                " keys were deleted before that, so delete the prefix again"));
}

// A page of large values has few keys, so a batch may span several pages.
Future<absl::StatusOr<uint64_t>> DeleteKeysOf(OpenedTable bucket, std::string prefix) {
  uint64_t deleted = 0;
  std::vector<std::string> waiting;
  std::string token;
  for (bool has_more = true; has_more || !waiting.empty();) {
    if (has_more && waiting.size() < kTransactionKeysMax) {
      auto next = ListKeys(bucket, prefix, token);
      const absl::StatusOr<ListedKeys> page = co_await next;
      if (!page.ok()) co_return AfterDeletes(deleted, page.status());
      waiting.insert(waiting.end(), page->keys.begin(), page->keys.end());
      token = page->next_token;
      has_more = !token.empty();
      continue;
    }
    const size_t kept = waiting.size() - std::min(waiting.size(), kTransactionKeysMax);
    const std::vector<std::string> keys(waiting.begin() + static_cast<int64_t>(kept),
                                        waiting.end());
    waiting.resize(kept);
    auto sent = DeleteListedKeys(bucket, keys);
    const std::vector<absl::Status> results = co_await sent;
    absl::Status failure;
    for (const absl::Status& result : results) {
      deleted += result.ok() ? 1 : 0;
      if (failure.ok() || KindOf(result) == ErrorKind::kUnknownOutcome) failure = result;
    }
    if (!failure.ok()) co_return AfterDeletes(deleted, failure);
  }
  co_return deleted;
}

}  // namespace

// An empty prefix is more often an unset variable than a wish to delete everything.
Future<absl::StatusOr<uint64_t>> DeletePrefix(const OpenedTable& bucket, absl::string_view prefix) {
  if (!prefix.empty()) return DeleteKeysOf(bucket, std::string(prefix));
  return Future<absl::StatusOr<uint64_t>>::Ready(InBucket(
      bucket, InvalidForBucket("the prefix is empty; `ringctl kv empty` deletes all keys")));
}

}  // namespace key_value

ItemRange<BucketKey> BucketHandle::List(absl::string_view prefix) const {
  return ItemRange<BucketKey>(std::make_shared<key_value::KeyCursor>(*client_, *opened_, prefix));
}

absl::StatusOr<BucketPage> BucketHandle::Page(absl::string_view prefix,
                                              const BucketPageOptions& options) const {
  return runtime_->Wait(PageAsync(prefix, options));
}

Future<absl::StatusOr<BucketPage>> BucketHandle::PageAsync(absl::string_view prefix,
                                                           const BucketPageOptions& options) const {
  return key_value::ReadBucketPage(*opened_, prefix, options);
}

absl::StatusOr<BucketEntries> BucketHandle::Entries(absl::string_view prefix) const {
  return runtime_->Wait(EntriesAsync(prefix));
}

Future<absl::StatusOr<BucketEntries>> BucketHandle::EntriesAsync(absl::string_view prefix) const {
  using Result = Future<absl::StatusOr<BucketEntries>>;
  absl::StatusOr<key_value::BucketPrefix> named = key_value::BucketPrefix::Of(*opened_, prefix);
  if (!named.ok()) return Result::Ready(named.status());
  if (auto cached = key_value::EntriesFromCache(*opened_, *named))
    return Result::Ready(key_value::PublicEntries(*std::move(cached)));
  const auto read = [bucket = opened_, valid = *std::move(named)](auto done) {
    key_value::ReadEntries(*bucket, valid, &key_value::CheckEntriesBytes, done);
  };
  return runtime_->OnExecutor<key_value::PrefixEntries>(read).Then(&key_value::PublicEntries);
}

absl::StatusOr<uint64_t> BucketHandle::DeletePrefix(absl::string_view prefix) const {
  return runtime_->Wait(DeletePrefixAsync(prefix));
}

Future<absl::StatusOr<uint64_t>> BucketHandle::DeletePrefixAsync(absl::string_view prefix) const {
  return key_value::DeletePrefix(*opened_, prefix);
}

}  // namespace ringleader
