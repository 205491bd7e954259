#include "node/storage/reclaimer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/mutex.h"
#include "common/probes/rare_branches.h"
#include "node/storage/database/database.h"
#include "node/storage/key_numbers.h"

namespace ringleader {
namespace {

constexpr size_t kRangeIdBytes = 1 + kKeyNumberBytes;
// A sample may read the disk, so a long run of deletes is sampled more rarely.
constexpr uint64_t kDeletesPerSample = 16;
constexpr uint64_t kLongRunDeletes = 1024;
constexpr uint64_t kLongRunDeletesPerSample = 128;
// A range is compacted when at least this much, and a quarter of the range, is deleted.
constexpr uint64_t kDeletedBytesMin = 256 << 10;
constexpr uint64_t kLiveBytesPerDeleted = 4;
// While the deletes go on, it must free as much as it rewrites, unless the disk is nearly full.
constexpr uint64_t kLiveBytesPerDeletedSoFar = 2;
// Deletes come in bursts, so a range is judged this long after its first one.
constexpr Duration kDeletesSettle = std::chrono::seconds(5);
constexpr size_t kQueuedRangesMax = 1 << 16;
// LevelDB rewrites up to ten neighbouring files with each one. A failed compaction would stop the
// database, so none starts with less free space.
constexpr uint64_t kReclaimFreeBytesMin = 24 << 20;

// The id and the token, or the stream and the sequence.
using KeyPosition = unsigned __int128;

KeyPosition PositionOfKey(std::string key) {
  key.resize(model::kKeyPrefixBytes);
  return KeyPosition{KeyNumberAt(key, 1)} << 64 | KeyNumberAt(key, kRangeIdBytes);
}

std::string KeyAtPosition(char space, KeyPosition position) {
  std::string key = NumberedKey(space, static_cast<uint64_t>(position >> 64));
  AppendKeyNumber(static_cast<uint64_t>(position), key);
  return key;
}

// Makes a table file that spans two keys, which cannot exist.
bool FlushMarks(Database& database, const std::string& first, const std::string& last) {
  leveldb::WriteBatch marks;
  marks.Delete(first);
  marks.Delete(last);
  return database.Write(marks).ok() && database.Flush().ok();
}

// LevelDB never rewrites a file of the deepest level by itself, although it may hold deletions. A
// newer file that spans the range makes it do so.
void CompactFully(Database& database, const model::KeyRange& range) {
  const std::string last = range.limit + '\0';
  if (database.Flush().ok() && FlushMarks(database, range.start + '\0', last))
    database.Compact(range.start, last);
}

// Only level 0 has the first key, so the compaction goes no deeper. Each other file of that level
// has the store's state, which lies between the two keys.
void EmptyLevelZero(Database& database) {
  const std::string first(1, '\0');
  if (FlushMarks(database, first, "\2")) database.Compact(first, first);
}

}  // namespace

struct Reclaimer::Running {
  enum class Phase : uint8_t { kIdle, kPosted, kCompacting, kClosed };
  Mutex mutex;
  Condition changed;
  Phase phase ABSL_GUARDED_BY(mutex) = Phase::kIdle;

