#include "node/storage/database/write_buffer.h"

#include <algorithm>
#include <array>
#include <bit>
#include <new>
#include <utility>

#include "common/base/check.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// Inserting this many takes a few milliseconds, for which a write or a read waits.
constexpr size_t kAppendedMax = 8192;
// The blocks grow with the buffer, so that an idle database stays small.
constexpr size_t kBufferBlockBytesMin = 4 << 10;
constexpr size_t kBufferBlockBytesMax = 64 << 10;
constexpr size_t kTreeBytesPerKey = 34;  // with its filter

}  // namespace

WriteBuffer::Head::Head(absl::string_view key) {
  static_assert(std::endian::native == std::endian::little);
  std::array<uint64_t, 2> words{};
  key.copy(reinterpret_cast<char*>(words.data()), sizeof(words));
  high = __builtin_bswap64(words[0]);
  low = __builtin_bswap64(words[1]);
}

char* WriteBuffer::Allocate(size_t bytes) {
  bytes = (bytes + alignof(Version) - 1) / alignof(Version) * alignof(Version);
  if (bytes > free_bytes_) {
    const size_t usual = std::clamp(block_bytes_ / 16, kBufferBlockBytesMin, kBufferBlockBytesMax);
    const size_t size = bytes > usual / 4 ? bytes : usual;
    char* const block = blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(size)).get();
    block_bytes_ += size;
    if (size == bytes) return block;
    free_ = block;
    free_bytes_ = size;
  }
  free_bytes_ -= bytes;
  free_ += bytes;
  return free_ - bytes;
}

uint64_t WriteBuffer::Add(const leveldb::WriteBatch& batch) {
  MutexLock lock(mutex_);
  const uint32_t before = sequence_;
  ForEachWrite(batch, [this](absl::string_view key, absl::string_view value, bool is_deletion)
                          ABSL_NO_THREAD_SAFETY_ANALYSIS { Append(key, value, is_deletion); });
  return batch.ApproximateSize() + (sequence_ - before) * (sizeof(Version) + kTreeBytesPerKey);
}

void WriteBuffer::Append(absl::string_view key, absl::string_view value, bool is_deletion) {
  char* const place = Allocate(sizeof(Version) + key.size() + value.size());
  std::ranges::copy(value, std::ranges::copy(key, place + sizeof(Version)).out);
  appended_.push_back(
      {Head(key), new (place) Version{.sequence = ++sequence_,
                                      .key_bytes = static_cast<uint32_t>(key.size()),
                                      .value_bytes = static_cast<uint32_t>(value.size()),
                                      .is_deletion = is_deletion}});
  if (appended_.size() < kAppendedMax) return;
  InsertAppended();
  appended_.shrink_to_fit();
}

// The sort keeps the versions of a key in their order, and the hint often saves the search.
void WriteBuffer::InsertAppended() {
  if (appended_.size() > 1) std::stable_sort(appended_.begin(), appended_.end(), Order());
  auto hint = tree_.end();
  for (const Entry& entry : appended_) {
    const auto place = tree_.insert(hint, entry);
    if (place->newest != entry.newest)
      entry.newest->older = std::exchange(place->newest, entry.newest);
    hint = std::next(place);
    filter_.Add(entry.high, entry.low);
  }
  appended_.clear();
  if (tree_.size() <= filter_.capacity()) return;
  filter_ = HeadFilter(2 * tree_.size());
  for (const Entry& entry : tree_) filter_.Add(entry.high, entry.low);
}

WriteBuffer::Tree::const_iterator WriteBuffer::LowerBound(absl::string_view key) {
  return tree_.lower_bound(Sought{Head(key), key});
}

const WriteBuffer::Version* WriteBuffer::Find(absl::string_view key) {
  MutexLock lock(mutex_);
  InsertAppended();
  const Sought sought{Head(key), key};
  if (!filter_.MayContain(sought.high, sought.low)) return nullptr;
  const auto found = tree_.find(sought);
  return found == tree_.end() ? nullptr : found->newest;
}

WriteBuffer::Cursor::Cursor(std::shared_ptr<WriteBuffer> buffer) : buffer_(std::move(buffer)) {
  MutexLock lock(buffer_->mutex_);
  buffer_->InsertAppended();
  sequence_ = buffer_->sequence_;
}

void WriteBuffer::Cursor::Seek(absl::string_view boundary, bool is_forward) {
  MutexLock lock(buffer_->mutex_);
  MoveFrom(buffer_->LowerBound(boundary), is_forward);
}

void WriteBuffer::Cursor::SeekToLast() {
  MutexLock lock(buffer_->mutex_);
  MoveFrom(buffer_->tree_.end(), /*is_forward=*/false);
}

void WriteBuffer::Cursor::Step(bool is_forward) {
  CHECK(version_ != nullptr);
  MutexLock lock(buffer_->mutex_);
  if (tree_size_ != buffer_->tree_.size()) place_ = buffer_->LowerBound(version_->key());
  MoveFrom(is_forward ? std::next(place_) : place_, is_forward);
}

void WriteBuffer::Cursor::MoveFrom(Tree::const_iterator place, bool is_forward) {
  const Tree::const_iterator last = is_forward ? buffer_->tree_.end() : buffer_->tree_.begin();
  tree_size_ = buffer_->tree_.size();
  version_ = nullptr;
  while (version_ == nullptr && place != last) {
    place_ = is_forward ? place++ : --place;
    version_ = place_->newest;
    while (version_ != nullptr && version_->sequence > sequence_) version_ = version_->older;
  }
  // The versions lie in the order of their writes, so each step would miss the processor's cache.
  if (place != last) __builtin_prefetch((is_forward ? place : std::prev(place))->newest);
}

}  // namespace ringleader
