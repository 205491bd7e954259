// VersionSkipper sits between a LevelDB iterator and the stored versions that it reads.
//
// LevelDB steps over every old version and every deleted key, also beyond the range that a read
// wants. This class seeks past the old versions of a key, ends at the range's bounds, and counts
// the remaining waste, so that the store can compact it away. leveldb_overrides.cc inserts it.
//
// Its keys are LevelDB's internal ones: the user's key and a fixed64 of the sequence times 256 plus
// the type, where 0 is a deletion. The versions of a key are ordered from the newest to the oldest.
//
// Invariant: within the bounds, it omits only versions that a newer, visible version hides.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_VERSIONS_VERSION_SKIPPER_H_
#define RINGLEADER_NODE_STORAGE_VERSIONS_VERSION_SKIPPER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "leveldb/iterator.h"

namespace ringleader {

class VersionSkipper : public leveldb::Iterator {
 public:
  struct Waste {
    uint64_t steps = 0;  // beyond a few for each live key
    std::string first;   // the lowest and the highest key with a dead version
    std::string last;
  };
  using OnWaste = std::function<void(const Waste&)>;

  // The reader sees the versions up to `sequence`.
  VersionSkipper(std::unique_ptr<leveldb::Iterator> versions, uint64_t sequence)
      : versions_(std::move(versions)), sequence_(sequence) {}
  ~VersionSkipper() override;

  // Ends backward moves below `start`, and forward moves at `limit`. The destructor calls
  // `on_waste` if steps were wasted.
  void Bound(std::string start, std::string limit, OnWaste on_waste);
  // Moves to the first version at or after a user's key.
  void SeekKey(absl::string_view user_key);

  bool Valid() const override { return is_valid_; }
  void SeekToFirst() override { SeekKey(start_); }
  void SeekToLast() override;
  void Seek(const leveldb::Slice& target) override;
  void Next() override;
  void Prev() override;
  leveldb::Slice key() const override { return versions_->key(); }
  leveldb::Slice value() const override { return versions_->value(); }
  leveldb::Status status() const override { return versions_->status(); }

 private:
  // Examines the version that a move has reached.
  void Arrive(bool is_forward);

  const std::unique_ptr<leveldb::Iterator> versions_;
  const uint64_t sequence_;
  std::string start_;
  std::string limit_;  // empty: none
  OnWaste on_waste_;
  bool is_valid_ = false;
  bool is_visible_ = false;
  std::string user_key_;
  uint64_t repeats_ = 0;  // the versions of `user_key_` that were visited in a row
  uint64_t keys_ = 0;
  uint64_t deletions_ = 0;
  Waste waste_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_VERSIONS_VERSION_SKIPPER_H_
