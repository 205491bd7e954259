// Protects a function of LevelDB that the linker replaces, which it would skip silently if a new
// version renamed it.
#include <gtest/gtest.h>

#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

TEST_F(StoreTest, GetsThatPassOverAFileCauseNoCompaction) {
#ifdef RINGLEADER_SHARED_LEVELDB
  GTEST_SKIP() << "the linker cannot replace this function in the shared LevelDB";
#endif
  const std::unique_ptr<Store> store = Open();
  for (const Index index : {2, 3}) {
    ASSERT_TRUE(Write(*store, index).ok());
    ASSERT_TRUE(store->Flush().ok());
  }
  const auto files = store->Measure().files;
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(store->Get(Key(2)).ok());
  ASSERT_TRUE(Write(*store, 4).ok());
  while (!store->CanCheckpoint()) BlockFor(std::chrono::milliseconds(1));
  EXPECT_EQ(store->Measure().files, files);
}

}  // namespace
}  // namespace ringleader
