// StreamFollower applies the stream of a copy's source to its target, after the scan.
//
// It starts at the oldest record that the stream retains, which is older than the scan, and reads a
// shard only after its parent. Every item that has changed since the scan began therefore ends with
// its newest image, although it may pass through older ones. The same holds when a resumed copy
// repeats records. One thread may call it.
#ifndef RINGLEADER_CTL_COPY_FOLLOWER_H_
#define RINGLEADER_CTL_COPY_FOLLOWER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "ctl/copy/progress.h"
#include "ctl/copy/source.h"
#include "ctl/copy/target.h"
#include "ctl/copy/workers.h"

namespace ringleader::ctl {

class StreamFollower {
 public:
  struct Round {
    uint64_t records = 0;
    bool is_at_end = true;  // every shard has been read, and its last page was empty
  };

  // The references must outlive the object.
  StreamFollower(CopySource& source, std::string stream_arn, CopyTarget& target,
                 CopyProgress& progress, CopyWorkers& workers)
      : source_(source),
        stream_arn_(std::move(stream_arn)),
        target_(target),
        progress_(progress),
        workers_(workers) {}

  // Applies a few pages of each shard that may be read, and saves the progress. Returns an error if
  // the stream may have dropped records that the copy needs.
  absl::StatusOr<Round> Advance();

 private:
  struct Shard {
    std::string parent;
    std::string iterator = {};
    // These describe the last round.
    uint64_t records = 0;
    int64_t complete_at = 0;  // seconds since 1970; 0: not known
    bool is_at_end = false;
  };

  absl::Status ListShards();
  // Returns true if a shard has ended and none of its children is listed yet.
  bool LacksChildren() const;
  absl::StatusOr<std::string> NextPage(const std::string& id, Shard& shard);
  absl::Status ReadShard(const std::string& id, Shard& shard);
  absl::StatusOr<BatchEntry> EntryOf(absl::string_view record);

  CopySource& source_;
  const std::string stream_arn_;
  CopyTarget& target_;
  CopyProgress& progress_;
  CopyWorkers& workers_;
  std::map<std::string, Shard> shards_;
  std::optional<Instant> listed_;
  bool is_disabled_ = false;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_FOLLOWER_H_
