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

}  // namespace
}  // namespace ringleader
