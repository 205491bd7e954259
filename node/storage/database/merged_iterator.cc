#include "node/storage/database/merged_iterator.h"

#include "common/base/check.h"

namespace ringleader {
namespace {

std::string BoundaryAfter(absl::string_view key) { return std::string(key) + '\0'; }

}  // namespace

void MergedIterator::Jump(absl::string_view boundary, bool is_forward) {
  is_forward_ = is_forward;
  SeekSources(boundary);
  PassDeletes();
}

void MergedIterator::Step(bool is_forward) {
  CHECK(is_valid_);
  if (is_forward != is_forward_) return Jump(is_forward ? BoundaryAfter(key_) : key_, is_forward);
  StepSources();
  PassDeletes();
}

// The tables move last in these two, because the key may lie in their memory.
void MergedIterator::SeekSources(absl::string_view boundary) {
  for (WriteBuffer::Cursor& buffer : sources_.buffers) buffer.Seek(boundary, is_forward_);
  table_boundary_.assign(boundary.data(), boundary.size());
  MoveTables(/*is_step=*/false);
  ChooseSource();
}

void MergedIterator::StepSources() {
  for (WriteBuffer::Cursor& buffer : sources_.buffers) {
    if (buffer.version() != nullptr && buffer.version()->key() == key_) buffer.Step(is_forward_);
  }
  if (has_table_key_ && (buffered_ == nullptr || ViewOf(sources_.tables->key()) == key_)) {
    table_boundary_.assign(key_.data(), key_.size());
    if (is_forward_) table_boundary_.push_back('\0');
    MoveTables(/*is_step=*/true);
  }
  ChooseSource();
}

// Takes the nearest key from the newest source that has it.
void MergedIterator::ChooseSource() {
  const auto is_nearer = [this](absl::string_view key) {
    return buffered_ == nullptr || (is_forward_ ? key < key_ : key > key_);
  };
  buffered_ = nullptr;
  for (const WriteBuffer::Cursor& buffer : sources_.buffers) {
    if (buffer.version() == nullptr || !is_nearer(buffer.version()->key())) continue;
    buffered_ = buffer.version();
    key_ = buffered_->key();
  }
  if (has_table_key_ && is_nearer(ViewOf(sources_.tables->key()))) {
    buffered_ = nullptr;
    key_ = ViewOf(sources_.tables->key());
  }
  is_valid_ = status_.ok() && (has_table_key_ || buffered_ != nullptr) &&
              (is_forward_ ? key_ < keys_.limit : key_ >= keys_.start);
}

void MergedIterator::PassDeletes() {
  const auto is_deleted = [this] {
    return is_valid_ && buffered_ != nullptr && buffered_->is_deletion;
  };
  if (!is_deleted()) return;
  EmptyRanges& known = sources_.empty_overall;
  const absl::string_view first = key_;
  int64_t deletes = 0;
  for (std::string boundary; is_deleted(); ++deletes) {
    boundary.assign(key_.data(), key_.size());
    if (!is_forward_) boundary.push_back('\0');
    const bool jumps = known.Skip(sources_.overall_epoch, boundary, is_forward_);
    jumps ? SeekSources(boundary) : StepSources();
  }
  if (deletes < known.cost_min() || !status_.ok()) return;
  model::KeyRange passed = keys_;
  if (is_forward_) {
    passed.start = std::string(first);
    if (is_valid_) passed.limit = std::string(key_);
  } else {
    passed.limit = BoundaryAfter(first);
    if (is_valid_) passed.start = BoundaryAfter(key_);
  }
  known.Add(sources_.overall_epoch, std::move(passed), deletes);
}

// Moves LevelDB from `table_boundary_` to its nearest key. In a step, it is at that boundary.
void MergedIterator::MoveTables(bool is_step) {
  leveldb::Iterator& tables = *sources_.tables;
  EmptyRanges& known = sources_.empty_in_tables;
  if (known.Skip(sources_.tables_epoch, table_boundary_, is_forward_)) is_step = false;
  has_table_key_ = false;
  if (is_forward_ ? table_boundary_ >= keys_.limit : table_boundary_ <= keys_.start) return;
  const int64_t began_us = clock_.WallMicros();
  if (is_step) {
    is_forward_ ? tables.Next() : tables.Prev();
  } else if (is_forward_) {
    tables.Seek(table_boundary_);
  } else {
    table_boundary_ = SeekTablesBackward();
  }
  const int64_t cost_us = clock_.WallMicros() - began_us;
  if (status_.ok()) status_ = tables.status();
  has_table_key_ = tables.Valid();
  if (cost_us < known.cost_min() || !status_.ok()) return;
  model::KeyRange passed{"", kAfterAllKeys};
  if (is_forward_) {
    passed.start = table_boundary_;
    if (has_table_key_) passed.limit = tables.key().ToString();
  } else {
    passed.limit = table_boundary_;
    if (has_table_key_) passed.start = BoundaryAfter(ViewOf(tables.key()));
  }
  if (on_slow_step_ && !passed.empty()) on_slow_step_(passed, cost_us);
  known.Add(sources_.tables_epoch, std::move(passed), cost_us);
}

// Returns the boundary from which LevelDB has moved back. It can only seek forward, and so crosses
// the deleted keys after the boundary twice. A boundary that directly follows a key avoids that,
// and a range that was crossed backward starts with one.
std::string MergedIterator::SeekTablesBackward() {
  leveldb::Iterator& tables = *sources_.tables;
  const bool may_follow_key = table_boundary_.ends_with('\0');
  const leveldb::Slice target(table_boundary_.data(),
                              table_boundary_.size() - (may_follow_key ? 1 : 0));
  tables.Seek(target);
  if (may_follow_key && tables.Valid() && tables.key() == target) return table_boundary_;
  std::string from = tables.Valid() ? tables.key().ToString() : kAfterAllKeys;
  tables.Valid() ? tables.Prev() : tables.SeekToLast();
  return from;
}

}  // namespace ringleader
