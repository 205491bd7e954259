#include "client/key_value/watches/watched_reads.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/watches/watched_prefixes.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::key_value {
namespace {

constexpr uint64_t kWatchCacheBytes = 32 << 20;
// The pause between reads without a lease grows from the first to the second, or to the third
// while the reads fail.
constexpr Duration kUnleasedPauseMin = std::chrono::microseconds(500);
constexpr Duration kUnleasedPauseMax = std::chrono::milliseconds(250);
constexpr Duration kFailedPauseMax = std::chrono::seconds(1);
// A request for a lease returns the whole item. For a large and unchanged one, the pause between
// such requests grows by this factor from the first bound to the second.
constexpr int kFillPauseGrowth = 8;
constexpr Duration kFillPauseMin = std::chrono::milliseconds(10);
constexpr Duration kFillPauseMax = std::chrono::minutes(10);
// A late renewal revives a lease that has run out, so its item is not read again for this long.
constexpr Duration kLapsedFillPause = std::chrono::seconds(1);
// A node grants no lease while the session has 2 MiB to send.
constexpr int kLargeFillsMax = 4;
constexpr int kTornReadsMax = 8;
constexpr uint64_t kUnchargedWatchBytes = 1 << 10;

bool IsKeyOfPrefix(const std::string& key) { return key.starts_with('/'); }

absl::Status WatchIsTorn() {
  return MakeError(ErrorKind::kThrottled,
                   "a watch of more than 1 MiB has not read one state, because the writes were too "
                   "frequent; narrow it");
}

// Returns a get that has the item's version, and only one attribute of its key.
data::v1::Request VersionReadOf(data::v1::Request get) {
  const absl::StatusOr<Item> key = model::DecodeItem(get.get().key());
  if (!key.ok() || key->empty()) return get;
  data::v1::Expressions& expressions = *get.mutable_get()->mutable_expressions();
  expressions.set_projection("#k");
  (*expressions.mutable_names())["#k"] = key->begin()->name;
  return get;
}

// Returns `all` itself if no item has expired. Only a single item has a version.
std::shared_ptr<const Snapshot> LiveItemsOf(const std::shared_ptr<const Snapshot>& all,
                                            const std::vector<bool>& is_live) {
  if (std::find(is_live.begin(), is_live.end(), false) == is_live.end()) return all;
  Snapshot live;
  for (size_t i = 0; i < is_live.size(); ++i) {
    if (is_live[i]) live.items.push_back(all->items[i]);
  }
  return std::make_shared<const Snapshot>(std::move(live));
}

// Adds a page of the query to the result. Returns true if it was the last one.
absl::StatusOr<bool> AppendWatchedPage(const data::v1::Query& query,
                                       const data::v1::Response& response, Snapshot& result,
                                       uint64_t& bytes) {
  ASSIGN_OR_RETURN(QueryPage page, client::QueryPageOf(response));
  std::ranges::move(page.items, std::back_inserter(result.items));
  bytes += std::max<uint64_t>(response.page().ByteSizeLong(), response.page().scanned_bytes());
  if (page.last_key.empty() || page.scanned_count == query.limit()) return true;
  // The writes of a global index do not wait for its leases.
  if (query.limit() != 0 || !query.index_name().empty()) {
    return MakeError(
        ErrorKind::kValidation,
        "the watched query reads more than one page of 1 MiB; narrow it, or set a lower limit");
  }
  if (bytes <= kWatchedBytesMax) return false;
  return WatchIsTooLarge();
}

}  // namespace

struct WatchedReads::Target {
  explicit Target(std::shared_ptr<flow::ByteBudget> budget)
      : memory(std::move(budget), flow::ByteBudget::Use::kLasting) {}

  absl::Status Store(Snapshot result, uint64_t bytes) {
    RETURN_IF_ERROR(HoldWatched(memory, bytes));
    stored_bytes = bytes;
    if (stored != nullptr && *stored == result) return absl::OkStatus();
    stored = std::make_shared<const Snapshot>(std::move(result));
    is_live.reset();
    return absl::OkStatus();
  }

