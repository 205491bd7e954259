// StreamFollower applies the stream of a copy's source to its target. It reads a shard only after
// its ancestors, and raises the progress's complete_at only as far as every shard is known to be
// read. One thread may call it, and never during a scan.
#ifndef RINGLEADER_CTL_COPY_FOLLOWER_H_
#define RINGLEADER_CTL_COPY_FOLLOWER_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ctl/copy/shard_list.h"
#include "ctl/copy/shard_reader.h"
#include "ctl/copy/workers.h"

namespace ringleader::ctl {

class StreamFollower {
 public:
  struct Round {
    uint64_t records = 0;
    bool has_more = false;        // the next round should follow without a pause
    size_t unanchored = 0;        // open shards whose end cannot be shown; see ShardReader
    double anchored_through = 0;  // how far all other shards are read
  };

  // A closed shard may get a second child for `settle_s` after its first. The references must
  // outlive the object.
  StreamFollower(CopySource& source, std::string stream_arn, ChangeWriter& changes,
                 CopyProgress& progress, CopyWorkers& workers, double settle_s)
      : source_(source),
        stream_arn_(std::move(stream_arn)),
        changes_(changes),
        progress_(progress),
        workers_(workers),
        settle_s_(settle_s) {}

  // Passes over all present records. A scan must follow.
  absl::Status SkipToLatest();
  // Applies a few pages of each shard that is due. With `confirms`, it lists the shards and reads
  // each until a long run of pages is empty. Returns an error if the stream may have dropped
  // records that the copy needs.
  absl::StatusOr<Round> Advance(bool confirms);
  // Makes the unanchored readers search ten times as far for records. Every page is a billed call,
  // so once they find a record, they search only twice as far as that one was.
  void SearchFurther() {
    failed_pages_ = searched_pages_;
    searched_pages_ *= 10;
    ++fruitless_searches_;
  }
  int fruitless_searches() const { return fruitless_searches_; }

 private:
  struct Shard {
    ShardReader reader;
    std::string parent;
    bool is_closed = false;
    bool is_listed = true;
    int children = 0;
    double first_child_at = 0;
    double open_at = 0;        // the last time at which it was listed as open
    double missing_since = 0;  // the source has not found it since then

    bool is_done() const { return reader.position().is_done; }
  };
  using Shards = std::map<std::string, Shard>;

  absl::Status List(const std::string& after);
  absl::Status ListIfDue(bool confirms);
  bool AwaitsChildren(const Shard& shard) const;
  // Returns the unfinished shards whose ancestors are finished.
  std::vector<Shards::value_type*> Readable();
  bool MayHaveMore(const Shard& shard, bool confirms) const;
  absl::StatusOr<uint64_t> Read(const std::string& id, Shard& shard, bool confirms);
  absl::Status TakeMissing(const std::string& id, Shard& shard, const absl::Status& error);

  CopySource& source_;
  const std::string stream_arn_;
  ChangeWriter& changes_;
  CopyProgress& progress_;
  CopyWorkers& workers_;
  const double settle_s_;
  Shards shards_;
  double listed_at_ = 0;
  double all_listed_at_ = 0;
  double list_pause_s_ = 0;
  int64_t searched_pages_ = 3 * kConfirmingEmptyPages;
  int64_t failed_pages_ = 0;  // the search that was too short; 0 once a longer one has succeeded
  int fruitless_searches_ = 0;
  bool is_disabled_ = false;
};

// Returns an error if a stream may no longer have the records since that time.
absl::Status CheckStreamBacklog(const CopySource& source, int64_t complete_at);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_FOLLOWER_H_
