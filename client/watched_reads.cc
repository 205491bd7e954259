#include "client/watched_reads.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "client/client_request.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"

namespace ringleader::key_value {
namespace {

constexpr uint64_t kWatchCacheBytes = 32 << 20;
// The pause between reads without a lease grows from the first to the second, or to the third
// while the reads fail.
constexpr Duration kUnleasedPauseMin = std::chrono::microseconds(500);
constexpr Duration kUnleasedPauseMax = std::chrono::milliseconds(250);
constexpr Duration kFailedPauseMax = std::chrono::seconds(1);
constexpr Duration kWriteTimeMax = std::chrono::milliseconds(50);
// A step of the time of day or a change of the table's schema ends no lease, so a leased result is
// read again this often. That read is a cache hit.
constexpr double kRecheckMs = 1000;

absl::StatusOr<Snapshot> SnapshotOf(const data::v1::Request& request,
                                    const data::v1::Response& response) {
  Snapshot snapshot;
  if (request.has_get()) {
    ASSIGN_OR_RETURN(ReadResult read, client::ReadResultOf(response));
    snapshot.version = read.version();
    if (read.found) snapshot.items.push_back(std::move(read.item));
    return snapshot;
  }
  ASSIGN_OR_RETURN(QueryPage page, client::QueryPageOf(response));
  if (!page.last_key.empty() && page.scanned_count != request.query().limit()) {
    return MakeError(
        ErrorKind::kValidation,
        "the watched query reads more than one page of 1 MiB; narrow it, or set a limit");
  }
  snapshot.items = std::move(page.items);
  return snapshot;
}

}  // namespace

double MillisToExpiry(const Item& item, absl::string_view attribute, const Clock& clock) {
  const AttributeValue* const expiry = item.Find(attribute);
  if (expiry == nullptr || !expiry->is_number()) return HUGE_VAL;
  // A bucket's conditions count whole milliseconds too, so they agree with its reads.
  const int64_t now_ms = clock.WallMicros() / 1000;
  const double left_ms =
      std::round(expiry->number().ToDouble() * 1000) - static_cast<double>(now_ms);
  return left_ms < -kExpiredForMsMax ? HUGE_VAL : left_ms;
}

std::string WatchKeyOf(data::v1::Request read) {
  read.clear_timeout_ms();
  if (read.has_query()) read.mutable_query()->set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  std::string key;
  {
    google::protobuf::io::StringOutputStream bytes(&key);
    google::protobuf::io::CodedOutputStream stream(&bytes);
    stream.SetSerializationDeterministic(true);
    if (!read.SerializeToCodedStream(&stream)) return "";
  }
  return key;
}

WatchedReads::WatchedReads(client::RequestSender& router, Network& network, Executor& executor,
                           Clock& clock, Random random, const std::string& name)
    : LeaseWatcher(executor),
      router_(router),
      executor_(executor),
      clock_(clock),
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
  if (is_closed_) return;
  const auto [found, is_new] = targets_.try_emplace(key);
  if (is_new) found->second = std::make_shared<Target>();
  const std::shared_ptr<Target> target = found->second;
  target->read = ++reads_;
  if (target->latest == nullptr && !target->request.ParseFromString(key)) {
    return done(MakeError(ErrorKind::kValidation,
                          "a name or an expression of the watch is not valid UTF-8"));
  }
  cache_.watches().Remove(target->cache_key);
  target->cache_key = cache_.keys().KeyOfRead(target->request).value_or("");
  if (!target->cache_key.empty()) cache_.watches().Want(target->cache_key);
  cache_.Execute(target->request, [this, target, began = router_.Now(),
                                   reply = std::move(done)](const data::v1::Response& response) {
    target->read_time = router_.Now() - began;
    reply(TakeResponse(*target, response));
  });
}

absl::StatusOr<WatchedResult> WatchedReads::TakeResponse(Target& target,
                                                         const data::v1::Response& response) {
  const std::shared_ptr<const Snapshot> before = std::exchange(target.latest, nullptr);
  target.has_changed = false;
  ASSIGN_OR_RETURN(Snapshot snapshot, SnapshotOf(target.request, response));
  const uint64_t stored_version = snapshot.version.number();
  double valid_ms = kRecheckMs;
  if (const client::MapTable* const table = router_.map().FindTable(target.request.table_name())) {
    std::erase_if(snapshot.items, [&](const Item& item) {
      const double left_ms =
          MillisToExpiry(item, table->description.schema().expiry_attribute(), clock_);
      if (left_ms > 0) valid_ms = std::min(valid_ms, left_ms);
      return left_ms <= 0;
    });
  }
  if (snapshot.items.empty()) snapshot.version = {};
  target.has_changed = before == nullptr || *before != snapshot;
  target.latest =
      target.has_changed ? std::make_shared<const Snapshot>(std::move(snapshot)) : before;
  return WatchedResult{target.latest, stored_version,
                       std::chrono::milliseconds(std::lround(valid_ms))};
}

void WatchedReads::WhenUncached(const std::string& key, const WatchedResult& result,
                                std::function<void(bool)> done) {
  Target& target = *targets_.at(key);
  // A read before the commit gets no lease, and the reads of many watchers would delay that commit.
  const auto after_write = [this, shared = targets_.at(key), done] {
    shared->was_invalidated = true;
    executor_.PostAfter(shared->write_time, [done] { done(true); });
  };
  const auto held = cache_.memory().Peek(target.cache_key);
  // The response to a query has no version. If a late fill has cached another page than the one
  // that was read, the next recheck delivers it.
  const bool is_leased =
      held.has_value() &&
      cache_.watches().Add(target.cache_key,
                           target.request.has_get() ? result.stored_version : held->version,
                           after_write);
  if (std::exchange(target.was_invalidated, false)) {
    target.write_time =
        is_leased ? target.write_time * 4 / 5
                  : std::clamp(target.write_time * 3 / 2, kUnleasedPauseMin, kWriteTimeMax);
  }
  if (!is_leased && !MUTANT("watch-trusts-unleased-read")) done(false);
}

void WatchedReads::Forget(const std::string& key) {
  if (const auto target = targets_.extract(key))
    cache_.watches().Remove(target.mapped()->cache_key);
}

Duration WatchedReads::NextPause(const std::string& key, Duration previous) {
  const Target& target = *targets_.at(key);
  if (target.latest == nullptr)
    return std::clamp(2 * previous, kFailedPauseMax / 16, kFailedPauseMax);
  const Duration pause = target.has_changed ? Duration(0) : previous * 3 / 2;
  return std::clamp(std::max(pause, target.read_time), kUnleasedPauseMin, kUnleasedPauseMax);
}

}  // namespace ringleader::key_value
