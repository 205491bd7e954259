#include "node/storage/memtable/memtable.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

namespace ringleader {
namespace {

static_assert(std::endian::native == std::endian::little, "LevelDB stores a tag in this order");

// Inserting this many takes a few milliseconds, for which a write or a read waits.
constexpr size_t kAppendedMax = 8192;
// The blocks grow with the table, so that an idle database stays small.
constexpr size_t kBlockBytesMin = 4 << 10;
constexpr size_t kBlockBytesMax = 64 << 10;
constexpr size_t kTagBytes = sizeof(uint64_t);
constexpr size_t kTreeBytesPerEntry = 32;

template <typename Number>
Number NumberAt(const char* bytes) {
  Number number = 0;
  std::memcpy(&number, bytes, sizeof(number));
  return number;
}

std::string_view UserKeyIn(std::string_view internal_key) {
  return internal_key.substr(0, internal_key.size() - kTagBytes);
}

uint64_t TagIn(std::string_view internal_key) {
  return NumberAt<uint64_t>(&internal_key[internal_key.size() - kTagBytes]);
}

}  // namespace

// The internal key and the value follow it. Only the links change, under the table's lock.
struct Memtable::Record {
  Record* older = nullptr;
  Record* newer = nullptr;
  uint32_t key_bytes = 0;
  uint32_t value_bytes = 0;

  static size_t BytesFor(std::string_view user_key, std::string_view value) {
    const size_t bytes = sizeof(Record) + user_key.size() + kTagBytes + value.size();
    return (bytes + alignof(Record) - 1) / alignof(Record) * alignof(Record);
  }
  static Record* Write(std::string_view user_key, uint64_t tag, std::string_view value, char* to) {
    auto* const record =
        new (to) Record{.key_bytes = static_cast<uint32_t>(user_key.size() + kTagBytes),
                        .value_bytes = static_cast<uint32_t>(value.size())};
    to = std::ranges::copy(user_key, to + sizeof(Record)).out;
    std::memcpy(to, &tag, kTagBytes);
    std::ranges::copy(value, to + kTagBytes);
    return record;
  }

  std::string_view key() const { return {reinterpret_cast<const char*>(this + 1), key_bytes}; }
  std::string_view user_key() const { return UserKeyIn(key()); }
  std::string_view value() const { return {key().data() + key_bytes, value_bytes}; }
  // Returns the first version from this one on whose tag is not above `tag`, or null.
  const Record* AtOrBefore(uint64_t tag) const {
    const Record* record = this;
    while (record != nullptr && TagIn(record->key()) > tag) record = record->older;
    return record;
  }
};

bool Memtable::Entry::operator<(const Entry& other) const {
  if (high != other.high) return high < other.high;
  if (low != other.low) return low < other.low;
  return record->user_key() < other.record->user_key();
}

Memtable::Entry Memtable::EntryOf(Record* record) {
  std::array<char, 2 * sizeof(uint64_t)> head{};
  record->user_key().copy(head.data(), head.size());
  return {__builtin_bswap64(NumberAt<uint64_t>(head.data())),
          __builtin_bswap64(NumberAt<uint64_t>(&head[sizeof(uint64_t)])), record};
}

// A new key invalidates the tree's iterators, so a cursor finds its entry again after one.
class Memtable::Cursor : public leveldb::Iterator {
 public:
  explicit Cursor(Memtable& table) : table_(table) {}

  void SkipOlderVersions() { skips_older_ = true; }

  bool Valid() const override { return record_ != nullptr; }
  void SeekToFirst() override {
    MutexLock lock(table_.mutex_);
    MoveTo(table_.tree_.begin());
  }
  void SeekToLast() override {
    MutexLock lock(table_.mutex_);
    MoveBefore(table_.tree_.end());
  }
  void Seek(const leveldb::Slice& target) override {
    const std::string_view sought(target.data(), target.size());
    MutexLock lock(table_.mutex_);
    MoveTo(table_.LowerBound(UserKeyIn(sought)));
    if (record_ == nullptr || record_->user_key() != UserKeyIn(sought)) return;
    record_ = record_->AtOrBefore(TagIn(sought));
    if (record_ == nullptr) MoveTo(std::next(place_));
  }
  void Next() override {
    MutexLock lock(table_.mutex_);
    record_ = skips_older_ ? nullptr : record_->older;
    if (record_ == nullptr) MoveTo(std::next(Place()));
  }
  void Prev() override {
    MutexLock lock(table_.mutex_);
    record_ = record_->newer;
    if (record_ == nullptr) MoveBefore(Place());
  }
  leveldb::Slice key() const override { return SliceFrom(record_->key()); }
  leveldb::Slice value() const override { return SliceFrom(record_->value()); }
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
    record_ = entry_.record;
  }
  void MoveBefore(Tree::const_iterator place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(table_.mutex_) {
    MoveTo(place == table_.tree_.begin() ? table_.tree_.end() : std::prev(place));
    while (record_ != nullptr && record_->older != nullptr) record_ = record_->older;
  }

  Memtable& table_;
  Entry entry_;
  const Record* record_ = nullptr;  // one of the entry's versions
  Tree::const_iterator place_;
  size_t tree_size_ = 0;  // when `place_` was set
  bool skips_older_ = false;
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
  char* const place = Allocate(Record::BytesFor(user_key, value));
  appended_.push_back(EntryOf(Record::Write(user_key, tag, value, place)));
  if (appended_.size() < kAppendedMax) return;
  InsertAppended();
  appended_.shrink_to_fit();
}

// The sort keeps the versions of a key in their order, and the hint often saves the search.
void Memtable::InsertAppended() {
  if (appended_.size() > 1) std::stable_sort(appended_.begin(), appended_.end());
  auto hint = tree_.end();
  for (const Entry& entry : appended_) {
    const auto place = tree_.insert(hint, entry);
    if (place->record != entry.record) {
      place->record->newer = entry.record;
      entry.record->older = std::exchange(place->record, entry.record);
    }
    hint = std::next(place);
  }
  appended_.clear();
}

Memtable::Tree::const_iterator Memtable::LowerBound(std::string_view user_key) {
  sought_.resize(Record::BytesFor(user_key, ""));
  return tree_.lower_bound(EntryOf(Record::Write(user_key, 0, "", sought_.data())));
}

std::optional<Memtable::Version> Memtable::Find(std::string_view internal_key) {
  const std::string_view user_key = UserKeyIn(internal_key);
  MutexLock lock(mutex_);
  InsertAppended();
  const auto found = LowerBound(user_key);
  if (found == tree_.end() || found->record->user_key() != user_key) return std::nullopt;
  const Record* const record = found->record->AtOrBefore(TagIn(internal_key));
  if (record == nullptr) return std::nullopt;
  return Version{TagIn(record->key()), record->value()};
}

void Memtable::SkipOlderVersions(leveldb::Iterator& iterator) {
  static_cast<Cursor&>(iterator).SkipOlderVersions();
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
