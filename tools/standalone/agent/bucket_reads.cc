#include "standalone/agent/bucket_reads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_lifetimes.h"
#include "client/key_value/open_table.h"
#include "client/key_value/prefixes/prefix_entries.h"
#include "client/key_value/prefixes/prefix_reader.h"
#include "client/key_value/value_messages.h"
#include "client/routing/incarnation.h"
#include "model/large_items.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::agent {
namespace {

// The cluster's clock may step, so a lifetime is judged again after this time.
constexpr Duration kLifetimeTrust = std::chrono::seconds(1);
constexpr absl::string_view kExpiring = "expiring";
constexpr Duration kLargePrefixPause = std::chrono::seconds(10);
constexpr size_t kLargePrefixesMax = 4096;
// The memory of the entries, and the bytes of their response.
constexpr uint64_t kAgentEntriesBytesMax = 8 << 20;
constexpr uint64_t kAgentListBytesMax = 3 << 20;

// `began` precedes the judgement of the lifetimes.
BucketReads::Answer AnswerWith(const google::protobuf::MessageLite& response,
                               std::optional<Duration> certain_for, const Instant& began) {
  BucketReads::Answer answer{.body = response.SerializeAsString()};
  if (certain_for.has_value())
    answer.expires_boot = began.boot + std::min(*certain_for, kLifetimeTrust);
  return answer;
}

// Without a recent round trip, every lifetime is in doubt. `probe` is a small read that makes one.
void AnswerWithTime(const key_value::OpenedTable& bucket, const data::v1::Request& probe,
                    const std::function<BucketReads::Answer()>& judge,
                    const BucketReads::Done& done) {
  BucketReads::Answer answer = judge();
  if (answer.declined != kExpiring || bucket.runtime().clock().LatestMicros().has_value())
    return done(std::move(answer));
  key_value::ReadWithTime(
      bucket, probe,
      [judge, done](const data::v1::Response&, const key_value::Lifetimes&) { done(judge()); });
}

// Returns nothing for a table that is not in the map, because asking for it would need a right.
std::optional<key_value::OpenedTable> FindBucket(client::Connection& connection,
                                                 const std::string& name) {
  const client::MapTable* const table = connection.router().map().FindTable(name);
  const absl::StatusOr<key_value::Runtime*> runtime = key_value::Runtime::Of(connection);
  if (table == nullptr || !runtime.ok() || model::IsReservedTable(name) ||
      table->description.state() != coordinator::v1::TABLE_STATE_ACTIVE)
    return std::nullopt;
  const key_value::TableShape& shape = key_value::BucketShape();
  const std::string& expiry = table->schema.expiry_attribute;
  if (std::ranges::find(shape.keys, table->schema.key) == shape.keys.end() ||
      (!expiry.empty() && expiry != key_value::kBucketExpiry))
    return std::nullopt;
  return key_value::OpenedTable({std::shared_ptr<void>(), &connection}, **runtime, name,
                                table->schema.key.sort.has_value());
}

BucketReads::Answer AnswerOfGets(const key_value::OpenedTable& bucket,
                                 const std::vector<data::v1::Response>& responses, bool is_batch) {
  const Instant began = bucket.runtime().clock().Now();
  key_value::Lifetimes lifetimes(bucket.runtime().clock());
  kv::v1::BatchGetResponse batch;
  for (const data::v1::Response& response : responses) {
    absl::StatusOr<ReadResult> read = client::ReadResultOf(response);
    if (!read.ok()) return {"error"};
    kv::v1::Value& value = *batch.add_values();
    if (!read->found || !lifetimes.IsLive(read->item)) continue;
    key_value::SetValue(
        key_value::TakeBucketEntry(read->item, read->version(), bucket.runtime().clock()), value);
  }
  if (lifetimes.is_in_doubt()) return {kExpiring};
  return is_batch ? AnswerWith(batch, lifetimes.certain_for(), began)
                  : AnswerWith(batch.values(0), lifetimes.certain_for(), began);
}

void ReadKeys(const key_value::OpenedTable& bucket, TicketedPath& path,
              const std::vector<std::string>& keys, bool is_batch, BucketReads::Done done) {
  const auto is_valid = [&](const std::string& key) {
    return key_value::CheckBucketKey(bucket, key).ok();
  };
  if (keys.empty() || keys.size() > key_value::kTransactionKeysMax ||
      !std::ranges::all_of(keys, is_valid))
    return done({"error"});
  struct Batch {
    std::vector<data::v1::Response> responses;
    size_t open = 0;
    BucketReads::Done done;
    data::v1::Request probe;
  };
  const auto batch = std::make_shared<Batch>(
      Batch{std::vector<data::v1::Response>(keys.size()), keys.size(), std::move(done),
            client::GetRequest(bucket.name(), key_value::BucketItem(bucket, keys.front()), {})});
  // A response from the cache has not passed the router, and so has no incarnation.
  const uint32_t incarnation = client::TableIncarnation(
      path.formation(), path.router().map().FindTable(bucket.name())->schema.id);
  for (size_t i = 0; i < keys.size(); ++i) {
    path.Execute(client::GetRequest(bucket.name(), key_value::BucketItem(bucket, keys[i]), {}),
                 [batch, bucket, i, incarnation, is_batch](data::v1::Response response) {
                   if (response.incarnation() == 0) response.set_incarnation(incarnation);
                   batch->responses[i] = std::move(response);
                   if (--batch->open > 0) return;
                   const auto judge = [batch, bucket, is_batch] {
                     return AnswerOfGets(bucket, batch->responses, is_batch);
                   };
                   AnswerWithTime(bucket, batch->probe, judge, batch->done);
                 });
  }
}

kv::v1::ListResponse ListOf(const std::map<std::string, std::string>& values) {
  kv::v1::ListResponse listed;
  for (const auto& [key, value] : values) {
    kv::v1::Entry& entry = *listed.add_entries();
    entry.set_key(key);
    entry.set_value(value);
  }
  return listed;
}

}  // namespace

