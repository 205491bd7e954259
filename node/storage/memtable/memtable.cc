#include "node/storage/memtable/memtable.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

namespace ringleader {
namespace {

static_assert(std::endian::native == std::endian::little, "LevelDB stores a tag in this order");

// Inserting this many takes a few milliseconds, for which a write or a read waits.
constexpr size_t kAppendedMax = 8192;
// The blocks grow with the table, so that an idle database stays small.
constexpr size_t kBlockBytesMin = 4 << 10;
constexpr size_t kBlockBytesMax = 64 << 10;
constexpr size_t kTagBytes = sizeof(uint64_t);
constexpr size_t kSizesBytes = 2 * sizeof(uint32_t);
constexpr size_t kTreeBytesPerEntry = 32;

template <typename Number>
Number NumberAt(const char* bytes) {
  Number number = 0;
  std::memcpy(&number, bytes, sizeof(number));
  return number;
}

template <typename Number>
char* WriteNumber(Number number, char* to) {
  std::memcpy(to, &number, sizeof(number));
  return to + sizeof(number);
}

std::string_view InternalKeyOf(const char* record) {
  return {record + kSizesBytes, NumberAt<uint32_t>(record)};
}

std::string_view UserKeyIn(std::string_view internal_key) {
  return internal_key.substr(0, internal_key.size() - kTagBytes);
}

uint64_t TagIn(std::string_view internal_key) {
  return NumberAt<uint64_t>(&internal_key[internal_key.size() - kTagBytes]);
}

std::string_view ValueOfRecord(const char* record) {
  return {record + kSizesBytes + NumberAt<uint32_t>(record),
          NumberAt<uint32_t>(record + sizeof(uint32_t))};
}

void WriteRecord(std::string_view user_key, uint64_t tag, std::string_view value, char* to) {
  to = WriteNumber(static_cast<uint32_t>(user_key.size() + kTagBytes), to);
  to = WriteNumber(static_cast<uint32_t>(value.size()), to);
  to = WriteNumber(tag, std::ranges::copy(user_key, to).out);
  std::ranges::copy(value, to);
}

}  // namespace

bool Memtable::Entry::operator<(const Entry& other) const {
  if (high != other.high) return high < other.high;
  if (low != other.low) return low < other.low;
  const std::string_view own = InternalKeyOf(record);
  const std::string_view others = InternalKeyOf(other.record);
  const int order = UserKeyIn(own).compare(UserKeyIn(others));
  return order != 0 ? order < 0 : TagIn(own) > TagIn(others);
}

Memtable::Entry Memtable::EntryOf(const char* record) {
  std::array<char, 2 * sizeof(uint64_t)> head{};
  UserKeyIn(InternalKeyOf(record)).copy(head.data(), head.size());
  return {__builtin_bswap64(NumberAt<uint64_t>(head.data())),
          __builtin_bswap64(NumberAt<uint64_t>(&head[sizeof(uint64_t)])), record};
}

// An insertion invalidates the tree's iterators, so a cursor finds its entry again after one.
class Memtable::Cursor : public leveldb::Iterator {
 public:
  explicit Cursor(Memtable& table) : table_(table) {}

  bool Valid() const override { return entry_.record != nullptr; }
  void SeekToFirst() override {
    MutexLock lock(table_.mutex_);
    MoveTo(table_.tree_.begin());
  }
  void SeekToLast() override {
    MutexLock lock(table_.mutex_);
    MoveBefore(table_.tree_.end());
  }
  void Seek(const leveldb::Slice& target) override {
    MutexLock lock(table_.mutex_);
    MoveTo(table_.LowerBound({target.data(), target.size()}));
  }
  void Next() override {
    MutexLock lock(table_.mutex_);
    MoveTo(std::next(Place()));
  }
  void Prev() override {
    MutexLock lock(table_.mutex_);
    MoveBefore(Place());
  }
  leveldb::Slice key() const override { return SliceFrom(InternalKeyOf(entry_.record)); }
  leveldb::Slice value() const override { return SliceFrom(ValueOfRecord(entry_.record)); }
  leveldb::Status status() const override { return {}; }

 private:
  static leveldb::Slice SliceFrom(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

  Tree::const_iterator Place() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(table_.mutex_) {
    return tree_size_ == table_.tree_.size() ? place_ : table_.tree_.find(entry_);
  }
  void MoveTo(Tree::const_iterator place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(table_.mutex_) {
    place_ = place;
    tree_size_ = table_.tree_.size();
    entry_ = place == table_.tree_.end() ? Entry() : *place;
  }
  void MoveBefore(Tree::const_iterator place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(table_.mutex_) {
    MoveTo(place == table_.tree_.begin() ? table_.tree_.end() : std::prev(place));
  }

  Memtable& table_;
  Entry entry_;
  Tree::const_iterator place_;
  size_t tree_size_ = 0;  // when `place_` was set
};

char* Memtable::Allocate(size_t bytes) {
  if (bytes > free_bytes_) {
    const size_t usual = std::clamp(block_bytes_ / 16, kBlockBytesMin, kBlockBytesMax);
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

void Memtable::Add(std::string_view user_key, uint64_t tag, std::string_view value) {
  MutexLock lock(mutex_);
  char* const record = Allocate(kSizesBytes + user_key.size() + kTagBytes + value.size());
  WriteRecord(user_key, tag, value, record);
  appended_.push_back(EntryOf(record));
  if (appended_.size() < kAppendedMax) return;
  InsertAppended();
  appended_.shrink_to_fit();
}

// The versions of one key are neighbours, so the hint often saves the search.
void Memtable::InsertAppended() {
  std::sort(appended_.begin(), appended_.end());
  auto hint = tree_.end();
  for (const Entry& entry : appended_) hint = std::next(tree_.insert(hint, entry));
  appended_.clear();
}

Memtable::Tree::const_iterator Memtable::LowerBound(std::string_view internal_key) {
  sought_.resize(kSizesBytes + internal_key.size());
  WriteRecord(UserKeyIn(internal_key), TagIn(internal_key), "", sought_.data());
  return tree_.lower_bound(EntryOf(sought_.data()));
}

std::optional<Memtable::Version> Memtable::Find(std::string_view internal_key) {
  MutexLock lock(mutex_);
  InsertAppended();
  const auto found = LowerBound(internal_key);
  if (found == tree_.end()) return std::nullopt;
  const std::string_view key = InternalKeyOf(found->record);
  if (UserKeyIn(key) != UserKeyIn(internal_key)) return std::nullopt;
  return Version{TagIn(key), ValueOfRecord(found->record)};
}

std::unique_ptr<leveldb::Iterator> Memtable::NewIterator() {
  MutexLock lock(mutex_);
  InsertAppended();
  return std::make_unique<Cursor>(*this);
}

size_t Memtable::memory_bytes() const {
  MutexLock lock(mutex_);
  return block_bytes_ + (tree_.size() + appended_.size()) * kTreeBytesPerEntry;
}

}  // namespace ringleader
