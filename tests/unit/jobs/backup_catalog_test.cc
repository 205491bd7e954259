// Protects the reported state of a backup whose job ends while the catalog reads its files.
#include "jobs/backup/backup_catalog.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <utility>

#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

// Runs an action between one read and the return of its result, as another thread could.
class InterleavedStore final : public ObjectStore {
 public:
  void AfterRead(int number, std::function<void()> action) {
    reads_left_ = number;
    action_ = std::move(action);
  }

  absl::Status Put(const std::string& name, absl::string_view content) override {
    return store_->Put(name, content);
  }
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override {
    return Counted(store_->Get(name, bytes_max));
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override {
    return Counted(store_->List(folder));
  }
  absl::Status Delete(const std::string& name) override { return store_->Delete(name); }

 private:
  template <typename Result>
  Result Counted(Result result) {
    if (--reads_left_ == 0) action_();
    return result;
  }

  SimulatedFileSystem disk_{1};
  std::unique_ptr<ObjectStore> store_ = NewDirectoryStore(disk_, "/backups");
  int reads_left_ = 0;
  std::function<void()> action_;
};

class AcceptingPort final : public MetadataPort {
 public:
  void Read(Fence /*fence*/, ViewQuery /*query*/, Waits::Done<ClusterView> done) override {
    done(ClusterView());
  }
  void Change(Fence /*fence*/, coordinator::v1::ChangeJobs /*change*/,
              Waits::Done<ChangeResult> done) override {
    done(ChangeResult{.revision = ++revision_, .table = {}});
  }
  void SetExpiryLimits(std::map<uint64_t, int64_t> /*limits_us*/) override {}

 private:
  uint64_t revision_ = 0;
};

// The parameter is the number of the read after which the job ends.
class BackupCatalogTest : public testing::TestWithParam<int> {
 protected:
  BackupCatalogTest() {
    manifest_.set_formation(kFormation);
    manifest_.mutable_backup()->set_id(id_);
    SetJob(JobInfo::STATE_RUNNING);
  }

  void SetJob(JobInfo::State state) {
    v1::Job job;
    job.mutable_info()->set_id(id_);
    job.mutable_info()->set_kind(JobInfo::KIND_BACKUP);
    job.mutable_info()->set_state(state);
    EXPECT_TRUE(job_store_.Commit({.jobs = {{std::move(job)}}}).ok());
  }
  void Store(v1::Manifest manifest, Backup::State state) {
    manifest.mutable_backup()->set_state(state);
    manifest.mutable_backup()->set_recording(state == Backup::STATE_CREATING);
    EXPECT_TRUE(files_.WriteManifest(manifest, "").ok());
  }
  void Succeed() {
    Store(manifest_, Backup::STATE_AVAILABLE);
    SetJob(JobInfo::STATE_SUCCEEDED);
  }
  // Polls as ringctl does, and returns the first description that is final.
  static Backup Await(const std::function<Backup()>& describe) {
    Backup backup = describe();
    for (int i = 0; i < GetParam() && backup.state() == Backup::STATE_CREATING; ++i)
      backup = describe();
    return backup;
  }
  Backup AwaitFound() {
    return Await([this] { return catalog_.Find(id_).value().backup(); });
  }
  Backup AwaitListed() {
    return Await([this] { return catalog_.List().value().at(0); });
  }

  static constexpr uint64_t kFormation = 7;
  static constexpr Fence kFence = {1};
  const std::string id_ = BackupId(1000, 1);
  v1::Manifest manifest_;
  InterleavedStore store_;
  BackupFiles files_{store_, nullptr, kFence};
  AcceptingPort port_;
  std::unique_ptr<Executor> timers_ = SystemThreads().Start("timers");
  Waits waits_{*timers_};
  CatalogClient client_{port_, kFence, waits_};
  JobStore job_store_{client_, [] {}};
  BackupCatalog catalog_{files_, job_store_, SystemClock(), kFormation};
};

TEST_P(BackupCatalogTest, ABackupThatSucceedsIsNeverDescribedAsFailed) {
  Store(manifest_, Backup::STATE_CREATING);
  store_.AfterRead(GetParam(), [this] { Succeed(); });
  EXPECT_EQ(AwaitFound().state(), Backup::STATE_AVAILABLE);
}

TEST_P(BackupCatalogTest, AClusterBackupThatSucceedsIsNeverListedAsFailed) {
  v1::Manifest member = manifest_;
  member.mutable_backup()->set_id(BackupId(1000, 2));
  member.mutable_backup()->set_part_of(id_);
  manifest_.mutable_backup()->set_whole_cluster(true);
  manifest_.add_members()->set_backup(member.backup().id());
  Store(manifest_, Backup::STATE_CREATING);
  store_.AfterRead(GetParam(), [this, member] {
    Store(member, Backup::STATE_AVAILABLE);
    Succeed();
  });
  const Backup listed = AwaitListed();
  EXPECT_EQ(listed.state(), Backup::STATE_AVAILABLE) << listed.failure();

  ASSERT_TRUE(files_.RemoveFolder(member.backup().id()).ok());
  EXPECT_EQ(AwaitListed().state(), Backup::STATE_FAILED);
}

TEST_P(BackupCatalogTest, ABackupThatItsJobLeavesUnfinishedHasFailed) {
  Store(manifest_, Backup::STATE_CREATING);
  store_.AfterRead(GetParam(), [this] { SetJob(JobInfo::STATE_FAILED); });
  EXPECT_EQ(AwaitFound().state(), Backup::STATE_FAILED);
  EXPECT_EQ(AwaitListed().failure(), "its recording was interrupted");
}

INSTANTIATE_TEST_SUITE_P(EachRead, BackupCatalogTest, testing::Range(1, 6));

}  // namespace
}  // namespace ringleader::backup