bool BucketReads::Serves(absl::string_view operation) {
  return operation == "kv.Get" || operation == "kv.BatchGet" || operation == "kv.List";
}

void BucketReads::Read(client::Connection& connection, TicketedPath& path,
                       absl::string_view operation, const std::string& body, Done done) {
  // All three requests have the bucket in field 1, and their keys or their prefix in field 2.
  kv::v1::BatchGetRequest request;
  if (!request.ParseFromString(body)) return done({"error"});
  const std::optional<key_value::OpenedTable> bucket = FindBucket(connection, request.bucket());
  const std::vector<std::string> keys(request.keys().begin(), request.keys().end());
  if (!bucket.has_value()) return done({"error"});
  if (operation == "kv.List")
    return ReadPrefix(*bucket, path, keys.empty() ? "" : keys.front(), std::move(done));
  ReadKeys(*bucket, path, keys, /*is_batch=*/operation == "kv.BatchGet", std::move(done));
}

// A probe of each part takes the prefix's lease, and gives the ticket its claims. Entries that are
// read afterwards are current for as long as those claims hold, wherever their pages come from.
void BucketReads::ReadPrefix(const key_value::OpenedTable& bucket, TicketedPath& path,
                             const std::string& text, Done done) {
  const absl::StatusOr<key_value::BucketPrefix> prefix = key_value::BucketPrefix::Of(bucket, text);
  if (!prefix.ok()) return done({"error"});
  const std::vector<key_value::PrefixPart> parts = prefix->Parts(path.router().map());
  if (parts.size() > key_value::kCachedPartsMax ||
      (!bucket.is_ordered() && !key_value::RequirePrefixes(path.router().map(), "").ok()))
    return done({"ineligible"});
  const auto large = large_until_.find({bucket.name(), text});
  if (large != large_until_.end() && SystemClock().Now().boot < large->second)
    return done({"too_large"});
  const auto is_covered = std::make_shared<bool>(true);
  const auto probe = [&path, named = *prefix, parts, is_covered](size_t number,
                                                                 const auto& probed) {
    path.Execute(
        named.Probe(parts[number].first_token),
        [named, part = parts[number], is_covered, probed](const data::v1::Response& response) {
          *is_covered &=
              response.error() == data::v1::ERROR_NONE && !named.HasSplit(part, response.page());
          probed();
        });
  };
  key_value::ForEachPart(parts.size(), probe, [this, bucket, named = *prefix, is_covered, done] {
    *is_covered ? ReadEntries(bucket, named, done) : done({"invalidated"});
  });
}

void BucketReads::ReadEntries(const key_value::OpenedTable& bucket,
                              const key_value::BucketPrefix& prefix, const Done& done) {
  const auto take = [this, prefix, done, began = bucket.runtime().clock().Now()](
                        const absl::StatusOr<key_value::PrefixEntries>& entries) {
    if (!entries.ok() && !absl::IsOutOfRange(entries.status())) return done({"error"});
    const kv::v1::ListResponse listed =
        entries.ok() ? ListOf(entries->values) : kv::v1::ListResponse();
    if (entries.ok() && listed.ByteSizeLong() <= kAgentListBytesMax)
      return done(AnswerWith(listed, entries->certain_for, began));
    if (large_until_.size() >= kLargePrefixesMax) large_until_.clear();
    large_until_[{prefix.bucket, prefix.text}] = SystemClock().Now().boot + kLargePrefixPause;
    done({"too_large"});
  };
  if (auto cached = key_value::EntriesFromCache(bucket, prefix)) return take(*std::move(cached));
  const auto may_hold = [](uint64_t bytes) {
    return bytes <= kAgentEntriesBytesMax ? absl::OkStatus() : absl::OutOfRangeError("too large");
  };
  key_value::ReadEntries(bucket, prefix, may_hold, take);
}

}  // namespace ringleader::agent
