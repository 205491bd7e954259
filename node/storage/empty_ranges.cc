#include "node/storage/empty_ranges.h"

#include <algorithm>
#include <utility>

#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

constexpr size_t kEmptyRangesMax = 128;

}  // namespace

class EmptyRanges::Skipping : public leveldb::Iterator {
 public:
  Skipping(EmptyRanges& owner, std::unique_ptr<leveldb::Iterator> inner, std::string limit)
      : owner_(owner), writes_(owner.writes_), inner_(std::move(inner)), limit_(std::move(limit)) {}

  // LevelDB steps over a bad block, and would go on with the older versions that it hid.
  bool Valid() const override { return inner_->Valid() && inner_->status().ok(); }
  void SeekToFirst() override { inner_->SeekToFirst(); }
  void SeekToLast() override { inner_->SeekToLast(); }
  void Prev() override { inner_->Prev(); }
  leveldb::Slice key() const override { return inner_->key(); }
  leveldb::Slice value() const override { return inner_->value(); }
  leveldb::Status status() const override { return inner_->status(); }

  void Seek(const leveldb::Slice& target) override {
    from_.assign(target.data(), target.size());
    Advance(/*is_next=*/false);
  }
  void Next() override {
    from_.assign(inner_->key().data(), inner_->key().size()).push_back('\0');
    Advance(/*is_next=*/true);
  }

 private:
  // Moves to the first live key at or after `from_`.
  void Advance(bool is_next) {
    if (writes_ != owner_.writes_) return is_next ? inner_->Next() : inner_->Seek(from_);
    const int64_t began_us = owner_.clock_.WallMicros();
    if (const auto known = owner_.Find(from_); known != owner_.ranges_.end()) {
      inner_->Seek(known->second.limit);
    } else if (is_next) {
      inner_->Next();
    } else {
      inner_->Seek(from_);
    }
    const int64_t cost_us = owner_.clock_.WallMicros() - began_us;
    if (cost_us < owner_.cost_min_us_ || !inner_->status().ok()) return;
    owner_.Add(from_, inner_->Valid() ? inner_->key().ToString() : limit_, cost_us);
  }

  EmptyRanges& owner_;
  const uint64_t writes_;
  const std::unique_ptr<leveldb::Iterator> inner_;
  const std::string limit_;
  std::string from_;
};

std::unique_ptr<leveldb::Iterator> EmptyRanges::Wrap(std::unique_ptr<leveldb::Iterator> inner,
                                                     std::string limit) {
  return std::make_unique<Skipping>(*this, std::move(inner), std::move(limit));
}

EmptyRanges::Ranges::iterator EmptyRanges::Find(absl::string_view key) {
  auto after = ranges_.upper_bound(key);
  if (after == ranges_.begin()) return ranges_.end();
  return key < (--after)->second.limit ? after : ranges_.end();
}

std::string EmptyRanges::Skip(const std::string& key) {
  const auto range = Find(key);
  return range == ranges_.end() ? key : range->second.limit;
}

void EmptyRanges::Add(std::string start, std::string limit, int64_t cost_us) {
  if (start >= limit) return;
  on_slow_step_({start, limit}, cost_us);
  auto overlap = Find(start);
  if (overlap == ranges_.end()) overlap = ranges_.lower_bound(start);
  for (; overlap != ranges_.end() && overlap->first <= limit; overlap = ranges_.erase(overlap)) {
    start = std::min(start, overlap->first);
    limit = std::max(limit, overlap->second.limit);
    cost_us += overlap->second.cost_us;
  }
  ranges_[std::move(start)] = {std::move(limit), cost_us};
  DropCheapest();
}

void EmptyRanges::DropCheapest() {
  if (ranges_.size() <= kEmptyRangesMax) return;
  ranges_.erase(std::min_element(ranges_.begin(), ranges_.end(), [](const auto& a, const auto& b) {
    return a.second.cost_us < b.second.cost_us;
  }));
}

void EmptyRanges::Put(absl::string_view key) {
  const auto below = Find(key);
  if (below == ranges_.end()) return;
  below->second.cost_us /= 2;
  // A range that saves little is not worth a lookup for every later put.
  if (below->second.cost_us < cost_min_us_) {
    ranges_.erase(below);
    return;
  }
  Range above = below->second;
  below->second.limit = std::string(key);
  if (below->first == key) ranges_.erase(below);
  std::string start = std::string(key) + '\0';
  if (start < above.limit) ranges_[std::move(start)] = std::move(above);
  DropCheapest();
}

void EmptyRanges::Written(const leveldb::WriteBatch& batch) {
  ++writes_;
  if (ranges_.empty()) return;
  struct Puts : leveldb::WriteBatch::Handler {
    explicit Puts(EmptyRanges& all) : ranges(all) {}
    void Put(const leveldb::Slice& key, const leveldb::Slice&) override { ranges.Put(ViewOf(key)); }
    void Delete(const leveldb::Slice&) override {}
    EmptyRanges& ranges;
  } puts(*this);
  if (!batch.Iterate(&puts).ok()) ranges_.clear();
}

}  // namespace ringleader
