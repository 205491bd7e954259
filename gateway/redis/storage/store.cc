#include "gateway/redis/storage/store.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/transactions.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "gateway/calls/call_memory.h"
#include "gateway/data/data_door.h"
#include "gateway/redis/storage/staged_pages.h"
#include "gateway/workers/buffer_limits.h"
#include "model/item_codec.h"
#include "redis/items/actions.h"
#include "ringleader/data/v1/redis.pb.h"

namespace ringleader::redis {
namespace {

using data::v1::Response;
using DataRequest = data::v1::Request;

// Plain requests have a lower size limit than transactions.
constexpr size_t kPlainPutBytesMax = 1 << 20;
constexpr int kOverwriteAttemptsMax = 200;
constexpr Duration kOverwritePause = std::chrono::milliseconds(20);

absl::Status UnknownFormat() {
  return absl::DataLossError("ERR the key is stored in a format that this version cannot read");
}

absl::Status ErrorOf(const Response& response) {
  const auto has_changed = [](const Response& result) {
    return result.error() == data::v1::ERROR_ITEM_CHANGED;
  };
  switch (response.error()) {
    case data::v1::ERROR_TRANSACTION_CANCELED:
    case data::v1::ERROR_TRANSACTION_CONFLICT:
      return Conflict(std::ranges::any_of(response.results(), has_changed)
                          ? absl::StatusCode::kAborted
                          : absl::StatusCode::kResourceExhausted);
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      return absl::ResourceExhaustedError(absl::StrCat("TRYAGAIN ", response.message()));
    case data::v1::ERROR_VALIDATION:
      return absl::OutOfRangeError(absl::StrCat("ERR ", response.message()));
    case data::v1::ERROR_TABLE_NOT_FOUND:
    case data::v1::ERROR_TABLE_IN_USE:
      return absl::NotFoundError(absl::StrCat("TRYAGAIN ", response.message()));
    case data::v1::ERROR_UNAVAILABLE:
    case data::v1::ERROR_DEADLINE:
      return absl::UnavailableError(absl::StrCat("TRYAGAIN ", response.message()));
    default:
      return absl::UnknownError(
          absl::StrCat("ERR the command may or may not have been applied: ", response.message()));
  }
}

void SetPriority(const std::optional<Priority>& priority, DataRequest& action) {
  if (!priority.has_value()) return;
  action.mutable_priority()->set_began_ms(priority->began_ms);
  action.mutable_priority()->set_owner(priority->owner);
}

// Sets the page's cursor, and drops the keys at which the next page begins. Returns false if that
// would leave no key, so that the scan would not advance.
bool EndPage(Store::Page& page) {
  if (page.keys.empty() || page.keys.front().cursor == page.keys.back().cursor) return false;
  page.cursor = page.keys.back().cursor;
  while (page.keys.back().cursor == page.cursor) page.keys.pop_back();
  return true;
}

uint64_t DigestOfItem(const Key& key, const std::string& encoded) {
  const absl::StatusOr<model::Item> item = model::DecodeItem(encoded);
  CHECK(item.ok());
  return DigestOf({.value = ValueOf(key.database, *item)});
}

Usage UsageOf(const data::v1::Page& page) {
  Usage usage{.stored_keys = page.count()};
  data::v1::RedisUsage part;
  for (const std::string& bytes : page.items()) {
    if (!part.ParseFromString(bytes)) continue;
    usage.keys += part.keys();
    usage.bytes += part.bytes();
    usage.volatile_keys += part.volatile_keys();
    usage.time_to_live_ms += part.time_to_live_ms();
    usage.expired[part.partition()] = {part.expired_since_us(), part.expired_keys()};
  }
  return usage;
}

Store::Sample SampleOf(int database, const data::v1::Page& page) {
  Store::Sample sample{.position = page.last_evaluated_key()};
  data::v1::RedisKeySample key;
  for (const std::string& bytes : page.items()) {
    if (!key.ParseFromString(bytes)) continue;
    const PageSpace space{database, key.page_slot(), key.page_generation()};
    sample.keys.push_back({{key.name(), key.bytes(), key.ends_ms(), key.is_volatile(), space},
                           key.item_version(),
                           key.written_ms()});
  }
  return sample;
}

}  // namespace

absl::StatusOr<Slot> Store::SlotOf(const Key& key, const Response& response, bool is_valueless) {
  Slot slot;
  if (response.found()) {
    slot.item_version = response.item_version();
    const absl::StatusOr<model::Item> item = model::DecodeItem(response.item());
    if (item.ok()) slot.value = is_valueless ? PlaceholderOf(*item) : ValueOf(key.database, *item);
    if (!slot.value.has_value()) return UnknownFormat();
  }
  if (!is_valueless) shared_.large_keys.Note(key, slot, response.item().size());
  return slot;
}

void Store::Execute(gateway::Worker& worker, uint32_t databases, DataRequest request, Answered done,
                    flow::Callers writers, bool may_drop) {
  request.set_timeout_ms(timeout_ms_);
  databases_.WhenReady(databases, [this, &worker, may_drop, request = std::move(request),
                                   writers = std::move(writers),
                                   done = std::move(done)](const absl::Status& ready) mutable {
    if (!ready.ok()) return done(ready);
    auto take = [this, may_drop, sent = clock_.Now(),
                 done = std::move(done)](Response response) mutable {
      Deliver(std::move(response), sent, may_drop, std::move(done));
    };
    worker.ExecuteFor(std::move(writers), std::move(request), std::move(take));
  });
}

void Store::Deliver(Response response, const Instant& sent, bool may_drop, Answered done) {
  size_t bytes = response.item().size();
  for (const Response& result : response.results()) bytes += result.item().size();
  if (!may_drop || bytes <= gateway::CallMemory::kSmallBytesMax) {
    bytes = 0;
  } else if (delivered_bytes_ < gateway::BufferLimit(32 << 20, 4 << 20)) {
    delivered_bytes_ += bytes;
  } else {
    return executor_.Post([this, bytes, done = std::move(done)]() mutable {
      last_dropped_bytes_ = bytes;
      done(LacksMemory());
    });
  }
  executor_.Post(
      [this, sent, bytes, response = std::move(response), done = std::move(done)]() mutable {
        Finish(std::move(response), sent, std::move(done));
        if (bytes != 0) delivered_bytes_ -= bytes;
      });
}

void Store::Finish(Response response, const Instant& sent, Answered done) {
  last_queueing_ = client::QueueingIn(WaiterElapsed(sent, clock_.Now()), response.timing());
  const client::TimingScope timing(response);
  if (response.time_us() != 0) {
    answered_ms_ = shared_.time.Take(response.time_us(), response.latest_time_us(), sent);
  }
  if (response.error() == data::v1::ERROR_NONE) return done(std::move(response));
  if (response.error() == data::v1::ERROR_TABLE_NOT_FOUND) databases_.ForgetTables();
  done(ErrorOf(response));
}

DataRequest Store::GetRequest(const Key& key) const {
  DataRequest request;
  request.set_table_name(databases_.TableName(key.database));
  request.mutable_get()->set_key(EncodedKey(key.name));
  return request;
}

std::optional<Slot> Store::FindCached(const Key& key) {
  const gateway::Worker* const caching = door_.CacheOf(HashOf(key));
  if (caching == nullptr) return std::nullopt;
  SetItemKey(key.name, cached_key_);
  const std::optional<ReadResult> found =
      caching->cached_reads()->Find(databases_.TableName(key.database), cached_key_, {});
  if (!found.has_value()) return std::nullopt;
  if (!found->found) return Slot();
  Slot slot{.value = ValueOf(key.database, found->item), .item_version = found->item_version};
  if (!slot.value.has_value()) return std::nullopt;
  return slot;
}

void Store::Get(const Key& key, Callback<Slot> done, bool may_drop) {
  DataRequest request = GetRequest(key);
  request.set_wants_time(true);
  gateway::Worker* const caching = door_.CacheOf(HashOf(key));
  Execute(
      caching == nullptr ? worker_ : *caching, 1U << key.database, std::move(request),
      [this, key, done = std::move(done)](const absl::StatusOr<Response>& response) mutable {
        done(response.ok() ? SlotOf(key, *response) : response.status());
      },
      {}, may_drop);
}

void Store::Read(const Key& key, Callback<Slot> done) {
  if (std::optional<Slot> cached = FindCached(key)) return done(*std::move(cached));
  Get(key, std::move(done));
}

void Store::WhenUncached(const Key& key, uint64_t item_version, std::function<void(bool)> done) {
  const bool ends = done == nullptr;
  const auto report = [&home = executor_, then = std::move(done)](bool was_cached) {
    if (then != nullptr) home.Post([then, was_cached] { then(was_cached); });
  };
  gateway::Worker* const caching = door_.CacheOf(HashOf(key));
  if (caching == nullptr) return report(false);
  SetItemKey(key.name, cached_key_);
  const std::optional<std::string> item =
      caching->cached_reads()->KeyOf(databases_.TableName(key.database), cached_key_, {});
  if (!item.has_value()) return report(false);
  caching->executor().Post([caching, name = *item, item_version, ends, report] {
    client::ItemWatches& watches = caching->cached_reads()->watches();
    if (ends) return watches.Remove(name);
    if (!watches.Add(name, item_version, [report] { report(true); })) report(false);
  });
}

void Store::Load(const std::vector<Key>& keys, const std::vector<Record>& records,
                 Callback<Snapshot> done, const LoadOptions& options) {
  DataRequest request;
  request.set_wants_time(true);
  uint32_t databases = 0;
  const auto is_valueless = [valueless = options.valueless](const Key& key) {
    return valueless != nullptr && valueless->contains(key);
  };
  for (const Key& key : keys) {
    DataRequest& get = *request.mutable_transact_get()->add_gets() = GetRequest(key);
    if (is_valueless(key))
      get.mutable_get()->mutable_expressions()->set_projection(kHeaderProjection);
    databases |= 1U << key.database;
  }
  std::vector<int> homes;  // of the records
  for (const Record& record : records) {
    DataRequest& get = *request.mutable_transact_get()->add_gets();
    get.set_table_name(databases_.TableName(homes.emplace_back(record.database)));
    get.mutable_get()->set_key(model::EncodeItem(KeyOfRecord(record)));
  }
  for (DataRequest& get : *request.mutable_transact_get()->mutable_gets()) {
    get.set_validated_later(options.is_validated_later);
    SetPriority(options.reserves, get);
    if (options.reserves.has_value()) get.set_reserving(data::v1::RESERVING_TAKE);
  }
  Answered take = [this, keys, homes, is_valueless, tree_bytes_max = options.tree_bytes_max,
                   done = std::move(done)](const absl::StatusOr<Response>& response) mutable {
    if (!response.ok()) return done(response.status());
    Snapshot snapshot{.now_ms = answered_ms_};
    CHECK(std::cmp_equal(response->results_size(), keys.size() + homes.size()));
    size_t tree_bytes = 0;
    for (const Response& result : response->results()) {
      if (tree_bytes > tree_bytes_max && snapshot.slots.size() < keys.size())
        return done(absl::OutOfRangeError("ERR the values take too much memory for one read"));
      snapshot.bytes += result.item().size();
      if (snapshot.slots.size() == keys.size()) {
        const absl::StatusOr<model::Item> item = model::DecodeItem(result.item());
        if (!item.ok()) return done(UnknownFormat());
        const int database = homes[snapshot.records.size()];
        std::optional<Record>& record = snapshot.records.emplace_back();
        if (result.found())
          record.emplace(RecordOf(database, *item)).item_version = result.item_version();
        continue;
      }
      const Key& key = keys[snapshot.slots.size()];
      absl::StatusOr<Slot> slot = SlotOf(key, result, is_valueless(key));
      if (!slot.ok()) return done(slot.status());
      if (slot->value.has_value()) tree_bytes += slot->value->TreeMemoryBytes();
      slot->version = Version{result.item_version(), result.read_index()};
      snapshot.slots.push_back(*std::move(slot));
    }
    done(std::move(snapshot));
  };
  Execute(worker_, databases, std::move(request), std::move(take), {}, options.may_drop);
}

absl::StatusOr<DataRequest> Store::ActionOf(const Key& key, const Slot& slot,
                                            std::vector<Record>& records) const {
  const WriteOptions options{.events = shared_.events, .pages_strings = true};
  ASSIGN_OR_RETURN(DataRequest action, ActionOfSlot(key, slot, options, random_, records));
  action.set_table_name(databases_.TableName(key.database));
  // All keys of a commit are locked at one moment, so it is enough that the key is absent then.
  if (slot.version.has_value() && !slot.version->is_watched)
    action.mutable_unchanged()->set_read_index(UINT64_MAX);
  return action;
}

// A page begins with its stamp.
void Store::CachePage(std::string encoded) {
  const uint64_t stamp = Decoder(encoded).Fixed64();
  shared_.pages.Add(stamp, std::move(encoded));
}

void Store::Send(uint32_t databases, DataRequest request, Done done, flow::Callers callers) {
  auto& actions = client::MutableActionsOf(request);
  if (actions.empty())
    return executor_.Post([then = std::move(done)]() mutable { then(absl::OkStatus()); });
  if (actions.size() == 1 && !actions[0].has_unchanged() &&
      actions[0].put().item().size() <= kPlainPutBytesMax) {
    DataRequest plain = std::move(actions[0]);
    request = std::move(plain);
  }
  Execute(
      worker_, databases, std::move(request),
      [then = std::move(done)](const absl::StatusOr<Response>& response) mutable {
        then(response.status());
      },
      std::move(callers));
}

void Store::Validate(const Keyspace::Slots& slots, Done done) {
  DataRequest request;
  uint32_t databases = 0;
  for (const auto& [key, slot] : slots) {
    if (!slot.version.has_value()) continue;
    RequireVersion(*slot.version, *request.mutable_transact_get()->add_gets() = GetRequest(key));
    databases |= 1U << key.database;
  }
  Send(databases, std::move(request), std::move(done));
}

void Store::Commit(const Keyspace::Slots& slots, std::vector<Record> records, Done done,
                   const CommitOptions& options) {
  const auto is_changed = [](const auto& each) { return each.second.is_changed; };
  if (!options.takes_locks && records.empty() && std::ranges::none_of(slots, is_changed))
    return Validate(slots, std::move(done));
  DataRequest request;
  auto& actions = *request.mutable_transact_write()->mutable_actions();
  uint32_t databases = 0;
  for (const auto& [key, slot] : slots) {
    if (!slot.is_changed && !slot.version.has_value()) continue;
    absl::StatusOr<DataRequest> action = ActionOf(key, slot, records);
    if (!action.ok()) {
      return executor_.Post(
          [status = action.status(), then = std::move(done)]() mutable { then(status); });
    }
    if (slot.is_changed) shared_.large_keys.Note(key, slot, action->put().item().size());
    if (options.digests != nullptr && action->has_put())
      (*options.digests)[key] = DigestOfItem(key, action->put().item());
    *actions.Add() = *std::move(action);
    databases |= 1U << key.database;
  }
  if (const auto pages = std::ranges::count_if(records, &Record::holds_page); pages > 1)
    shared_.written_pages += pages;
  std::shared_ptr<StagedPages> staged;
  if (!slots.empty()) {
    DeferPageDeletes(records);
    staged = StagedPages::Take(*this, slots, records);
  }
  for (const Record& record : records) {
    DataRequest& action = *actions.Add() = ActionOfRecord(record);
    action.set_table_name(databases_.TableName(record.database));
    databases |= 1U << record.database;
    if (record.holds_page) CachePage(record.data);
  }
  for (DataRequest& action : actions) SetPriority(options.priority, action);
  if (staged == nullptr)
    return Send(databases, std::move(request), std::move(done), options.callers);
  Done end = [staged, then = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) staged->Revoke();
    then(status);
  };
  staged->Write([this, databases, last = std::move(request), callers = options.callers,
                 then = std::move(end)](const absl::Status& status) mutable {
    status.ok() ? Send(databases, std::move(last), std::move(then), callers) : then(status);
  });
}