  data::v1::Request request;
  std::string expiry_attribute;
  std::string cache_key;           // of the read or its probe; empty if that cannot be cached
  std::optional<uint64_t> leased;  // the version of the cache entry that vouches for `stored`

  std::shared_ptr<const Snapshot> stored;  // with the expired items; null after an error
  uint64_t stored_bytes = 0;
  flow::ByteBudget::Charge memory;
  std::optional<std::vector<bool>> is_live;  // the stored items that `latest` has
  std::shared_ptr<const Snapshot> latest;    // null after an error

  // Only of an item without a lease: when it may be read again although it has not changed.
  std::optional<Duration> next_fill;
  Duration fill_pause{0};

  Snapshot pages;            // of the query that is being read
  uint64_t paced_bytes = 0;  // that the latest query has read
  bool needs_probe = false;
  int torn_reads = 0;  // in a row: a write came between their pages

  uint64_t read = 0;  // the number of the latest one
  Duration read_began{0};
  Duration read_time{0};
  bool has_changed = false;  // in the latest read
  bool is_forgotten = false;
};

absl::Status WatchIsTooLarge() {
  return MakeError(
      ErrorKind::kValidation,
      "the watch reads more than 32 MiB; narrow it, or read a bucket with `page` or `changes`");
}

Duration PauseOfWatch(Duration previous, bool has_failed, bool has_changed, Duration read_time) {
  if (has_failed) return std::clamp(2 * previous, kFailedPauseMax / 16, kFailedPauseMax);
  const Duration pause = has_changed ? Duration(0) : previous * 3 / 2;
  return std::clamp(std::max(pause, read_time), kUnleasedPauseMin, kUnleasedPauseMax);
}

absl::Status HoldWatched(flow::ByteBudget::Charge& memory, uint64_t bytes) {
  bytes -= std::min(bytes, kUnchargedWatchBytes);
  if (bytes <= memory.bytes()) {
    memory.Set(bytes);
  } else if (!memory.TryAdd(bytes - memory.bytes())) {
    return MakeError(ErrorKind::kThrottled,
                     "this server has no memory left for watched values; watch less, or raise its "
                     "--memory");
  }
  return absl::OkStatus();
}

data::v1::Request ProbeOf(data::v1::Request query) {
  query.mutable_query()->set_limit(1);
  query.mutable_query()->set_count_only(query.query().expressions().projection().empty() &&
                                        !query.query().all_attributes());
  return query;
}

std::string WatchKeyOf(data::v1::Request read, absl::string_view expiry_attribute) {
  read.clear_timeout_ms();
  if (read.has_query()) read.mutable_query()->set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  std::string key = absl::StrCat(expiry_attribute, "\n");
  {
    google::protobuf::io::StringOutputStream bytes(&key);
    google::protobuf::io::CodedOutputStream stream(&bytes);
    stream.SetSerializationDeterministic(true);
    if (!read.SerializeToCodedStream(&stream)) return "";
  }
  return key;
}

std::string WatchKeyOfPrefix(absl::string_view bucket, absl::string_view prefix) {
  return absl::StrCat("/", bucket, "/", prefix);
}

WatchedReads::WatchedReads(client::RequestSender& router, Network& network, Executor& executor,
                           Clock& clock, Random random, const std::string& name,
                           std::shared_ptr<flow::ByteBudget> budget, Explain explain)
    : LeaseWatcher(executor),
      router_(router),
      executor_(executor),
      clock_(clock),
      budget_(std::move(budget)),
      explain_(std::move(explain)),
      cache_({.bytes_max = kWatchCacheBytes, .name = name}, router, network, executor, clock,
             random.Fork()),
      prefixes_(std::make_unique<WatchedPrefixes>(
          WatchedPrefixes::Parts{router, executor, clock, cache_, budget_, explain_},
          random.Fork())) {
  cache_.Start();
}

