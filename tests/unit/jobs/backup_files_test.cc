// Protects finished backups from a coordinator that no longer leads, and the stored formats.
#include "jobs/backup/backup_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "absl/strings/escaping.h"
#include "jobs/backup/restorable_times.h"
#include "ringleader/backup/v1/job.pb.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using testing::HasSubstr;

class BackupFilesTest : public testing::Test {
 protected:
  absl::Status Write(Fence fence, Backup::State state, int64_t latest_us) {
    v1::Manifest manifest;
    manifest.mutable_backup()->set_id(id_);
    manifest.mutable_backup()->set_state(state);
    manifest.mutable_backup()->set_latest_us(latest_us);
    return BackupFiles(*store_, nullptr, fence).WriteManifest(manifest, "").status();
  }
  Backup Stored() {
    std::string name;
    return BackupFiles(*store_, nullptr, {}).ReadManifest(id_, name).value().backup();
  }

  const std::string id_ = BackupId(1000, 1);
  SimulatedFileSystem disk_{1};
  std::unique_ptr<ObjectStore> store_ = NewDirectoryStore(disk_, "/backups");
};

TEST_F(BackupFilesTest, TheManifestOfTheHighestFenceCountsWhicheverIsWrittenLast) {
  ASSERT_TRUE(Write({17}, Backup::STATE_AVAILABLE, 3000).ok());
  ASSERT_TRUE(Write({9}, Backup::STATE_CREATING, 0).ok());
  EXPECT_EQ(Stored().latest_us(), 3000);
  EXPECT_THAT(store_->List(id_ + "/manifests").value(),
              testing::ElementsAre("000000000009-0000000001", "000000000011-0000000001"));
}

TEST(JobRecordTest, TheBytesOfAJobMayNotChange) {
  v1::Job job;
  job.mutable_info()->set_id("j");
  job.mutable_info()->set_kind(coordinator::v1::JobInfo::KIND_RESTORE);
  job.set_table_id(3);
  job.add_captures()->set_manifest("m");
  job.mutable_history()->set_retention_days(7);
  job.mutable_load()->set_sources(5);
  EXPECT_EQ(absl::BytesToHexString(job.SerializeAsString()),
            "0a050a016a100218033a0312016d520208075a023805");
}

Backup Continuous(int64_t from_s, int64_t until_s) {
  Backup backup;
  backup.set_time_us(from_s * 1'000'000);
  backup.set_latest_us(until_s * 1'000'000);
  return backup;
}

TEST(RestorableTimesTest, ATimeInAGapOrAnInexactSpanIsRefusedWithTheNearestOnes) {
  Backup later = Continuous(30, 50);
  coordinator::v1::TimeSpan& span = *later.add_inexact();
  span.set_after_us(40'000'000);
  span.set_before_us(INT64_MAX);
  const std::vector<Backup> backups = {Continuous(10, 20), later};
  EXPECT_THAT(ChooseForTime(backups, 25'000'000, "it").status().ToString(),
              HasSubstr("before it is 1970-01-01T00:00:20.000000Z. The nearest after it is "
                        "1970-01-01T00:00:30"));
  EXPECT_THAT(ChooseForTime(backups, 45'000'000, "it").status().ToString(),
              HasSubstr("disagreed then. The nearest before it is 1970-01-01T00:00:40"));
  EXPECT_TRUE(ChooseForTime(backups, 40'000'000, "it").ok());
  EXPECT_EQ(ChooseForTime(backups, 0, "it")->latest_us(), 50'000'000);
  EXPECT_EQ(Published(later).latest_us(), 40'000'000);
}

TEST(RestorableTimesTest, AHistoryThatEndsEarlyIsNotTakenForTheLatestState) {
  Backup superseded = Continuous(10, 20);
  superseded.set_superseded(true);
  EXPECT_TRUE(absl::IsFailedPrecondition(ChooseForTime({superseded}, 0, "it").status()));
  Backup broken = Continuous(15, 30);
  broken.set_failure("a file is missing");
  EXPECT_THAT(ChooseForTime({superseded, broken}, 0, "it").status().ToString(),
              HasSubstr("a file is missing"));
}

}  // namespace
}  // namespace ringleader::backup
