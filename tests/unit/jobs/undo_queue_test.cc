// Protects an export under many writes: old states that have left the memory come back in order.
#include "jobs/snapshot/undo_queue.h"

#include <map>
#include <string>

#include "absl/strings/str_format.h"
#include "common/env/random.h"
#include "gtest/gtest.h"

namespace ringleader::snapshot {
namespace {

TEST(UndoQueueTest, ReturnsTheFirstStateOfEachPositionAsAMapWould) {
  const auto position_of = [](int64_t number) { return absl::StrFormat("%06d", number); };
  for (const size_t memory_bytes : {0, 1000, 20'000, 1 << 30}) {
    Random random(memory_bytes + 1);
    UndoQueue queue(memory_bytes);
    std::map<std::string, std::string> model;
    for (int64_t passed = 0; passed < 2000; passed += 50) {
      for (int i = 0; i < 100 && passed < 1500; ++i) {
        const std::string position = position_of(passed + random.Between(1, 300));
        const std::string item = random.Chance(0.2) ? "" : std::to_string(random.Next());
        model.try_emplace(position, item);
        ASSERT_TRUE(queue.Add({position, item}).ok());
      }
      const std::string through = position_of(passed + 50);
      for (; !model.empty() && model.begin()->first <= through; model.erase(model.begin())) {
        const UndoQueue::Undo undo = queue.Pop(through).value().value();
        ASSERT_EQ(undo.position, model.begin()->first);
        ASSERT_EQ(undo.item, model.begin()->second);
      }
      ASSERT_FALSE(queue.Pop(through).value().has_value());
    }
    EXPECT_TRUE(model.empty());
  }
}

}  // namespace
}  // namespace ringleader::snapshot