WatchedReads::~WatchedReads() = default;

// A read that is already under way may miss a write that the caller has seen, so it is skipped.
void WatchedReads::Follow(const std::string& key, uint64_t id, Receiver receiver) {
  if (IsKeyOfPrefix(key)) return prefixes_->Follow(key, id, std::move(receiver));
  Add(key, id,
      [this, key, earlier = reads_,
       receive = std::move(receiver)](const absl::StatusOr<WatchedResult>& result) {
        if (!absl::IsCancelled(result.status()) && targets_.at(key)->read > earlier)
          receive(result);
        return true;
      });
}

void WatchedReads::Remove(const std::string& key, uint64_t id) {
  IsKeyOfPrefix(key) ? prefixes_->Remove(key, id) : LeaseWatcher::Remove(key, id);
}

void WatchedReads::Close(Task done) {
  is_closed_ = true;
  prefixes_->Close();
  cache_.Leave([this, left = std::move(done)]() mutable {
    cache_.Shutdown();
    left();
  });
}

void WatchedReads::Read(const std::string& key, ReadDone done) {
  if (!targets_.contains(key)) targets_[key] = std::make_shared<Target>(budget_);
  const TargetPointer target = targets_[key];
  target->read = ++reads_;
  target->read_began = router_.Now();
  target->torn_reads = 0;
  if (is_closed_) return;
  if (target->latest == nullptr) {
    const size_t separator = key.find('\n');
    if (key.empty() || !target->request.ParseFromString(key.substr(separator + 1))) {
      return done(MakeError(ErrorKind::kValidation,
                            "a name or an expression of the watch is not valid UTF-8"));
    }
    target->expiry_attribute = key.substr(0, separator);
  }
  target->request.has_get() ? ReadItem(target, std::move(done))
                            : ReadQuery(target, std::move(done));
}

void WatchedReads::SetCacheKey(Target& target, const data::v1::Request& request) {
  cache_.watches().Remove(target.cache_key);
  const std::string cache_key = cache_.keys().KeyOfRead(request).value_or("");
  if (std::exchange(target.cache_key, cache_key) != cache_key) target.leased.reset();
}

// A fill that follows an invalidation waits at the leader for the write, and gets the new value.
void WatchedReads::ReadLeased(Target& target, data::v1::Request request,
                              client::ResponseCallback done) {
  request.set_awaits_write(true);
  SetCacheKey(target, request);
  if (!target.cache_key.empty()) cache_.watches().Want(target.cache_key);
  cache_.Execute(std::move(request), std::move(done));
}

std::optional<uint64_t> WatchedReads::LeasedVersion(const Target& target) const {
  const auto held = cache_.memory().Peek(target.cache_key);
  return held.has_value() && !held->is_over ? std::optional(held->version) : std::nullopt;
}

bool WatchedReads::HasLeaseLasted(const Target& target) const {
  return target.leased.has_value() && target.leased == LeasedVersion(target);
}

void WatchedReads::ReadItem(const TargetPointer& target, ReadDone done) {
  SetCacheKey(*target, target->request);
  if (HasLeaseLasted(*target)) {
    target->next_fill.reset();
    target->fill_pause = Duration(0);
    return done(ResultOf(*target, absl::OkStatus()));
  }
  if (!PollsVersion(*target)) return FillItem(target, std::move(done));
  router_.Execute(VersionReadOf(target->request),
                  [this, target, reply = std::move(done)](const data::v1::Response& response) {
                    const absl::StatusOr<ReadResult> read = ItemOf(*target, response);
                    if (read.ok() && read->version() != target->stored->version &&
                        !MUTANT("watch-trusts-polled-item"))
                      return FillItem(target, reply);
                    reply(ResultOf(*target, read.status()));
                  });
}