void Store::SendBatch(const Keyspace::Slots& keys, data::v1::RedisBatch batch,
                      flow::Callers callers, Callback<data::v1::RedisOutcome> done) {
  const int database = keys.begin()->first.database;
  DataRequest request;
  for (const auto& [key, slot] : keys) {
    batch.add_keys(key.name);
    DataRequest& action = *request.mutable_transact_write()->add_actions();
    action.set_table_name(databases_.TableName(database));
    action.mutable_check()->set_key(EncodedKey(key.name));
    if (slot.version.has_value()) RequireVersion(*slot.version, action);
  }
  batch.set_seed(random_.Next());
  batch.set_events(shared_.events);
  if (Now().has_value()) batch.set_latest_ms(LatestNow());
  request.mutable_transact_write()->set_redis_batch(batch.SerializeAsString());
  Execute(
      worker_, 1U << database, std::move(request),
      [this, then = std::move(done)](const absl::StatusOr<Response>& response) mutable {
        if (!response.ok()) return then(response.status());
        data::v1::RedisOutcome outcome;
        CHECK(outcome.ParseFromString(response->item()));
        for (const std::string& page : response->page().items()) CachePage(page);
        if (const int pages = response->page().items_size(); pages > 1)
          shared_.written_pages += pages;
        then(std::move(outcome));
      },
      std::move(callers));
}

