#include "gateway/redis/background/evictor.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/execution/own_jobs.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

constexpr Duration kEvictionCheckPeriod = std::chrono::milliseconds(500);
constexpr uint32_t kSampledKeys = 2000;
constexpr size_t kEvictedKeysMax = 128;  // in one transaction
constexpr double kEvictedShareMin = 0.2;
// The nodes measure a partition in a paced pass, and the sweeper removes pages before that.
constexpr uint64_t kMeasuredBytesPerMs = 512;
constexpr uint64_t kMeasurementDelayMs = 10'000;

// Takes "all" or "volatile", a number of bytes and keys. Replies with the bytes that it has freed.
absl::Status EvictKeys(Call& call) {
  ASSIGN_OR_RETURN(const int64_t wanted_bytes, IntegerOf(call[2]));
  size_t bytes = 0;
  for (size_t at = 3; at < call.size(); ++at) RETURN_IF_ERROR(call.Find(at).status());
  for (size_t at = 3; at < call.size() && std::cmp_less(bytes, wanted_bytes); ++at) {
    ASSIGN_OR_RETURN(const Value* const value, call.Find(at));
    if (value == nullptr || (value->expires_ms == 0 && call[1] != "all")) continue;
    bytes += StoredBytes(call[at], *value);
    call.keyspace.Erase(call.KeyAt(at));
    call.keyspace.SlotOf(call.KeyAt(at)).is_evicted = true;
    Notify(call.keyspace, 'e', "evicted", call.KeyAt(at));
  }
  return call.ReplyCount(bytes);
}

// Takes the key of the last measurement that has led to evictions, and the current measurement.
// Replies 1 if they differ.
absl::Status CompareMeasurements(Call& call) {
  ASSIGN_OR_RETURN(const std::string* const last, call.FindString(1));
  return call.ReplyInteger(last == nullptr || *last != call[2] ? 1 : 0);
}

std::string MeasurementKey(int database) { return absl::StrCat("{bus}evicted:", database); }

}  // namespace

void Evictor::Start() {
  uses_.Start();
  FindFullDatabase();
}

void Evictor::FindFullDatabase() {
  for (int step = 0; step < kDatabases && uses_.is_current(); ++step) {
    database_ = (database_ + 1) % kDatabases;
    const uint64_t bytes = state().bytes;
    const uint64_t limit = state().limit();
    if (!state().evicts_by_use() || limit == 0 || bytes <= limit) continue;
    excess_bytes_ = static_cast<int64_t>(bytes - limit + limit / 10);
    share_ =
        std::max(kEvictedShareMin, static_cast<double>(excess_bytes_) / static_cast<double>(bytes));
    cursor_ = kCursorMark + engine_.random.Below(kCursorMark);
    measurement_ = absl::StrCat(bytes, "/", limit);
    return TryRound();
  }
  SearchLater();
}

void Evictor::SearchLater() {
  engine_.executor.PostAfter(kEvictionCheckPeriod, [this] { FindFullDatabase(); });
}

void Evictor::TryRound() {
  static constexpr Command kCompare = {"compare", 3, kReads, CompareMeasurements};
  RunOwnJob(scheduler_, kMessageDatabase,
            {{&kCompare, {"compare", MeasurementKey(database_), measurement_}}},
            [this](const absl::StatusOr<int64_t>& is_new) {
              if (is_new.value_or(0) == 0) return SearchLater();
              RunOwnJob(scheduler_, kMessageDatabase, {LockRequest(/*only_if_free=*/true)},
                        [this](const absl::StatusOr<int64_t>& is_set) {
                          is_set.value_or(0) == 1 ? Sample() : SearchLater();
                        });
            });
}

Request Evictor::LockRequest(bool only_if_free) {
  const uint64_t partition_bytes = state().bytes / engine_.store.shared().partitions;
  Arguments command = {"set", absl::StrCat("{bus}evicting:", database_), "", "px",
                       absl::StrCat(kMeasurementDelayMs + partition_bytes / kMeasuredBytesPerMs)};
  if (only_if_free) command.emplace_back("nx");
  return RequestOf(std::move(command));
}

// A sample ends when it is full, or when it has passed the end of the database twice.
void Evictor::Sample() {
  engine_.store.Scan(database_, cursor_, kSampledKeys, [this](absl::StatusOr<Store::Page> page) {
    if (!page.ok()) return EndRound();
    const bool takes_all = state().policy == EvictionPolicy::kAllKeysLru;
    for (ItemSummary& each : page->keys) {
      if (takes_all || each.expires_ms != 0) sample_.push_back(std::move(each.key));
    }
    cursor_ = page->cursor;
    const bool has_seen_all = cursor_ == 0 && std::exchange(has_wrapped_, true);
    has_seen_all || sample_.size() >= kSampledKeys ? ChooseVictims() : Sample();
  });
}

void Evictor::ChooseVictims() {
  has_wrapped_ = false;
  if (sample_.empty()) return EndRound();
  std::vector<std::pair<uint32_t, std::string>> used;
  for (std::string& name : std::exchange(sample_, {}))
    used.emplace_back(engine_.store.shared().recency.LastUse(HashOf({database_, name})),
                      std::move(name));
  std::sort(used.begin(), used.end());
  used.erase(std::unique(used.begin(), used.end()), used.end());
  for (auto left = static_cast<size_t>(std::ceil(share_ * static_cast<double>(used.size())));
       left > 0; --left)
    sample_.push_back(std::move(used[left - 1].second));
  RunOwnJob(
      scheduler_, kMessageDatabase, {LockRequest(/*only_if_free=*/false)},
      [this](const absl::StatusOr<int64_t>& is_set) { is_set.ok() ? EvictNext() : EndRound(); });
}

void Evictor::EvictNext() {
  static constexpr Command kEvict = {"evict", -4, kWrites, EvictKeys, {3, -1}};
  if (excess_bytes_ <= 0 || !state().evicts_by_use() || state().limit() == 0 ||
      state().bytes <= state().limit() - state().limit() / 10) {
    return EndRound();
  }
  if (sample_.empty()) return Sample();
  const size_t count = std::min(batch_, sample_.size());
  Arguments command = {"evict", state().policy == EvictionPolicy::kAllKeysLru ? "all" : "volatile",
                       absl::StrCat(excess_bytes_)};
  command.insert(command.end(), sample_.rbegin(), sample_.rbegin() + static_cast<int64_t>(count));
  RunOwnJob(scheduler_, database_, {{&kEvict, std::move(command)}},
            [this, count](const absl::StatusOr<int64_t>& bytes) {
              // Large values may not fit one transaction.
              batch_ = bytes.ok() ? std::min(2 * batch_, kEvictedKeysMax) : 1;
              if (!bytes.ok()) return count == 1 ? EndRound() : EvictNext();
              excess_bytes_ -= *bytes;
              has_freed_ |= *bytes > 0;
              sample_.resize(sample_.size() - count);
              EvictNext();
            });
}

void Evictor::EndRound() {
  sample_.clear();
  has_wrapped_ = false;
  std::vector<Request> requests = {LockRequest(/*only_if_free=*/false)};
  // The same size may also come about again, so the note ends after an hour.
  if (std::exchange(has_freed_, false))
    requests.push_back(RequestOf({"set", MeasurementKey(database_), measurement_, "ex", "3600"}));
  RunOwnJob(scheduler_, kMessageDatabase, std::move(requests),
            [this](const absl::StatusOr<int64_t>&) { SearchLater(); });
}

}  // namespace ringleader::redis
