// Golden bytes of the small checksummed files, as release 93e9c44 wrote them. They may not change.
// The keyring, `metadata-copy`, `peers`, `cluster-version` and `promise-length` have theirs in the
// tests of their classes.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "coordinator/metadata/sealed_file.h"
#include "jobs/backup/backup_files.h"
#include "node/membership/identity.h"
#include "node/partition/partition_factory.h"
#include "replication/log/log_witness.h"
#include "replication/runtime/number_file.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {
namespace {

TEST(SmallFilesTest, Identity) {
  EXPECT_EQ(EncodeIdentity({.incarnation = 0xab, .formation = 0xcd, .node = 7}),
            "ringleader-node 1\nincarnation 00000000000000ab\nformation 00000000000000cd\n"
            "node 7\ncrc32c 1b9cc8ca\n");
}

TEST(SmallFilesTest, Plan) {
  EXPECT_EQ(absl::BytesToHexString(EncodePlan({1, 2})),
            "010100000000000000020000000000000006887de5");
}

TEST(SmallFilesTest, FilesOfACoordinator) {
  EXPECT_EQ(absl::BytesToHexString(coordinator::Seal({.magic = "RINGTEST"}, "abc")),
            "52494e475445535401036162630c5bdbcb");
}

TEST(SmallFilesTest, LogWitness) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(replication::LogWitness(disk, "/witness", 1, 2).Record(3).ok());
  EXPECT_EQ(absl::BytesToHexString(disk.Content("/witness")),
            "52494e4757495431010000000000000002000000000000000300000000000000ea99db64");
}

TEST(SmallFilesTest, NumbersRefuseEveryShorterOrDamagedFile) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(replication::SaveNumbers(disk, "/numbers", {5, 300}).ok());
  const std::string bytes = disk.Content("/numbers");
  EXPECT_EQ(absl::BytesToHexString(bytes), "0105ac02731c5018");
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string flipped = bytes;
    flipped[i] ^= 1;
    for (const std::string& bad : {bytes.substr(0, i), flipped, std::string(4, '\0')}) {
      ASSERT_TRUE(ReplaceFile(disk, "/numbers", bad).ok());
      EXPECT_TRUE(absl::IsDataLoss(replication::LoadNumbers(disk, "/numbers").status()));
    }
  }
}

TEST(SmallFilesTest, FilesOfABackup) {
  SimulatedFileSystem disk(1);
  const auto store = NewDirectoryStore(disk, "/backups");
  coordinator::v1::Transfer transfer;
  transfer.set_id("a");
  ASSERT_TRUE(backup::BackupFiles(*store, nullptr, {}).WriteTransfer(transfer).ok());
  EXPECT_EQ(absl::BytesToHexString(store->Get("transfers/a", 100).value()),
            "524c42310a016184e46502");
}

}  // namespace
}  // namespace ringleader
