// Protects that a coordinator tells a copy of its directory from a restart, on every file system.
#include "coordinator/control/directory_id.h"

#include <gtest/gtest.h>

namespace ringleader::coordinator {
namespace {

TEST(DirectoryIdTest, TheBirthTimeDecidesAndTheInodeDoesNot) {
  EXPECT_FALSE(IsSameDirectory("/data, inode 131, born 5.0", "/data, inode 131, born 6.0"));
  EXPECT_TRUE(IsSameDirectory("/data, inode 131, born 5.0", "/data, inode 977, born 5.0"));
  EXPECT_TRUE(IsSameDirectory("/data, inode 1, born unknown", "/data, inode 2, born unknown"));
  EXPECT_FALSE(IsSameDirectory("/data, inode 131, born 5.0", "/copy, inode 131, born 5.0"));
}

TEST(DirectoryIdTest, AnIdOfTheLastReleaseIsComparedByItsInode) {
  EXPECT_TRUE(IsSameDirectory("/data, inode 131", "/data, inode 131, born 5.0"));
  EXPECT_FALSE(IsSameDirectory("/data, inode 132", "/data, inode 131, born 5.0"));
  EXPECT_EQ(WithoutBirthTime("/a, born b, inode 131, born 5.0"), "/a, born b, inode 131");
}

}  // namespace
}  // namespace ringleader::coordinator
