#include "standalone/agent/bucket_reads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_lifetimes.h"
#include "client/key_value/bucket_prefixes.h"
#include "client/key_value/open_table.h"
#include "client/protocol/cache_frames.h"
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

// `began` precedes the judgement of the lifetimes.
BucketReads::Answer AnswerWith(const google::protobuf::MessageLite& response,
                               const key_value::Lifetimes& lifetimes, const Instant& began) {
  if (lifetimes.is_in_doubt()) return {kExpiring};
  BucketReads::Answer answer{.body = response.SerializeAsString()};
  if (const std::optional<Duration> certain_for = lifetimes.certain_for())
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
  const key_value::TableShape& shape = key_value::BucketShape(/*must_be_ordered=*/false);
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
    value.set_found(true);
    value.set_version(read->version().number());
    value.set_value(key_value::TakeBucketValue(read->item));
  }
  return is_batch ? AnswerWith(batch, lifetimes, began)
                  : AnswerWith(batch.values(0), lifetimes, began);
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

BucketReads::Answer AnswerOfPage(const key_value::OpenedTable& bucket, QueryPage page) {
  const Instant began = bucket.runtime().clock().Now();
  key_value::Lifetimes lifetimes(bucket.runtime().clock());
  kv::v1::ListResponse listed;
  for (Item& item : page.items) {
    if (!lifetimes.IsLive(item)) continue;
    kv::v1::Entry& entry = *listed.add_entries();
    entry.set_key(Get<std::string>(item, key_value::kBucketKey).value_or(""));
    entry.set_value(key_value::TakeBucketValue(item));
  }
  return AnswerWith(listed, lifetimes, began);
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

void BucketReads::ReadPrefix(const key_value::OpenedTable& bucket, TicketedPath& path,
                             const std::string& prefix, Done done) {
  if (!bucket.is_ordered()) return done({"ineligible"});
  absl::StatusOr<data::v1::Request> query = key_value::WatchedPrefix(bucket, prefix);
  if (!query.ok()) return done({"error"});
  query->mutable_query()->set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  const std::string name = absl::StrCat(bucket.name(), "\n", prefix);
  const auto large = large_until_.find(name);
  if (large != large_until_.end() && SystemClock().Now().boot < large->second)
    return done({"too_large"});
  const auto take = [this, bucket, name, probe = key_value::ProbeOf(*query),
                     reply = std::move(done)](const data::v1::Response& response) {
    const auto judge = [this, bucket, name, response] { return TakePage(bucket, name, response); };
    AnswerWithTime(bucket, probe, judge, reply);
  };
  if (large == large_until_.end()) return path.Execute(*std::move(query), take);
  // The lease of any query covers the whole bucket. A page that is read after the probe is
  // therefore current for as long as the probe's ticket.
  path.Execute(
      key_value::ProbeOf(*query), [&path, whole = *query, take](const data::v1::Response& probe) {
        probe.error() == data::v1::ERROR_NONE ? path.router().Execute(whole, take) : take(probe);
      });
}

BucketReads::Answer BucketReads::TakePage(const key_value::OpenedTable& bucket,
                                          const std::string& name,
                                          const data::v1::Response& response) {
  absl::StatusOr<QueryPage> page = client::QueryPageOf(response);
  if (!page.ok()) return {"error"};
  if (large_until_.size() >= kLargePrefixesMax) large_until_.clear();
  if (!page->last_key.empty()) {
    large_until_[name] = SystemClock().Now().boot + kLargePrefixPause;
    return {"too_large"};
  }
  if (response.page().ByteSizeLong() > client::kCachedPageBytesMax) {
    large_until_[name] = Duration(0);
  } else {
    large_until_.erase(name);
  }
  return AnswerOfPage(bucket, *std::move(page));
}

}  // namespace ringleader::agent
