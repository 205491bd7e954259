// ArchiveReader reads the shards of one table's archive, and brings the times of the partitions up
// to a moment without waiting for any clock (jobs/backup.md).
//
// After DATA_LOSS the archive cannot be followed further. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_ARCHIVE_READER_H_
#define RINGLEADER_JOBS_BACKUP_ARCHIVE_READER_H_

#include <cstdint>
#include <vector>

#include "client/routing/reads/stream_follower.h"
#include "jobs/steps/blocking_router.h"
#include "jobs/steps/catalog_client.h"
#include "ringleader/backup/v1/backup.pb.h"

namespace ringleader::backup {

using Shards = google::protobuf::RepeatedPtrField<v1::Manifest::Shard>;
// One response for each shard, in the same order.
using ShardEnds = std::vector<data::v1::Response>;

class ArchiveReader {
 public:
  enum class Barrier {
    kEntries,  // every later write has a later time
    kRecords,  // every later record has, including those of transactions that hold locks now
  };

  ArchiveReader(BlockingRouter& router, CatalogClient& catalog, Waits& waits,
                const coordinator::v1::Table& table)
      : router_(router),
        catalog_(catalog),
        waits_(waits),
        follower_{table.id(), table.schema().archive().id()} {}

  // Returns the end of each shard. Appends the children of the shards that have split, so that they
  // follow their parents.
  absl::StatusOr<ShardEnds> ReadEnds(Shards& shards) { return ReadEnds(shards, 0); }
  // Likewise, but returns once every open shard has passed `time_us`.
  absl::StatusOr<ShardEnds> ReadEndsAfter(Shards& shards, int64_t time_us, Barrier barrier);
  // Returns the next page of a shard.
  absl::StatusOr<data::v1::Changes> ReadPage(const v1::Manifest::Shard& shard);

 private:
  absl::StatusOr<ShardEnds> ReadEnds(Shards& shards, int64_t raise_us);
  absl::Status AddChildren(const ShardEnds& ends, Shards& shards);

  BlockingRouter& router_;
  CatalogClient& catalog_;
  Waits& waits_;
  const client::StreamFollower follower_;
};

// Returns a time that no write before these ends exceeds, and that is recent if the table is idle.
int64_t MomentOf(const ShardEnds& ends);

// Returns DATA_LOSS if the error means that the table or its changes are gone.
absl::Status FinalIfGone(const absl::Status& status);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_ARCHIVE_READER_H_
