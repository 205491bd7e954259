#include "node/membership/kept_metadata.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {
namespace {

coordinator::v1::MetadataCopy CopyAtRevision(uint64_t revision) {
  coordinator::v1::MetadataCopy copy;
  copy.mutable_stamp()->set_revision(revision);
  copy.set_contents("x");
  return copy;
}

// Protects the stored format, and the newest copy from a deposed leader's older one.
TEST(KeptMetadata, TheNewestCopySurvivesAPowerCutAndADamagedOneIsIgnored) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(CreateDirectories(disk, "/d").ok());
  KeptMetadata kept(disk, "/d");
  kept.Take(CopyAtRevision(5));
  kept.Take(CopyAtRevision(4));
  disk.CrashNow();
  disk.Restart();
  EXPECT_EQ(absl::BytesToHexString(disk.Content("/d/metadata-copy")), "010a021005120178078ad87e");
  EXPECT_EQ(KeptMetadata(disk, "/d").copy().stamp().revision(), 5U);
  disk.FlipBit("/d/metadata-copy", 33);
  EXPECT_FALSE(KeptMetadata(disk, "/d").copy().has_stamp());
}

TEST(KeptMetadata, ChangesAreAppendedAndSurviveRestarts) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(CreateDirectories(disk, "/d").ok());
  const auto change = [](KeptMetadata& kept, uint64_t from) {
    coordinator::v1::NodeOrders orders;
    orders.add_copy_changes()->set_revision(from + 1);
    orders.mutable_copy_changes(0)->mutable_from()->set_revision(from);
    kept.TakeChanges(orders.copy_changes());
  };
  {
    KeptMetadata kept(disk, "/d");
    kept.Take(CopyAtRevision(5));
    const std::string image = disk.Content("/d/metadata-copy");
    for (const uint64_t from : {5, 5, 9, 6}) change(kept, from);
    EXPECT_EQ(disk.Content("/d/metadata-copy"), image);
    disk.CrashNow();
  }
  disk.Restart();
  EXPECT_EQ(absl::BytesToHexString(disk.Content("/d/metadata-changes").substr(0, 8)),
            "0b010a0210051006");
  EXPECT_EQ(KeptMetadata(disk, "/d").copy().stamp().revision(), 7U);
  disk.FlipBit("/d/metadata-changes", 8 * 20);
  KeptMetadata kept(disk, "/d");
  EXPECT_EQ(kept.copy().stamp().revision(), 6U);
  for (const uint64_t from : {6, 7}) change(kept, from);
  EXPECT_EQ(KeptMetadata(disk, "/d").copy().changes_size(), 3);
}

}  // namespace
}  // namespace ringleader