  bool Change(Phase from, Phase to) {
    MutexLock lock(mutex);
    if (phase != from) return false;
    phase = to;
    changed.NotifyAll();
    return true;
  }
};

Reclaimer::Reclaimer(Database& database, Executor& executor, const Clock& clock)
    : database_(database),
      executor_(executor),
      clock_(clock),
      running_(std::make_shared<Running>()) {}

Reclaimer::~Reclaimer() {
  MutexLock lock(running_->mutex);
  while (running_->phase == Running::Phase::kCompacting) running_->changed.Wait(lock);
  running_->phase = Running::Phase::kClosed;
}

bool Reclaimer::IsIdle() const {
  MutexLock lock(running_->mutex);
  return queue_.empty() && !empties_level_zero_ && running_->phase == Running::Phase::kIdle;
}

bool Reclaimer::IsCompacting() const {
  MutexLock lock(running_->mutex);
  return running_->phase == Running::Phase::kCompacting;
}

void Reclaimer::Deleting(absl::string_view key) {
  if (key.size() < model::kKeyPrefixBytes ||
      key.front() < static_cast<char>(model::KeySpace::kItem))
    return;
  auto found = deleted_.find(key.substr(0, kRangeIdBytes));
  if (found == deleted_.end()) {
    const Deleted first{.keys = {std::string(key), std::string(key)}, .since = clock_.Now()};
    found = deleted_.emplace(key.substr(0, kRangeIdBytes), first).first;
  }
  Deleted& deleted = found->second;
  if (key < deleted.keys.start) deleted.keys.start = std::string(key);
  if (key > deleted.keys.limit) deleted.keys.limit = std::string(key);
  const uint64_t period =
      deleted.count < kLongRunDeletes ? kDeletesPerSample : kLongRunDeletesPerSample;
  if (deleted.count++ % period == 0) {
    std::string value;
    const bool exists = database_.Get(key, &value, /*fill_cache=*/false).ok();
    deleted.sampled_bytes = exists ? value.size() : 0;
  }
  deleted.bytes += key.size() + deleted.sampled_bytes;
}

void Reclaimer::Request(const model::KeyRange& range) {
  if (!range.start.empty() && range.start.front() >= static_cast<char>(model::KeySpace::kItem) &&
      queue_.size() < kQueuedRangesMax) {
    queue_.push_back(range);
  }
}

void Reclaimer::QueueWorthwhile(uint64_t free_bytes, bool is_disk_tight) {
  const Instant now = clock_.Now();
  for (auto next = deleted_.begin(); next != deleted_.end();) {
    const auto current = next++;
    Deleted& deleted = current->second;
    if (deleted.bytes < kDeletedBytesMin || WaiterElapsed(deleted.since, now) < kDeletesSettle)
      continue;
    deleted.since = now;
    const uint64_t bytes = database_.TableBytes(deleted.keys.start, deleted.keys.limit);
    const bool goes_on = std::exchange(deleted.judged_count, deleted.count) != deleted.count;
    const bool may_wait = goes_on && !is_disk_tight && free_bytes > bytes + kPieceBytes;
    if (deleted.bytes * (may_wait ? kLiveBytesPerDeletedSoFar : kLiveBytesPerDeleted) < bytes)
      continue;
    queue_.push_back(std::move(deleted.keys));
    deleted_.erase(current);
  }
}

// The items of one partition key cannot be told apart here, so they are always one piece.
model::KeyRange Reclaimer::TakePiece(uint64_t bytes_max) {
  model::KeyRange& rest = queue_.front();
  model::KeyRange piece = rest;
  const KeyPosition low = PositionOfKey(rest.start);
  KeyPosition high =
      rest.limit.front() == rest.start.front() ? PositionOfKey(rest.limit) : ~KeyPosition{0};
  while (high > low && high - low > 1 &&
         database_.TableBytes(piece.start, piece.limit) > bytes_max) {
    high = low + (high - low) / 2;
    piece.limit = KeyAtPosition(rest.start.front(), high);
  }
  if (piece.limit == rest.limit) {
    queue_.pop_front();
  } else {
    rest.start = piece.limit;
  }
  return piece;
}

void Reclaimer::Advance(uint64_t free_bytes, bool is_disk_tight) {
  if (queue_.empty()) QueueWorthwhile(free_bytes, is_disk_tight);
  if ((queue_.empty() && !empties_level_zero_) || free_bytes < kReclaimFreeBytesMin ||
      !running_->Change(Running::Phase::kIdle, Running::Phase::kPosted)) {
    return;
  }
  std::optional<model::KeyRange> piece;
  if (!std::exchange(empties_level_zero_, false)) {
    RARE_BRANCH("store: deleted keys are compacted");
    piece = TakePiece(std::min(kPieceBytes, free_bytes / 4));
  }
  executor_.Post([running = running_, &database = database_, piece] {
    if (!running->Change(Running::Phase::kPosted, Running::Phase::kCompacting)) return;
    piece.has_value() ? CompactFully(database, *piece) : EmptyLevelZero(database);
    running->Change(Running::Phase::kCompacting, Running::Phase::kIdle);
  });
}

}  // namespace ringleader