// Returns true if the next read of an item without a lease asks only for its version.
bool WatchedReads::PollsVersion(Target& target) {
  if (!target.leased.has_value() || target.stored_bytes <= kSmallResultBytesMax) return false;
  if (!target.next_fill.has_value()) {
    // An invalidation removes the entry, and announces a new value.
    if (!cache_.memory().Peek(target.cache_key).has_value()) return false;
    target.next_fill = router_.Now() + kLapsedFillPause;
  }
  return router_.Now() < *target.next_fill || large_fills_ >= kLargeFillsMax;
}

void WatchedReads::FillItem(const TargetPointer& target, ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  const int large = target->stored_bytes > kSmallResultBytesMax ? 1 : 0;
  large_fills_ += large;
  ReadLeased(*target, target->request,
             [this, target, large, reply = std::move(done)](const data::v1::Response& response) {
               large_fills_ -= large;
               cache_.KeepOnlyVersion(target->cache_key);
               reply(ResultOf(*target, TakeItem(*target, response)));
             });
}

absl::StatusOr<ReadResult> WatchedReads::ItemOf(const Target& target,
                                                const data::v1::Response& response) const {
  ASSIGN_OR_RETURN(ReadResult read, client::ReadResultOf(response));
  if (read.incarnation == 0 && !target.cache_key.empty())
    read.incarnation = cache_.keys().IncarnationOf(model::TableInKey(target.cache_key));
  return read;
}

absl::Status WatchedReads::TakeItem(Target& target, const data::v1::Response& response) {
  ASSIGN_OR_RETURN(ReadResult read, ItemOf(target, response));
  const uint64_t version = read.found ? read.item_version : 0;
  const bool is_unchanged = std::exchange(target.leased, version) == version;
  if (HasLeaseLasted(target)) {
    target.next_fill.reset();
    target.fill_pause = Duration(0);
  } else {
    if (is_unchanged) {
      target.fill_pause =
          std::clamp(target.fill_pause * kFillPauseGrowth, kFillPauseMin, kFillPauseMax);
    }
    target.next_fill = router_.Now() + target.fill_pause;
  }
  Snapshot item;
  if (read.found) {
    item.version = read.version();
    item.items.push_back(std::move(read.item));
  }
  return target.Store(std::move(item), response.item().size());
}

void WatchedReads::ReadQuery(const TargetPointer& target, ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  auto take = [this, target, reply = std::move(done)](const data::v1::Response& response) {
    // The response to a query has no version. If a late fill has cached another page than the one
    // that was read, the next recheck delivers it.
    const auto before = std::exchange(target->leased, LeasedVersion(*target));
    const bool is_probe = target->needs_probe && response.error() == data::v1::ERROR_NONE;
    if (is_probe && before.has_value() && before == target->leased)
      return reply(ResultOf(*target, absl::OkStatus()));
    target->pages = {};
    target->paced_bytes = 0;
    if (is_probe) return ReadPages(target, target->request.query().exclusive_start_key(), reply);
    const absl::StatusOr<bool> is_complete =
        AppendWatchedPage(target->request.query(), response, target->pages, target->paced_bytes);
    if (!is_complete.ok()) return reply(ResultOf(*target, is_complete.status()));
    const uint64_t bytes = response.page().ByteSizeLong();
    target->needs_probe = !*is_complete || bytes > kSmallResultBytesMax;
    if (!*is_complete) return ReadQuery(target, reply);
    reply(ResultOf(*target, target->Store(std::exchange(target->pages, {}), bytes)));
  };
  ReadLeased(*target, target->needs_probe ? ProbeOf(target->request) : target->request,
             std::move(take));
}

