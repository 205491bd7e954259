// Protects a client's next transaction from the locks of its last one, which a new leader inherits.
#include <gtest/gtest.h>

#include <optional>

#include "node/execution/evaluate.h"
#include "node/partition/transaction/steps.h"
#include "node/storage/transaction_records.h"
#include "tests/unit/node/partition_world.h"

namespace ringleader {
namespace {

class InheritedLockTest : public testing::Test {
 protected:
  // Locks an item for a transaction whose home is never asked.
  InheritedLockTest() {
    world_.partition_options().lock_resolve_after = std::chrono::hours(1);
    world_.partition_options().lease.lease_term = std::chrono::milliseconds(100);
    for (uint64_t number = 1; number <= world_.nodes(); ++number) {
      world_.Kill(number);
      world_.Start(number);
    }
    world_.CreatePartition(3);
    action_.set_table_id(PartitionWorld::kTable);
    const auto table = world_.node(world_.Leader()).registry->FindTable(PartitionWorld::kTable);
    step_.set_kind(node::v1::TransactionStep::KIND_PREPARE);
    step_.set_attempt(AttemptId(0, 9, 1, 1));
    step_.add_keys()->set_key(KeyOfAction(action_, *table).value());
    *step_.add_actions() = action_;
    step_.mutable_keys(0)->set_lock_index(CallStep().item_version());
  }

  data::v1::Response CallStep() {
    return world_.Call(RequestOfStep(step_, std::chrono::seconds(5)));
  }
  void SendTransaction() {
    data::v1::Request request;
    *request.mutable_transact_write()->add_actions() = action_;
    answer_.reset();
    world_.Send(world_.WaitForLeader(), request,
                [this](data::v1::Response response) { answer_ = std::move(response); });
    world_.RunFor(std::chrono::milliseconds(300));
  }

  std::optional<data::v1::Response> answer_;
  PartitionWorld world_{1, 3};
  data::v1::Request action_ = Increment("a");
  node::v1::TransactionStep step_;
};

TEST_F(InheritedLockTest, ATransactionWaitsForTheCommit) {
  SendTransaction();
  EXPECT_EQ(answer_.value().error(), data::v1::ERROR_TRANSACTION_CANCELED);
  world_.Kill(world_.Leader());
  SendTransaction();
  EXPECT_FALSE(answer_.has_value());
  step_.set_kind(node::v1::TransactionStep::KIND_COMMIT);
  step_.clear_actions();
  EXPECT_EQ(CallStep().error(), data::v1::ERROR_NONE);
  world_.RunFor(std::chrono::milliseconds(300));
  EXPECT_EQ(answer_.value().error(), data::v1::ERROR_NONE);
  EXPECT_EQ(PlainJson(world_.Call(GetRequest("a", 1)).item()),
            PlainJson(ItemBytes(R"({"pk": "a", "sk": 1, "n": 2})")));
}

TEST_F(InheritedLockTest, TheWaitEndsWithAConflict) {
  world_.Kill(world_.Leader());
  SendTransaction();
  EXPECT_FALSE(answer_.has_value());
  world_.RunFor(std::chrono::seconds(2));
  world_.Maintain(world_.Leader());
  world_.RunFor(std::chrono::milliseconds(300));
  EXPECT_EQ(answer_.value().results(0).error(), data::v1::ERROR_TRANSACTION_CONFLICT);
}

}  // namespace
}  // namespace ringleader
