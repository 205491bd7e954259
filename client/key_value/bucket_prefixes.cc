#include "client/key_value/bucket_prefixes.h"

#include <algorithm>

#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/opened_table.h"
#include "client/key_value/stamped_scan.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader {
namespace key_value {
namespace {

using BucketValues = std::map<std::string, std::string>;
using TimedPage = std::pair<data::v1::Response, Lifetimes>;

constexpr uint64_t kEntriesBytesMax = 256 << 20;
// A read starts again when the partition's leader has changed, or has forgotten the changes.
constexpr int kWholeReadsMax = 4;
// Writes that are faster than the reader would keep it from ever reaching the newest change.
constexpr int kPagesOfChangesMax = 256;

absl::Status CheckPrefix(const OpenedTable& bucket, absl::string_view prefix) {
  return prefix.empty() ? absl::OkStatus() : CheckBucketKey(bucket, prefix, "prefix");
}

// The read does not test the expiry, so that it stays the same and can be cached.
QueryOptions ReadOfValidPrefix(bool is_ordered, absl::string_view prefix) {
  QueryOptions read;
  std::string& test = is_ordered ? read.key_condition : read.filter;
  if (is_ordered) {
    test = prefix.empty() ? "#bucket = :keys" : "#bucket = :keys AND ";
    read.names.emplace_back("#bucket", kBucketPartition);
    read.values.Set(":keys", AttributeValue::String(kBucketPartitionValue));
  }
  if (prefix.empty()) return read;
  test += "begins_with(#key, :prefix)";
  read.names.emplace_back("#key", kBucketKey);
  read.values.Set(":prefix", AttributeValue::String(std::string(prefix)));
  return read;
}

absl::StatusOr<QueryOptions> ReadOfPrefix(const OpenedTable& bucket, absl::string_view prefix) {
  RETURN_IF_ERROR(CheckPrefix(bucket, prefix));
  return ReadOfValidPrefix(bucket.is_ordered(), prefix);
}

std::shared_ptr<PageCursor> CursorOf(Client& client, const OpenedTable& bucket,
                                     absl::StatusOr<QueryOptions> read) {
  return std::make_shared<PageCursor>(
      client, bucket.name(),
      bucket.is_ordered() ? PageCursor::Kind::kQuery : PageCursor::Kind::kScan, std::move(read));
}

// CollectedEntries joins pages, of which a later one replaces the keys of an earlier one.
struct CollectedEntries {
  absl::Status Add(Item item, bool is_deleted, Lifetimes& lifetimes) {
    ASSIGN_OR_RETURN(std::string key, Get<std::string>(item, kBucketKey));
    if (const auto old = values.extract(key))
      bytes -= key.size() + old.mapped().size() + kBesideEntryBytes;
    if (is_deleted || !lifetimes.IsLive(item)) return absl::OkStatus();
    std::string value = TakeBucketValue(item);
    bytes += key.size() + value.size() + kBesideEntryBytes;
    values.emplace_hint(values.end(), std::move(key), std::move(value));
    return CheckEntriesBytes(bytes);
  }

  absl::Status AddPage(const data::v1::Response& response, Lifetimes& lifetimes) {
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    const data::v1::Page& page = response.page();
    for (const bool is_deleted : {false, true}) {
      for (const std::string& encoded : is_deleted ? page.deleted_keys() : page.items()) {
        ASSIGN_OR_RETURN(Item item, model::DecodeItem(encoded));
        RETURN_IF_ERROR(Add(std::move(item), is_deleted, lifetimes));
      }
    }
    return absl::OkStatus();
  }

