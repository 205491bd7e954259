// Protects requests beside a purge: a step that has waited for the disk gives the applier back.
#include "node/partition/state/purger.h"

#include <gtest/gtest.h>

#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

TEST_F(StoreTest, ALatePurgeStepEndsEarlyAndTheNextOnesFinishItsRange) {
  const auto store = Open();
  for (Index index = 2; index < 19; ++index) ASSERT_TRUE(Write(*store, index).ok());
  const auto count_keys = [&] {
    int keys = 0;
    for (int number = 0; number < 17; ++number) keys += store->Get(Key(number)).ok() ? 1 : 0;
    return keys;
  };
  Purger purger(*store);
  purger.Add({{Key(0), Key(99)}});
  int deleted = 0;
  ASSERT_TRUE(purger.Step(1000, [&] { return ++deleted == 3; }).ok());
  EXPECT_EQ(count_keys(), 14);
  EXPECT_EQ(purger.size(), 1U);

  for (int step = 0; step < 15; ++step) ASSERT_TRUE(purger.Step(1000, [] { return true; }).ok());
  EXPECT_EQ(count_keys(), 0);
  EXPECT_EQ(purger.size(), 0U);
}

}  // namespace
}  // namespace ringleader