void Store::EraseRecords(std::vector<Record> records, Done done) {
  for (Record& record : records) record.is_erased = true;
  Commit({}, std::move(records), std::move(done));
}

void Store::ReadRecords(const RecordQuery& query, Callback<Records> done) {
  const Record& prefix = query.prefix;
  DataRequest request;
  request.set_table_name(databases_.TableName(prefix.database));
  request.set_wants_time(true);
  data::v1::Query& read = *request.mutable_query();
  read.set_limit(query.count);
  model::Item values;
  values.Set(":s", model::AttributeValue::Binary(prefix.queue));
  values.Set(":k", model::AttributeValue::Binary(SortKeyOfRecord(prefix.name)));
  read.mutable_expressions()->set_values(model::EncodeItem(values));
  read.mutable_expressions()->set_key_condition("s = :s AND begins_with(k, :k)");
  if (!query.wants_data) read.mutable_expressions()->set_projection("s,k");
  if (!query.after.empty())
    read.set_exclusive_start_key(model::EncodeItem(KeyOfRecord({0, prefix.queue, query.after})));
  Execute(worker_, 0, std::move(request),
          [database = prefix.database,
           done = std::move(done)](const absl::StatusOr<Response>& response) mutable {
            if (!response.ok()) return done(response.status());
            Records found{.has_more = !response->page().last_evaluated_key().empty()};
            for (const std::string& bytes : response->page().items()) {
              const absl::StatusOr<model::Item> item = model::DecodeItem(bytes);
              if (!item.ok()) return done(UnknownFormat());
              found.records.push_back(RecordOf(database, *item));
            }
            done(std::move(found));
          });
}

