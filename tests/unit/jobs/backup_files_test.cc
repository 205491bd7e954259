// Protects finished backups from a coordinator that no longer leads.
#include "jobs/backup/backup_files.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

class BackupFilesTest : public testing::Test {
 protected:
  absl::Status Write(Backup::State state, int64_t latest_us) {
    v1::Manifest manifest;
    manifest.mutable_backup()->set_id(id_);
    manifest.mutable_backup()->set_state(state);
    manifest.mutable_backup()->set_latest_us(latest_us);
    return files_.WriteManifest(manifest);
  }
  Backup Stored() { return files_.ReadManifest(id_).value().backup(); }

  const std::string id_ = BackupId(1000, 1);
  SimulatedFileSystem disk_{1};
  std::unique_ptr<ObjectStore> store_ = NewDirectoryStore(disk_, "/backups");
  BackupFiles files_{*store_, nullptr};
};

TEST_F(BackupFilesTest, AnAvailableBackupIsNotSetBack) {
  ASSERT_TRUE(Write(Backup::STATE_CREATING, 0).ok());
  ASSERT_TRUE(Write(Backup::STATE_AVAILABLE, 2000).ok());
  EXPECT_TRUE(absl::IsAborted(Write(Backup::STATE_CREATING, 0)));
  EXPECT_TRUE(absl::IsAborted(Write(Backup::STATE_FAILED, 0)));
  EXPECT_TRUE(absl::IsAborted(Write(Backup::STATE_AVAILABLE, 1999)));
  EXPECT_EQ(Stored().state(), Backup::STATE_AVAILABLE);
  EXPECT_EQ(Stored().latest_us(), 2000);
}

TEST_F(BackupFilesTest, TheLeaderReplacesAFailedOrDamagedManifest) {
  ASSERT_TRUE(Write(Backup::STATE_FAILED, 0).ok());
  ASSERT_TRUE(Write(Backup::STATE_AVAILABLE, 2000).ok());
  ASSERT_TRUE(store_->Put(id_ + "/manifest", "damaged").ok());
  ASSERT_TRUE(Write(Backup::STATE_AVAILABLE, 3000).ok());
  EXPECT_EQ(Stored().latest_us(), 3000);
}

}  // namespace
}  // namespace ringleader::backup
