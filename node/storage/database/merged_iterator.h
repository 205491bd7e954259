// MergedIterator reads a database's write buffers and LevelDB as one sequence of live keys.
//
// LevelDB steps over deleted keys one by one until it finds a live one, also beyond the range of a
// read, and such a move cannot be interrupted. The iterator therefore remembers where LevelDB was
// slow, and never lets it enter that range again. It remembers runs of deletes in the buffers
// separately, because LevelDB may still hold those keys.
//
// It ends at its first error, because LevelDB would step over a bad block and go on with the older
// versions that it hid. Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_DATABASE_MERGED_ITERATOR_H_
#define RINGLEADER_NODE_STORAGE_DATABASE_MERGED_ITERATOR_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/env/clock.h"
#include "leveldb/iterator.h"
#include "node/storage/database/empty_ranges.h"
#include "node/storage/database/write_buffer.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {

inline constexpr char kAfterAllKeys[] = "\xff";

class MergedIterator : public leveldb::Iterator {
 public:
  // Gets a range that LevelDB was slow to cross. Its limit is a key or kAfterAllKeys.
  using OnSlowStep = std::function<void(const model::KeyRange& range, int64_t cost_us)>;

  // The parts of a database at one moment.
  struct Sources {
    absl::InlinedVector<WriteBuffer::Cursor, 2> buffers;  // the newest is first
    std::unique_ptr<leveldb::Iterator> tables;
    EmptyRanges& empty_in_tables;  // its costs are microseconds
    EmptyRanges& empty_overall;    // its costs are deletes in the buffers
    uint64_t tables_epoch = empty_in_tables.epoch();
    uint64_t overall_epoch = empty_overall.epoch();
  };

  // Forward moves end at the limit of `keys`, and backward moves at their start.
  MergedIterator(Sources sources, model::KeyRange keys, const Clock& clock, OnSlowStep on_slow_step)
      : sources_(std::move(sources)),
        keys_(std::move(keys)),
        clock_(clock),
        on_slow_step_(std::move(on_slow_step)) {}

  bool Valid() const override { return is_valid_; }
  void SeekToFirst() override { Jump(keys_.start, /*is_forward=*/true); }
  void SeekToLast() override { Jump(keys_.limit, /*is_forward=*/false); }
  void Seek(const leveldb::Slice& target) override { Jump(ViewOf(target), /*is_forward=*/true); }
  void Next() override { Step(/*is_forward=*/true); }
  void Prev() override { Step(/*is_forward=*/false); }
  leveldb::Slice key() const override { return SliceOf(key_); }
  leveldb::Slice value() const override {
    return buffered_ != nullptr ? SliceOf(buffered_->value()) : sources_.tables->value();
  }
  leveldb::Status status() const override { return status_; }

 private:
  void Jump(absl::string_view boundary, bool is_forward);
  void Step(bool is_forward);
  void SeekSources(absl::string_view boundary);
  void StepSources();
  void ChooseSource();
  void PassDeletes();
  void MoveTables(bool is_step);
  std::string SeekTablesBackward();

  Sources sources_;
  const model::KeyRange keys_;
  const Clock& clock_;
  const OnSlowStep on_slow_step_;  // may be empty
  leveldb::Status status_;
  bool is_forward_ = true;
  bool is_valid_ = false;
  absl::string_view key_;
  const WriteBuffer::Version* buffered_ = nullptr;  // null if the key is LevelDB's
  bool has_table_key_ = false;
  std::string table_boundary_;  // from which LevelDB moves
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_DATABASE_MERGED_ITERATOR_H_
