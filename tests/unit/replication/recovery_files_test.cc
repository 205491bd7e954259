// Protects the bytes of the files `progress` and `bans`, which later releases must read.
#include <gtest/gtest.h>

#include <string>

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "replication/runtime/progress_record.h"
#include "replication/runtime/replica_bans.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader::replication {
namespace {

std::string WithChecksum(std::string bytes) {
  PutFixed32(crc32c::Value(bytes), bytes);
  return bytes;
}

TEST(RecoveryFilesTest, ProgressHasACounterAndThePositionsOfGroups) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(ProgressRecord(disk, "/").Save({{7, {2, 300}}}, 5).ok());
  EXPECT_EQ(ReadFile(disk, "/progress", 100).value(), WithChecksum("\x01\x05\x07\x02\xac\x02"));
  const ProgressRecord reread(disk, "/");
  EXPECT_EQ(reread.counter_at_start(), 5);
  EXPECT_EQ(reread.CommittedAtStart(7).index, 300);
}

TEST(RecoveryFilesTest, DamagedProgressIsUnknownAndNotZero) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(ReplaceFile(disk, "/progress", "\x01\x05wrong").ok());
  EXPECT_EQ(ProgressRecord(disk, "/").counter_at_start(), std::nullopt);
  ASSERT_TRUE(ProgressRecord(disk, "/").Save({{7, {2, 301}}}, 0, /*is_checked=*/false).ok());
  EXPECT_EQ(ProgressRecord(disk, "/").counter_at_start(), std::nullopt);
}

TEST(RecoveryFilesTest, BansHaveAGroupAKindAndAReplica) {
  SimulatedFileSystem disk(1);
  ReplicaBans bans(disk, "/bans");
  ASSERT_TRUE(bans.MarkOutdated({{7, 3}}).ok());
  ASSERT_TRUE(bans.Fence(8, 4, /*reinstates=*/false).ok());
  EXPECT_EQ(ReadFile(disk, "/bans", 100).value(), WithChecksum("\x01\x07\x01\x03\x08\x02\x04"));
  ReplicaBans reread(disk, "/bans");
  ASSERT_TRUE(reread.Load().ok());
  EXPECT_TRUE(reread.Ignores(8, 4));
  EXPECT_FALSE(reread.Ignores(8, 5));
}

}  // namespace
}  // namespace ringleader::replication