void Store::Overwrite(Keyspace::Slots slots, Done done, int attempt) {
  const auto kept = std::make_shared<Keyspace::Slots>(std::move(slots));
  Done repeat = [this, kept, attempt, then = std::move(done)](absl::Status status) mutable {
    if (!(absl::IsResourceExhausted(status) || absl::IsAborted(status)) ||
        attempt == kOverwriteAttemptsMax)
      return then(std::move(status));
    executor_.PostAfter(kOverwritePause, [this, kept, attempt, last = std::move(then)]() mutable {
      Overwrite(std::move(*kept), std::move(last), attempt + 1);
    });
  };
  // A repeated attempt is older than every reservation.
  CommitOptions options;
  if (attempt > 0) options.priority = Priority();
  Commit(*kept, {}, std::move(repeat), options);
}

void Store::Scan(int database, uint64_t cursor, uint32_t count, Callback<Page> done) {
  DataRequest request;
  request.set_table_name(databases_.TableName(database));
  request.set_wants_time(true);  // for leaving out the keys that have expired
  data::v1::Scan& scan = *request.mutable_scan();
  scan.set_limit(count + 1);
  scan.mutable_expressions()->set_projection(kSummaryProjection);
  if (const std::optional<model::Item> start = StartKeyOf(cursor))
    scan.set_exclusive_start_key(model::EncodeItem(*start));
  ContinueScan(std::move(request), {}, std::move(done));
}

