#include "node/partition/state/range_hasher.h"

#include <algorithm>
#include <utility>

#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// So many bytes are hashed in the time that it takes to apply one, roughly.
constexpr uint64_t kHashedPerAppliedByte = 2;

// Holds the HashCursor. A hint, neither synced nor checksummed: any key is a place to go on from,
// and wrong counts change the pace for two passes, within hash_pause_min. It lies beside the
// database, as a record in it would be hashed by builds that don't know it.
constexpr absl::string_view kHashCursorFile = "hash-cursor";
constexpr uint64_t kHashCursorBytesMax = 16 << 10;  // more than any key has

}  // namespace

void RangeHasher::LoadCursor() {
  const std::string path = JoinPath(context_.state.store().directory(), kHashCursorFile);
  const auto bytes = ReadFile(context_.place.store.file_system, path, kHashCursorBytesMax);
  if (!bytes.ok()) return;
  if (auto cursor = DecodeHashCursor(*bytes); cursor.ok()) hash_cursor_ = *std::move(cursor);
}

void RangeHasher::MoveHashCursor(absl::string_view to) {
  if (to.empty()) hash_cursor_.ranges_before = std::exchange(hash_cursor_.ranges, 0);
  if (to == hash_cursor_.key) return;  // one range has it all
  hash_cursor_.key = std::string(to);
  const std::string path = JoinPath(context_.state.store().directory(), kHashCursorFile);
  const auto file = context_.place.store.file_system.OpenForWrite(path, WriteMode::kTruncate);
  absl::Status kept = file.ok() ? (*file)->Append(EncodeHashCursor(hash_cursor_)) : file.status();
  if (kept.ok()) kept = (*file)->Close();
  if (!kept.ok())
    LogWarning("partition ", context_.group, ": keeping the hash cursor: ", kept.ToString());
}

// Visits the replicated keys from `start` to before `limit` (empty: to the end) until `visit`
// returns false.
absl::Status RangeHasher::WalkReplicated(
    absl::string_view start, absl::string_view limit,
    absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit) {
  const std::string own = StateKey();
  const std::vector<model::KeyRange> gone = context_.state.UnreachableRanges();
  auto skip = gone.begin();
  const auto iterator = context_.state.store().NewIterator(false);
  iterator->Seek(leveldb::Slice(start.data(), start.size()));
  while (iterator->Valid()) {
    const absl::string_view key = ViewOf(iterator->key());
    if (!limit.empty() && key >= limit) break;
    while (skip != gone.end() && absl::string_view(skip->limit) <= key) ++skip;
    if (skip != gone.end() && skip->Contains(key)) {
      iterator->Seek(skip->limit);
      continue;
    }
    if (key != own && !visit(key, ViewOf(iterator->value()))) break;
    iterator->Next();
  }
  return context_.state.store().CheckIterator(*iterator);
}

absl::Status RangeHasher::HashRange(const model::KeyRange& range) {
  uint64_t hash = 0, bytes = 0;
  RETURN_IF_ERROR(
      WalkReplicated(range.start, range.limit, [&](absl::string_view key, absl::string_view value) {
        hash = model::Xxh64(key, hash);
        hash = model::Xxh64(value, hash);
        bytes += key.size() + value.size();
        return true;
      }));
  context_.state.store().AddReplayBytes(bytes / kHashedPerAppliedByte);
  ++hash_cursor_.ranges;
  MoveHashCursor(range.limit);
  context_.place.registry.Hashed(context_.group, {context_.state.applied_index(), hash});
  return absl::OkStatus();
}

// Data that is still in memtables counts only once a pass has met it.
int64_t RangeHasher::HashPaceMicros() const {
  const PartitionOptions& options = context_.place.options;
  const uint64_t ranges =
      std::max({context_.state.store().ApproximateBytes() / options.hash_bytes_max + 1,
                hash_cursor_.ranges + 1, hash_cursor_.ranges_before});
  const Duration pace =
      std::max(options.hash_pause_min, options.hash_pass / static_cast<int64_t>(ranges));
  return pace / std::chrono::microseconds(1);
}

absl::StatusOr<std::optional<model::KeyRange>> RangeHasher::NextRange(replication::Term term,
                                                                      int64_t elapsed_us) {
  const PartitionOptions& options = context_.place.options;
  if (options.hash_pass == Duration(0) || !context_.state.store().failure().ok() ||
      context_.state.store().damage().is_damaged())
    return std::nullopt;
  if (std::exchange(due_term_, term) != term) {
    // Each term starts at its own point of the pause. Partitions that started together then spread
    // out, and frequent elections do not prevent hashing.
    const uint64_t number = model::Xxh64(StateKey(), context_.group ^ (term << 32));
    const double fraction = static_cast<double>(number >> 11) / static_cast<double>(1ull << 53);
    due_us_ = elapsed_us + static_cast<int64_t>(fraction * static_cast<double>(HashPaceMicros()));
  }
  if (elapsed_us < due_us_) return std::nullopt;
  due_us_ = elapsed_us + HashPaceMicros();
  uint64_t keys = 0, bytes = 0;
  model::KeyRange range{hash_cursor_.key, ""};
  RETURN_IF_ERROR(
      WalkReplicated(range.start, "", [&](absl::string_view key, absl::string_view value) {
        if (keys >= options.hash_keys_max || bytes >= options.hash_bytes_max) {
          range.limit = std::string(key);
          return false;
        }
        ++keys;
        bytes += key.size() + value.size();
        return true;
      }));
  if (keys > 0) return range;
  MoveHashCursor("");  // the pass has reached the end
  return std::nullopt;
}

}  // namespace ringleader
