// A power cut at any step of a child's creation loses no item, with and without encryption.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "node/membership/child_creator.h"
#include "tests/unit/node/partition_world.h"

namespace ringleader {
namespace {

class ChildCreationTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr model::Token kMiddle = model::Token{1} << 63;

  // The data fills several table files, of which a child leaves some out.
  void FillAndSeal() {
    while ((node_.files != node_.disk.get()) != GetParam()) Restart();
    world_.CreatePartition(1);
    Random random(3);
    for (int item = 0; item < 120; ++item) {
      std::string bytes(40'000, ' ');
      for (char& byte : bytes) byte = static_cast<char>(random.Next());
      const std::string json = absl::StrCat(R"({"pk": "key-)", item, R"(", "sk": 1, "text": ")",
                                            absl::Base64Escape(bytes), "\"}");
      ASSERT_EQ(world_.Call(PutRequest(json)).error(), data::v1::ERROR_NONE);
    }
    items_ = world_.Dump(1);
    const auto parent = world_.ReplicaOf(1);
    while (!node_.registry->SealOf(PartitionWorld::kGroup).has_value()) {
      parent->applier().Post([&] { world_.PartitionOf(1)->BeginSeal(parent, kMiddle, false); });
      world_.RunFor(std::chrono::seconds(1));
    }
    seal_index_ = node_.registry->SealOf(PartitionWorld::kGroup)->index;
  }

  void Restart() {
    world_.CutPower(1);
    world_.Start(1);
    world_.RunFor(std::chrono::seconds(1));
  }

  // Executes the directive that the metadata leader repeats until the node reports the child.
  void Create(replication::GroupId child, const model::TokenRange& range) {
    if (node_.runtime->Find(child) != nullptr) return;
    coordinator::v1::CreateReplica directive;
    directive.mutable_split()->set_parent(PartitionWorld::kGroup);
    directive.mutable_split()->set_seal_index(seal_index_);
    directive.set_first_token(range.first);
    directive.set_last_token(range.last);
    replication::NewGroup group{.group = child, .replica = child};
    group.configuration.voters = {{child, 1}};
    const std::unique_ptr<Executor> executor = node_.threads->Start("creator");
    ChildCreator creator(*node_.runtime, *node_.factory, *node_.registry, *node_.files, *executor);
    executor->Post([&] { creator.Create(directive, group); });
    world_.RunFor(std::chrono::seconds(3));
  }

  std::set<std::string> TablesOf(replication::GroupId group) {
    std::set<std::string> names;
    for (const std::string& path : node_.registry->Open(group)->LiveFiles()) {
      if (path.ends_with(".ldb")) names.insert(path.substr(path.rfind('/')));
    }
    return names;
  }

  std::string DumpAndDestroy(replication::GroupId child) {
    std::string items = world_.Dump(1, child);
    node_.runtime->DestroyReplica(child, child, [](const absl::Status& done) { CHECK_OK(done); });
    world_.RunFor(std::chrono::seconds(1));
    return items;
  }

  PartitionWorld world_{5, 1, /*encrypts=*/GetParam()};
  PartitionNode& node_ = world_.node(1);
  std::string items_;
  replication::Index seal_index_ = 0;
};

TEST_P(ChildCreationTest, SurvivesAPowerCutAtEachStep) {
  ASSERT_NO_FATAL_FAILURE(FillAndSeal());
  replication::GroupId child = 100;
  Create(child, {0, kMiddle - 1});
  EXPECT_FALSE(std::ranges::includes(TablesOf(child), TablesOf(PartitionWorld::kGroup)));
  const std::string lower = DumpAndDestroy(child);
  Create(++child, {kMiddle, UINT64_MAX});
  ASSERT_TRUE(lower + DumpAndDestroy(child) == items_);
  uint64_t step = 0;
  for (bool is_cut = true; is_cut; ++step) {
    node_.disk->CrashAfter(step);
    Create(++child, {0, kMiddle - 1});
    is_cut = node_.disk->crashed();
    node_.disk->CrashNoMore();
    Restart();
    world_.WaitForLeader();
    Create(child, {0, kMiddle - 1});
    ASSERT_NE(node_.runtime->Find(child), nullptr) << "step " << step;
    ASSERT_TRUE(DumpAndDestroy(child) == lower) << "step " << step;
  }
  EXPECT_GT(step, 30U);
}

INSTANTIATE_TEST_SUITE_P(Encryption, ChildCreationTest, testing::Bool());

}  // namespace
}  // namespace ringleader