void Store::FindTableId(int database, absl::AnyInvocable<void(uint64_t)> done) {
  worker_.executor().Post([this, database, then = std::move(done)]() mutable {
    const client::MapTable* const table =
        worker_.router().map().FindTable(databases_.TableName(database));
    const uint64_t id = table == nullptr ? 0 : table->schema.id;
    executor_.Post([id, last = std::move(then)]() mutable { last(id); });
  });
}

void Store::CountKeys(int database, Callback<Usage> done) {
  DataRequest request;
  request.set_table_name(databases_.TableName(database));
  request.mutable_scan()->set_counts_redis_keys(true);
  Execute(worker_, 0, std::move(request),
          [then = std::move(done)](const absl::StatusOr<Response>& response) mutable {
            if (absl::IsNotFound(response.status())) return then(Usage());
            response.ok() ? then(UsageOf(response->page())) : then(response.status());
          });
}

void Store::SampleKeys(int database, const std::string& position, uint32_t count,
                       Callback<Sample> done) {
  DataRequest request;
  request.set_table_name(databases_.TableName(database));
  request.set_wants_time(true);
  request.mutable_scan()->set_counts_redis_keys(true);
  request.mutable_scan()->set_limit(count);
  request.mutable_scan()->set_exclusive_start_key(position);
  Execute(worker_, 0, std::move(request),
          [database, then = std::move(done)](const absl::StatusOr<Response>& response) mutable {
            response.ok() ? then(SampleOf(database, response->page())) : then(response.status());
          });
}

