// Protects a node's memory from the stored results of write sessions.
#include <gtest/gtest.h>

#include "node/partition/state/sessions.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

TEST_F(StoreTest, ASessionWithLargeResultsRunsOnlyItsOldestWriteAndLeavesMemory) {
  const auto store = Open();
  SessionTable sessions(*store, {.result_bytes_max = 150, .cached_bytes_max = 150});
  const std::string item(100, 'x');
  const auto apply = [&](uint64_t session, uint64_t sequence, uint64_t lowest) {
    CHECK_OK(sessions.Apply(
        {.item = item, .session = session, .sequence = sequence, .lowest = lowest}, 1, 0));
  };
  apply(7, 2, 1);
  apply(7, 3, 1);
  EXPECT_EQ(sessions.Find(7, 4, 1)->known, SessionTable::Known::kFull);
  EXPECT_EQ(sessions.Find(7, 3, 1)->known, SessionTable::Known::kDone);
  EXPECT_EQ(sessions.Find(7, 1, 1)->known, SessionTable::Known::kNew);
  apply(7, 4, 4);
  EXPECT_EQ(sessions.Find(7, 5, 4)->known, SessionTable::Known::kNew);
  apply(8, 1, 1);
  sessions.Written();
  EXPECT_EQ(sessions.cached(), 1U);
}

}  // namespace
}  // namespace ringleader
