#include "client/watched_reads.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client_request.h"
#include "client/errors.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "model/codec/key_codec.h"

namespace ringleader::key_value {
namespace {

constexpr uint64_t kWatchCacheBytes = 32 << 20;
// The pause between reads without a lease grows from the first to the second, or to the third
// while the reads fail.
constexpr Duration kUnleasedPauseMin = std::chrono::microseconds(500);
constexpr Duration kUnleasedPauseMax = std::chrono::milliseconds(250);
constexpr Duration kFailedPauseMax = std::chrono::seconds(1);
// A query is read again at each write of its collection. A pause keeps that below 10 MB a second.
constexpr Duration kPausePerByte = std::chrono::nanoseconds(100);
constexpr uint64_t kWatchedBytesMax = 32 << 20;
constexpr int kTornReadsMax = 8;
// Above this size, reading a prefix costs more than the round trip of a probe.
constexpr uint64_t kSmallPrefixBytesMax = 8 << 10;
// A step of the time of day or a change of the table's schema ends no lease, so a leased result is
// read again this often. That read is a cache hit.
constexpr double kRecheckMs = 1000;

absl::Status WatchIsTooLarge() {
  return MakeError(ErrorKind::kValidation, "the watch reads more than 32 MiB; narrow it");
}

data::v1::Request ProbeOf(data::v1::Request query) {
  query.mutable_query()->set_limit(1);
  query.mutable_query()->set_count_only(query.query().expressions().projection().empty() &&
                                        !query.query().all_attributes());
  return query;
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

std::optional<int64_t> ExpiryMillis(const Item& item, absl::string_view attribute,
                                    const Clock& clock) {
  const AttributeValue* const expiry = item.Find(attribute);
  if (expiry == nullptr || !expiry->is_number()) return std::nullopt;
  // A bucket's conditions count whole milliseconds too, so they agree with its reads.
  const int64_t oldest_ms = clock.WallMicros() / 1000 - kExpiredForMsMax;
  const double at_ms = std::round(expiry->number().ToDouble() * 1000);
  if (at_ms < static_cast<double>(oldest_ms) || at_ms > 0x1p62) return std::nullopt;
  return static_cast<int64_t>(at_ms);
}

double MillisToExpiry(const Item& item, absl::string_view attribute, const Clock& clock) {
  const std::optional<int64_t> at_ms = ExpiryMillis(item, attribute, clock);
  if (!at_ms.has_value()) return HUGE_VAL;
  const int64_t left_ms = *at_ms - clock.WallMicros() / 1000;
  return static_cast<double>(left_ms);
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

WatchedReads::WatchedReads(client::RequestSender& router, Network& network, Executor& executor,
                           Clock& clock, Random random, const std::string& name,
                           uint64_t prefix_bytes_max, Explain explain)
    : LeaseWatcher(executor),
      router_(router),
      executor_(executor),
      clock_(clock),
      prefix_bytes_max_(prefix_bytes_max),
      explain_(std::move(explain)),
      cache_({.bytes_max = kWatchCacheBytes, .name = name}, router, network, executor, clock,
             random) {
  cache_.Start();
}

// A read that is already under way may miss a write that the caller has seen, so it is skipped.
void WatchedReads::Follow(const std::string& key, uint64_t id, Receiver receiver) {
  Add(key, id,
      [this, key, earlier = reads_,
       receive = std::move(receiver)](const absl::StatusOr<WatchedResult>& result) {
        if (!absl::IsCancelled(result.status()) && targets_.at(key)->read > earlier)
          receive(result);
        return true;
      });
}

void WatchedReads::Close(Task done) {
  is_closed_ = true;
  cache_.Leave([this, left = std::move(done)]() mutable {
    cache_.Shutdown();
    left();
  });
}

void WatchedReads::Read(const std::string& key, ReadDone done) {
  const auto [found, is_new] = targets_.try_emplace(key);
  if (is_new) found->second = std::make_shared<Target>();
  const TargetPointer target = found->second;
  target->read = ++reads_;
  target->read_began = router_.Now();
  target->torn_reads = 0;
  if (target->prefix.has_value()) target->stored_bytes = 0;
  if (target->latest == nullptr) {
    const size_t separator = key.find('\n');
    if (key.empty() || !target->request.ParseFromString(key.substr(separator + 1))) {
      return done(MakeError(ErrorKind::kValidation,
                            "a name or an expression of the watch is not valid UTF-8"));
    }
    target->expiry_attribute = key.substr(0, separator);
    if (target->request.has_query() && separator > 0 && !target->prefix.has_value())
      target->prefix.emplace();
  }
  ReadLeased(target, std::move(done));
}

std::optional<uint64_t> WatchedReads::LeasedVersion(const Target& target) const {
  const auto held = cache_.memory().Peek(target.cache_key);
  return held.has_value() && !held->is_over ? std::optional(held->version) : std::nullopt;
}

// A fill that follows an invalidation waits at the leader for the write, and gets the new value.
void WatchedReads::ReadLeased(const TargetPointer& target, ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  data::v1::Request request = target->needs_probe ? ProbeOf(target->request) : target->request;
  request.set_awaits_write(true);
  cache_.watches().Remove(target->cache_key);
  const std::string cache_key = cache_.keys().KeyOfRead(request).value_or("");
  if (std::exchange(target->cache_key, cache_key) != cache_key) target->leased.reset();
  if (!cache_key.empty()) cache_.watches().Want(cache_key);
  cache_.Execute(std::move(request), [this, target,
                                      reply = std::move(done)](const data::v1::Response& response) {
    if (target->request.has_get()) return reply(ResultOf(*target, TakeItem(*target, response)));
    // The response to a query has no version. If a late fill has cached another page than the one
    // that was read, the next recheck delivers it.
    const auto before = std::exchange(target->leased, LeasedVersion(*target));
    const bool is_probe = target->needs_probe && response.error() == data::v1::ERROR_NONE;
    if (is_probe && before.has_value() && before == target->leased)
      return reply(ResultOf(*target, absl::OkStatus()));
    target->stored = {};
    target->stored_bytes = 0;
    if (target->prefix.has_value())
      return is_probe ? ReadPrefix(target, "", reply) : TakeSmallPrefix(target, response, reply);
    if (is_probe) return ReadPages(target, target->request.query().exclusive_start_key(), reply);
    const absl::StatusOr<bool> is_complete =
        AppendWatchedPage(target->request.query(), response, target->stored, target->stored_bytes);
    if (is_complete.ok()) {
      target->needs_probe =
          !*is_complete || response.page().ByteSizeLong() > client::kCachedPageBytesMax;
    }
    if (!is_complete.value_or(true)) return ReadLeased(target, reply);
    reply(ResultOf(*target, is_complete.status()));
  });
}

void WatchedReads::ReadPages(const TargetPointer& target, const std::string& start_key,
                             ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  data::v1::Request request = target->request;
  request.mutable_query()->set_exclusive_start_key(start_key);
  router_.Execute(std::move(request),
                  [this, target, reply = std::move(done)](const data::v1::Response& response) {
                    const bool is_first = target->stored_bytes == 0;
                    const absl::StatusOr<bool> is_last = AppendWatchedPage(
                        target->request.query(), response, target->stored, target->stored_bytes);
                    if (!is_last.ok()) return reply(ResultOf(*target, is_last.status()));
                    if (!HasLeaseLasted(*target) && !(is_first && *is_last))
                      return ReadTornAgain(target, reply);
                    if (!*is_last)
                      return ReadPages(target, response.page().last_evaluated_key(), reply);
                    target->needs_probe = target->stored_bytes > client::kCachedPageBytesMax / 2;
                    reply(ResultOf(*target, absl::OkStatus()));
                  });
}

bool WatchedReads::HasLeaseLasted(const Target& target) const {
  return (target.leased.has_value() && target.leased == LeasedVersion(target)) ||
         MUTANT("watch-joins-torn-pages");
}

void WatchedReads::ReadTornAgain(const TargetPointer& target, ReadDone done) {
  target->leased.reset();
  if (++target->torn_reads < kTornReadsMax) {
    executor_.PostAfter(kPausePerByte * static_cast<int64_t>(target->stored_bytes),
                        [this, target, reply = std::move(done)] { ReadLeased(target, reply); });
    return;
  }
  done(ResultOf(*target, MakeError(ErrorKind::kThrottled,
                                   "a watch of more than 1 MiB has not read one state, because "
                                   "the writes were too frequent; narrow it")));
}

void WatchedReads::TakeSmallPrefix(const TargetPointer& target, const data::v1::Response& response,
                                   ReadDone done) {
  if (response.error() == data::v1::ERROR_NONE &&
      (response.page().ByteSizeLong() > kSmallPrefixBytesMax ||
       !response.page().last_evaluated_key().empty())) {
    target->needs_probe = true;
    target->leased.reset();
    return ReadLeased(target, std::move(done));
  }
  target->position.Clear();
  target->prefix->Restage(/*replaces=*/true);
  done(ResultOf(*target, StagePage(*target, response)));
}

absl::Status WatchedReads::StagePage(Target& target, const data::v1::Response& response) {
  RETURN_IF_ERROR(client::StatusOfResponse(response));
  RETURN_IF_ERROR(target.prefix->Stage(response.page(), clock_));
  target.stored_bytes += response.page().ByteSizeLong();
  if (target.prefix->bytes() > kWatchedBytesMax) return WatchIsTooLarge();
  if (!target.needs_probe || response.page().only_changes()) return absl::OkStatus();
  uint64_t memory = 0;
  for (const auto& [key, each] : targets_) memory += each->prefix ? each->prefix->memory() : 0;
  if (memory <= prefix_bytes_max_) return absl::OkStatus();
  return MakeError(ErrorKind::kThrottled, "this server has no memory left for watches of prefixes");
}

// A read without a start key asks for the changes since the position. If the node has forgotten
// that, it sends the first of all pages instead, with a new position.
void WatchedReads::ReadPrefix(const TargetPointer& target, const std::string& start_key,
                              ReadDone done) {
  if (is_closed_ || target->is_forgotten) return;
  data::v1::Request request = target->request;
  request.set_wants_time(true);
  request.mutable_query()->set_exclusive_start_key(start_key);
  *request.mutable_query()->mutable_since() = target->position;
  router_.Execute(std::move(request),
                  [this, target, is_first = start_key.empty(),
                   reply = std::move(done)](const data::v1::Response& response) {
                    const data::v1::Page& page = response.page();
                    if (is_first && response.error() == data::v1::ERROR_NONE) {
                      if (!page.only_changes() && target->stored_bytes > 0) {
                        target->position.Clear();
                        return ReadTornAgain(target, reply);
                      }
                      if (!page.only_changes()) target->prefix->Restage(/*replaces=*/true);
                      target->position = page.position();
                    }
                    if (const absl::Status staged = StagePage(*target, response); !staged.ok())
                      return reply(ResultOf(*target, staged));
                    if (!page.last_evaluated_key().empty())
                      return ReadPrefix(target, page.last_evaluated_key(), reply);
                    if (page.more_changes()) return ReadPrefix(target, "", reply);
                    if (!is_first && !HasLeaseLasted(*target))
                      return target->position.series() == 0 ? ReadTornAgain(target, reply)
                                                            : ReadPrefix(target, "", reply);
                    reply(ResultOf(*target, absl::OkStatus()));
                  });
}

WatchedResult WatchedReads::CommitPrefix(Target& target) {
  PrefixState& prefix = *target.prefix;
  prefix.Commit(clock_);
  target.has_changed = !prefix.changed().empty();
  target.latest = std::make_shared<const Snapshot>();
  const int64_t now_ms = clock_.WallMicros() / 1000;
  const int64_t valid_ms = std::min<int64_t>(prefix.next_expiry_ms().value_or(INT64_MAX) - now_ms,
                                             static_cast<int64_t>(kRecheckMs));
  return {target.latest, std::chrono::milliseconds(valid_ms), &prefix};
}

absl::Status WatchedReads::TakeItem(Target& target, const data::v1::Response& response) const {
  ASSIGN_OR_RETURN(ReadResult read, client::ReadResultOf(response));
  if (read.incarnation == 0 && !target.cache_key.empty())
    read.incarnation = cache_.keys().IncarnationOf(model::TableInKey(target.cache_key));
  target.leased = read.found ? read.item_version : 0;
  target.stored = {.version = read.version()};
  if (read.found) target.stored.items.push_back(std::move(read.item));
  return absl::OkStatus();
}

absl::StatusOr<WatchedResult> WatchedReads::ResultOf(Target& target, const absl::Status& read) {
  const std::shared_ptr<const Snapshot> before = std::exchange(target.latest, nullptr);
  target.read_time = router_.Now() - target.read_began;
  target.has_changed = false;
  if (!read.ok()) {
    target.leased.reset();
    target.position.Clear();
    if (target.prefix.has_value()) target.prefix->Restage(/*replaces=*/false);
    return explain_(read);
  }
  if (target.prefix.has_value()) return CommitPrefix(target);
  Snapshot snapshot = target.needs_probe ? target.stored : std::exchange(target.stored, {});
  std::string attribute = target.expiry_attribute;
  const client::MapTable* const table = router_.map().FindTable(target.request.table_name());
  if (attribute.empty() && table != nullptr)
    attribute = table->description.schema().expiry_attribute();
  double valid_ms = kRecheckMs;
  std::erase_if(snapshot.items, [&](const Item& item) {
    const double left_ms = MillisToExpiry(item, attribute, clock_);
    if (left_ms > 0) valid_ms = std::min(valid_ms, left_ms);
    return left_ms <= 0;
  });
  if (snapshot.items.empty()) snapshot.version = {};
  target.has_changed = before == nullptr || *before != snapshot;
  target.latest =
      target.has_changed ? std::make_shared<const Snapshot>(std::move(snapshot)) : before;
  return WatchedResult{target.latest, std::chrono::milliseconds(std::lround(valid_ms))};
}

Duration WatchedReads::RestLeft(const Target& target) const {
  return target.read_began + kPausePerByte * static_cast<int64_t>(target.stored_bytes) -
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
  if (target.latest == nullptr) {
    return std::max(std::clamp(2 * previous, kFailedPauseMax / 16, kFailedPauseMax),
                    RestLeft(target));
  }
  const Duration pause = target.has_changed ? Duration(0) : previous * 3 / 2;
  return std::max(
      std::clamp(std::max(pause, target.read_time), kUnleasedPauseMin, kUnleasedPauseMax),
      RestLeft(target));
}

}  // namespace ringleader::key_value