void Store::ContinueScan(DataRequest request, Page page, Callback<Page> done) {
  Answered take = [this, request, page = std::move(page),
                   done = std::move(done)](const absl::StatusOr<Response>& response) mutable {
    // Nobody has written to a database whose table is not active yet.
    if (absl::IsNotFound(response.status())) return done(Page());
    if (!response.ok()) return done(response.status());
    for (const std::string& bytes : response->page().items()) {
      const absl::StatusOr<model::Item> item = model::DecodeItem(bytes);
      if (item.ok() && IsRecord(*item)) continue;
      std::optional<ItemSummary> summary = item.ok() ? ItemSummaryOf(*item) : std::nullopt;
      if (!summary.has_value()) return done(UnknownFormat());
      page.keys.push_back(*std::move(summary));
    }
    const std::string& last = response->page().last_evaluated_key();
    if (!last.empty() && !EndPage(page)) {
      request.mutable_scan()->set_exclusive_start_key(ScanStartAfter(last));
      return ContinueScan(std::move(request), std::move(page), std::move(done));
    }
    const int64_t now_ms = RoughlyNow();
    for (ItemSummary& key : std::exchange(page.keys, {}))
      (IsExpired(key.expires_ms, now_ms) ? page.expired : page.keys).push_back(std::move(key));
    done(std::move(page));
  };
  Execute(worker_, 0, std::move(request), std::move(take));
}

}  // namespace ringleader::redis