void WatchedReads::ReadPages(const TargetPointer& target, const std::string& start_key,
                             ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  data::v1::Request request = target->request;
  request.mutable_query()->set_exclusive_start_key(start_key);
  auto take = [this, target, reply = std::move(done)](const data::v1::Response& response) {
    const bool is_first = target->paced_bytes == 0;
    const absl::StatusOr<bool> is_last =
        AppendWatchedPage(target->request.query(), response, target->pages, target->paced_bytes);
    if (!is_last.ok()) return reply(ResultOf(*target, is_last.status()));
    if (!HasLeaseLasted(*target) && !(is_first && *is_last)) return ReadTornAgain(target, reply);
    if (!*is_last) return ReadPages(target, response.page().last_evaluated_key(), reply);
    target->needs_probe = target->paced_bytes > kSmallResultBytesMax / 2;
    reply(ResultOf(*target, target->Store(std::exchange(target->pages, {}), target->paced_bytes)));
  };
  router_.Execute(std::move(request), std::move(take));
}

void WatchedReads::ReadTornAgain(const TargetPointer& target, ReadDone done) {
  target->leased.reset();
  if (++target->torn_reads >= kTornReadsMax) return done(ResultOf(*target, WatchIsTorn()));
  executor_.PostAfter(kWatchPausePerByte * static_cast<int64_t>(target->paced_bytes),
                      [this, target, reply = std::move(done)] { ReadQuery(target, reply); });
}

// The items are copied and compared only if they, or the set of the live ones, have changed.
absl::StatusOr<WatchedResult> WatchedReads::ResultOf(Target& target, const absl::Status& read) {
  target.read_time = router_.Now() - target.read_began;
  target.has_changed = false;
  if (!read.ok()) {
    target.leased.reset();
    target.stored = target.latest = nullptr;
    target.pages = {};
    target.memory.Set(0);
    return explain_(read);
  }
  std::string attribute = target.expiry_attribute;
  const client::MapTable* const table = router_.map().FindTable(target.request.table_name());
  if (attribute.empty() && table != nullptr)
    attribute = table->description.schema().expiry_attribute();
  auto valid_ms = static_cast<double>(kWatchRecheck.count());
  std::vector<bool> is_live;
  for (const Item& item : target.stored->items) {
    const double left_ms = MillisToExpiry(item, attribute, clock_);
    if (left_ms > 0) valid_ms = std::min(valid_ms, left_ms);
    is_live.push_back(left_ms > 0);
  }
  if (target.is_live != is_live) {
    std::shared_ptr<const Snapshot> live = LiveItemsOf(target.stored, is_live);
    target.has_changed = target.latest == nullptr || *target.latest != *live;
    if (target.has_changed) target.latest = std::move(live);
    target.is_live = std::move(is_live);
  }
  return WatchedResult{target.latest, std::chrono::milliseconds(std::lround(valid_ms))};
}

Duration WatchedReads::RestLeft(const Target& target) const {
  return target.read_began + kWatchPausePerByte * static_cast<int64_t>(target.paced_bytes) -
         router_.Now();
}

void WatchedReads::WhenUncached(const std::string& key, const WatchedResult&,
                                std::function<void(bool)> done) {
  const TargetPointer& target = targets_.at(key);
  // A read that starts within the invalidation travels in the frame of its acknowledgement.
  const auto read_again = [this, key, target, done] {
    const Duration rest = RestLeft(*target);
    if (rest <= Duration(0)) return ReadNow(key);
    executor_.PostAfter(rest, [done] { done(true); });
  };
  const bool is_leased = target->leased.has_value() && !target->cache_key.empty() &&
                         cache_.watches().Add(target->cache_key, *target->leased, read_again);
  if (!is_leased && !MUTANT("watch-trusts-unleased-read")) done(false);
}

void WatchedReads::Forget(const std::string& key) {
  const auto target = targets_.extract(key);
  if (target.empty()) return;
  target.mapped()->is_forgotten = true;
  cache_.watches().Remove(target.mapped()->cache_key);
}

Duration WatchedReads::NextPause(const std::string& key, Duration previous) {
  const Target& target = *targets_.at(key);
  return std::max(
      PauseOfWatch(previous, target.latest == nullptr, target.has_changed, target.read_time),
      RestLeft(target));
}

}  // namespace ringleader::key_value
