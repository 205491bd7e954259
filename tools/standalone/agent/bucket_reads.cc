#include "standalone/agent/bucket_reads.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_prefixes.h"
#include "client/key_value/open_table.h"
#include "client/protocol/cache_frames.h"
#include "client/routing/incarnation.h"
#include "model/large_items.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::agent {
namespace {

// The agent's copy of the cluster's clock lags by a message's delay. A server therefore decides
// about a value whose lifetime ends within this margin.
constexpr double kLifetimeMarginMs = 250;
// The cluster's clock may step, so a lifetime is judged again after this time.
constexpr double kLifetimeTrustMs = 1000;
constexpr Duration kLargePrefixPause = std::chrono::seconds(10);
constexpr size_t kLargePrefixesMax = 4096;

// Lifetimes judges the items of one answer.
class Lifetimes {
 public:
  explicit Lifetimes(const key_value::OpenedTable& bucket)
      : clock_(bucket.runtime().clock()), began_boot_(clock_.Now().boot) {}

  bool IsLive(const Item& item) {
    const double left_ms = key_value::MillisToExpiry(item, key_value::kBucketExpiry, clock_);
    if (std::isfinite(left_ms)) {
      const double certain_ms = std::abs(left_ms) - kLifetimeMarginMs;
      valid_ms_ = std::min(valid_ms_, left_ms < 0 && certain_ms > 0 ? HUGE_VAL : certain_ms);
      valid_ms_ = std::min(valid_ms_, kLifetimeTrustMs);
    }
    return left_ms > 0;
  }

  BucketReads::Answer AnswerWith(const google::protobuf::MessageLite& response) const {
    if (valid_ms_ <= 0) return {"expiring"};
    BucketReads::Answer answer{.body = response.SerializeAsString()};
    if (std::isfinite(valid_ms_))
      answer.expires_boot = began_boot_ + std::chrono::milliseconds(std::lround(valid_ms_));
    return answer;
  }

 private:
  const Clock& clock_;
  const Duration began_boot_;
  double valid_ms_ = HUGE_VAL;
};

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
  Lifetimes lifetimes(bucket);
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
  return is_batch ? lifetimes.AnswerWith(batch) : lifetimes.AnswerWith(batch.values(0));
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
  };
  const auto batch = std::make_shared<Batch>(
      Batch{std::vector<data::v1::Response>(keys.size()), keys.size(), std::move(done)});
  // A response from the cache has not passed the router, and so has no incarnation.
  const uint32_t incarnation = client::TableIncarnation(
      path.formation(), path.router().map().FindTable(bucket.name())->schema.id);
  for (size_t i = 0; i < keys.size(); ++i) {
    path.Execute(client::GetRequest(bucket.name(), key_value::BucketItem(bucket, keys[i]), {}),
                 [batch, bucket, i, incarnation, is_batch](data::v1::Response response) {
                   if (response.incarnation() == 0) response.set_incarnation(incarnation);
                   batch->responses[i] = std::move(response);
                   if (--batch->open == 0)
                     batch->done(AnswerOfGets(bucket, batch->responses, is_batch));
                 });
  }
}

BucketReads::Answer AnswerOfPage(const key_value::OpenedTable& bucket, QueryPage page) {
  Lifetimes lifetimes(bucket);
  kv::v1::ListResponse listed;
  for (Item& item : page.items) {
    if (!lifetimes.IsLive(item)) continue;
    kv::v1::Entry& entry = *listed.add_entries();
    entry.set_key(Get<std::string>(item, key_value::kBucketKey).value_or(""));
    entry.set_value(key_value::TakeBucketValue(item));
  }
  return lifetimes.AnswerWith(listed);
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
  const auto take = [this, bucket, name,
                     reply = std::move(done)](const data::v1::Response& response) {
    reply(TakePage(bucket, name, response));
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
