// ShardReader reads one shard of a source's stream, and tracks how far it is known to have come.
//
// An empty page does not mean that the shard has no further records, and DynamoDB reports no
// position. A reader is therefore anchored only by evidence:
//   - It began at LATEST, or at the start of a shard whose parent was open at a known time.
//   - It has read a record that is newer than its first iterator.
//   - The source is a Ringleader cluster, whose iterators show their position.
// Only an anchored reader counts empty pages as progress. Times are in seconds by the source's
// clock. One thread may call it at a time.
#ifndef RINGLEADER_CTL_COPY_SHARD_READER_H_
#define RINGLEADER_CTL_COPY_SHARD_READER_H_

#include <cstdint>
#include <string>
#include <utility>

#include "ctl/copy/changes.h"
#include "ctl/copy/progress.h"

namespace ringleader::ctl {

class ShardReader {
 public:
  // `source` must outlive the object.
  ShardReader(CopySource& source, const std::string& stream_arn, std::string id,
              CopyPosition position)
      : source_(source),
        stream_arn_(stream_arn),
        id_(std::move(id)),
        position_(std::move(position)) {}

  // Moves behind the newest record.
  absl::Status SkipToLatest();
  // Checks that the shard can be read, without moving.
  absl::Status Probe();
  // States that a shard which has not been read yet began at this time or later.
  void BeganAfter(double time);
  // Applies the next page. Returns the number of its records that mattered.
  absl::StatusOr<uint64_t> ReadPage(ChangeWriter& changes);
  void Finish() { position_.is_done = true; }

  // Returns true if more records may be waiting, unless `empty_pages_min` pages in a row were
  // empty.
  bool MayHaveMore(int64_t empty_pages_min) const;
  // Returns true when an idle shard should be polled again.
  bool IsDue() const;
  const CopyPosition& position() const { return position_; }
  bool is_anchored() const { return is_anchored_; }
  // The most empty pages in a row before a record, while the reader was not anchored.
  int64_t longest_gap() const { return longest_gap_; }
  // Every record before this time has been applied. 0: not known.
  double read_through() const { return read_through_; }

 private:
  absl::StatusOr<std::string> NewIterator(absl::string_view type, const std::string& after = "");
  absl::StatusOr<std::string> NextPage();
  absl::Status TakeEmptyPage(double asked_at);

  CopySource& source_;
  const std::string stream_arn_;
  const std::string id_;
  CopyPosition position_;
  std::string iterator_;
  double opened_at_ = 0;  // when the chain of iterators began
  double polled_at_ = 0;
  double read_through_ = 0;
  int64_t empty_pages_ = 0;     // in a row
  int64_t unproven_pages_ = 0;  // empty pages that do not count as progress yet
  int64_t longest_gap_ = 0;
  bool is_anchored_ = false;
  bool is_exact_ = false;  // the iterators show their position
  bool is_at_end_ = false;
};

// The run of empty pages that confirms the end of a shard for an anchored reader.
inline constexpr int64_t kConfirmingEmptyPages = 100;

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SHARD_READER_H_