  BucketValues values;
  uint64_t bytes = 0;
};

// The first page of an ordered bucket may come from the cache.
Future<absl::StatusOr<BucketEntries>> CollectEntries(Client* client, OpenedTable bucket,
                                                     std::string prefix) {
  if (!bucket.is_ordered()) {
    auto scan = ScanOneState(bucket, prefix, {}, [](uint64_t, Duration) { return false; });
    absl::StatusOr<ScannedPart> scanned = co_await scan;
    if (!scanned.ok()) co_return scanned.status();
    co_return BucketEntries{std::move(scanned->values), true, {}};
  }
  const std::shared_ptr<PageCursor> cursor =
      CursorOf(*client, bucket, ReadOfPrefix(bucket, prefix));
  CollectedEntries collected;
  while (cursor->has_more()) {
    auto next = cursor->NextAsync();
    PageCursor::Page page = co_await next;
    if (!page.ok()) co_return InBucket(bucket, page.status());
    Lifetimes lifetimes(bucket.runtime().clock());
    for (Item& item : *page) {
      const absl::Status added = collected.Add(std::move(item), /*is_deleted=*/false, lifetimes);
      if (!added.ok()) co_return InBucket(bucket, added);
    }
    if (cursor->has_more() || lifetimes.is_in_doubt()) {
      auto whole = ReadWholePrefix(bucket, prefix, CheckEntriesBytes);
      co_return co_await whole;
    }
  }
  co_return BucketEntries{std::move(collected.values), true, {}};
}

// The first page has a position. After the last one, the keys that were written since that position
// are read again, until a response reaches the newest write. All keys are current at that moment.
Future<absl::StatusOr<BucketEntries>> JoinPages(
    OpenedTable bucket, std::string prefix, std::function<absl::Status(uint64_t bytes)> may_hold) {
  absl::StatusOr<data::v1::Request> request = WatchedPrefix(bucket, prefix);
  if (!request.ok()) co_return InBucket(bucket, request.status());
  data::v1::Query& query = *request->mutable_query();
  query.mutable_since()->Clear();
  CollectedEntries collected;
  for (int reads = 0, changes = 0; reads <= kWholeReadsMax && changes <= kPagesOfChangesMax;) {
    const bool has_position = query.exclusive_start_key().empty();
    auto sent = Future<TimedPage>::Start([&](auto done) {
      ReadWithTime(bucket, *request, [done](const data::v1::Response& read, Lifetimes& judge) {
        done(TimedPage(read, judge));
      });
    });
    TimedPage timed = co_await sent;
    const data::v1::Response& response = timed.first;
    const data::v1::Page& page = response.page();
    if (has_position) *query.mutable_since() = page.position();
    if (has_position && !page.only_changes()) {
      collected = {};
      ++reads;
    }
    changes += page.only_changes() ? 1 : 0;
    absl::Status added = collected.AddPage(response, timed.second);
    if (added.ok()) added = may_hold(collected.bytes);
    if (!added.ok()) co_return InBucket(bucket, added);
    query.set_exclusive_start_key(page.last_evaluated_key());
    if (page.last_evaluated_key().empty() && !page.more_changes() &&
        (has_position || MUTANT("entries-join-torn-pages"))) {
      co_return BucketEntries{std::move(collected.values), true, {}};
    }
  }
  co_return InBucket(bucket, MakeError(ErrorKind::kThrottled,
                                       "the entries were not read as one state, because the writes "
                                       "were too frequent; read a longer prefix, or try again"));
}

absl::StatusOr<PrefixPage> PageOfResponse(const OpenedTable& bucket,
                                          const data::v1::Response& response,
                                          Lifetimes& lifetimes) {
  absl::StatusOr<QueryPage> page = client::QueryPageOf(response);
  if (!page.ok()) return InBucket(bucket, page.status());
  return PrefixPageOf(std::move(page), lifetimes);
}

void ReadPageAtNode(const OpenedTable& bucket, data::v1::Request read, Callback<PrefixPage> done) {
  ReadWithTime(bucket, std::move(read),
               [bucket, reply = std::move(done)](const data::v1::Response& response,
                                                 Lifetimes& lifetimes) mutable {
                 reply(PageOfResponse(bucket, response, lifetimes));
               });
}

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
  std::string last_key;
  for (bool has_more = true; has_more || !waiting.empty();) {
    if (has_more && waiting.size() < kTransactionKeysMax) {
      auto next = Future<absl::StatusOr<PrefixPage>>::Start([&](auto done) {
        ReadPrefixPage(bucket, prefix, /*keys_only=*/true, last_key, std::move(done));
      });
      const absl::StatusOr<PrefixPage> page = co_await next;
      if (!page.ok()) co_return AfterDeletes(deleted, page.status());
      for (const auto& entry : page->entries) waiting.push_back(entry.first);
      last_key = page->last_key;
      has_more = !last_key.empty();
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

absl::Status CheckEntriesBytes(uint64_t bytes) {
  if (bytes <= kEntriesBytesMax) return absl::OkStatus();
  return InvalidForBucket(
      "the entries exceed 256 MiB; read a longer prefix, or list the keys and get each");
}

absl::StatusOr<PrefixPage> PrefixPageOf(absl::StatusOr<QueryPage> read, Lifetimes& lifetimes) {
  RETURN_IF_ERROR(read.status());
  PrefixPage page{.last_key = Get<std::string>(read->last_key, kBucketKey).value_or("")};
  for (Item& item : read->items) {
    if (!lifetimes.IsLive(item)) continue;
    ASSIGN_OR_RETURN(std::string key, Get<std::string>(item, kBucketKey));
    page.entries.emplace_back(std::move(key), TakeBucketValue(item));
  }
  return page;
}

void ReadPrefixPage(const OpenedTable& bucket, absl::string_view prefix, bool keys_only,
                    absl::string_view after, Callback<PrefixPage> done) {
  absl::StatusOr<QueryOptions> read = ReadOfPrefix(bucket, prefix);
  if (!read.ok()) return done(InBucket(bucket, read.status()));
  if (!after.empty()) read->start_key = BucketItem(bucket, after);
  if (keys_only) {
    read->projection = absl::StrCat("#key, ", kBucketExpiry);
    if (prefix.empty()) read->names.emplace_back("#key", kBucketKey);
  }
  if (!bucket.is_ordered())
    return ReadPageAtNode(bucket, client::ScanRequest(bucket.name(), *read), std::move(done));
  // A gateway's cache may answer a query.
  const data::v1::Request query = client::QueryRequest(bucket.name(), *read);
  bucket.Execute(
      query, [bucket, query, reply = std::move(done)](const data::v1::Response& response) mutable {
        Lifetimes lifetimes(bucket.runtime().clock());
        absl::StatusOr<PrefixPage> page = PageOfResponse(bucket, response, lifetimes);
        if (!lifetimes.is_in_doubt()) return reply(std::move(page));
        ReadPageAtNode(bucket, query, std::move(reply));
      });
}

// An empty prefix is more often an unset variable than a wish to delete everything.
Future<absl::StatusOr<uint64_t>> DeletePrefix(const OpenedTable& bucket, absl::string_view prefix) {
  if (!prefix.empty()) return DeleteKeysOf(bucket, std::string(prefix));
  return Future<absl::StatusOr<uint64_t>>::Ready(InBucket(
      bucket, InvalidForBucket("the prefix is empty; `ringctl kv empty` deletes all keys")));
}

Future<absl::StatusOr<BucketEntries>> ReadWholePrefix(
    OpenedTable bucket, std::string prefix, std::function<absl::Status(uint64_t bytes)> may_hold) {
  return JoinPages(std::move(bucket), std::move(prefix), std::move(may_hold));
}

absl::StatusOr<data::v1::Request> WatchedPrefix(const OpenedTable& bucket,
                                                absl::string_view prefix) {
  if (!bucket.is_ordered()) {
    return InvalidForBucket(
        "only an ordered bucket can watch a prefix, and this one is hashed; create another with "
        "the option `ordered`");
  }
  RETURN_IF_ERROR(CheckPrefix(bucket, prefix));
  return PrefixQuery(bucket.name(), prefix);
}

absl::StatusOr<data::v1::Request> PrefixScan(const OpenedTable& bucket, absl::string_view prefix) {
  ASSIGN_OR_RETURN(const QueryOptions read, ReadOfPrefix(bucket, prefix));
  return client::ScanRequest(bucket.name(), read);
}

data::v1::Request PrefixQuery(absl::string_view bucket, absl::string_view prefix) {
  data::v1::Request request =
      client::QueryRequest(bucket, ReadOfValidPrefix(/*is_ordered=*/true, prefix));
  request.mutable_query()->set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  return request;
}

}  // namespace key_value

ItemRange<BucketKey> BucketHandle::List(absl::string_view prefix) const {
  absl::StatusOr<QueryOptions> read = key_value::ReadOfPrefix(*opened_, prefix);
  if (read.ok()) {
    read->projection = "#key";
    if (prefix.empty()) read->names.emplace_back("#key", key_value::kBucketKey);
    absl::StrAppend(&read->filter, read->filter.empty() ? "NOT " : " AND NOT ",
                    key_value::kHasExpired);
    for (const auto& [placeholder, value] : key_value::ExpiredRange(runtime_->clock()))
      read->values.Set(placeholder, value);
  }
  return ItemRange<BucketKey>(key_value::CursorOf(*client_, *opened_, std::move(read)));
}

absl::StatusOr<BucketEntries> BucketHandle::Entries(absl::string_view prefix) const {
  return runtime_->Wait(EntriesAsync(prefix));
}

Future<absl::StatusOr<BucketEntries>> BucketHandle::EntriesAsync(absl::string_view prefix) const {
  return key_value::CollectEntries(client_, *opened_, std::string(prefix));
}

absl::StatusOr<uint64_t> BucketHandle::DeletePrefix(absl::string_view prefix) const {
  return runtime_->Wait(DeletePrefixAsync(prefix));
}

Future<absl::StatusOr<uint64_t>> BucketHandle::DeletePrefixAsync(absl::string_view prefix) const {
  return key_value::DeletePrefix(*opened_, prefix);
}

}  // namespace ringleader
