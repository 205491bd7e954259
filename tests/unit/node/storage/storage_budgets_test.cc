// Protects a node's budgets for storage, and its appliers from waiting for flushes and compactions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "tests/simulation/env/simulation.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

class StorageBudgetsTest : public StoreTest {
 protected:
  std::unique_ptr<Store> OpenShared(int number) {
    StoreState initial{.previous = 1, .range = model::TokenRange()};
    initial.applied.last = {1, 1};
    auto store = Store::Open({.file_system = disk_,
                              .clock = SystemClock(),
                              .compactions = *compactions_,
                              .flushes = *flushes_,
                              .budgets = &budgets_},
                             absl::StrCat("/store/", number), initial);
    CHECK_OK(store);
    return *std::move(store);
  }

  static void WriteNext(Store& store) {
    CHECK_OK(Write(store, store.state().applied.last.index + 1, 8 << 10));
  }

  // No flush runs while the result exists.
  std::unique_ptr<std::promise<void>> HoldFlushes() {
    auto hold = std::make_unique<std::promise<void>>();
    flushes_->Post([released = hold->get_future()] { released.wait(); });
    return hold;
  }

  StorageBudgets budgets_{MemtableBudget(1 << 20), OpenTables(1 << 20, 16),
                          CompactionQueue(SystemThreads(), 1)};
};

TEST_F(StorageBudgetsTest, ManyStoresShareTheMemoryAndTheOpenFiles) {
  std::vector<std::unique_ptr<Store>> stores;
  for (int i = 0; i < 32; ++i) stores.push_back(OpenShared(i));
  for (int write = 0; write < 400; ++write) {
    WriteNext(*stores[write % stores.size()]);
    AwaitFlushes();
    uint64_t total = 0;
    for (const auto& store : stores) total += store->replay_bytes();
    ASSERT_LE(total, 1u << 20);
  }
  size_t tables = 0;
  for (const auto& store : stores) {
    ExpectPrefix(*store);
    tables += store->LiveFiles().size() - 1;
  }
  EXPECT_GT(tables, 16u);
  EXPECT_THAT(budgets_.tables.descriptors(), testing::AllOf(testing::Gt(0u), testing::Le(16u)));
  stores.clear();
  EXPECT_EQ(budgets_.tables.descriptors(), 0u);
}

TEST_F(StorageBudgetsTest, AStoreIsCongestedAndInDebtBeforeAWriteWouldBlock) {
  const auto store = OpenShared(0);
  {
    const auto hold = HoldFlushes();
    while (!store->IsCongested()) WriteNext(*store);
    for (int i = 0; i < 8; ++i) WriteNext(*store);
    store->Maintain(/*leads=*/false);
    EXPECT_EQ(budgets_.memtables.Debt(), 0);
    store->Maintain(/*leads=*/true);
    EXPECT_GT(budgets_.memtables.Debt(), 0.4);
  }
  AwaitFlushes();
  store->Maintain(/*leads=*/true);
  EXPECT_FALSE(store->IsCongested());
  EXPECT_EQ(budgets_.memtables.Debt(), 0);
}

TEST_F(StorageBudgetsTest, OnATightDiskAStoreIsCongestedUntilItsBackgroundWorkEnds) {
  const auto store = OpenShared(0);
  WriteNext(*store);
  {
    const auto hold = HoldFlushes();
    store->StartFlush();
    EXPECT_FALSE(store->IsCongested());
    budgets_.memtables.SetFreeDiskBytes(budgets_.memtables.memtable_bytes_max());
    EXPECT_TRUE(store->IsCongested());
  }
  AwaitFlushes();
  EXPECT_FALSE(store->IsCongested());
}

TEST_F(StorageBudgetsTest, WritesGoOnWhileACaptureWaitsForItsFlush) {
  const auto store = OpenShared(0);
  WriteNext(*store);
  ASSERT_TRUE(disk_.CreateDirectory("/store/1").ok());
  {
    const auto hold = HoldFlushes();
    for (int i = 0; i < 3; ++i, WriteNext(*store))
      EXPECT_TRUE(absl::IsAborted(store->TryCapture("/store/1", 2).status()));
  }
  AwaitFlushes();
  const auto captured = store->TryCapture("/store/1", 2);
  ASSERT_TRUE(captured.ok()) << captured.status();
  const auto copy = OpenShared(1);
  EXPECT_EQ(captured->last.index, 2u);
  EXPECT_EQ(copy->state().applied, *captured);
  ExpectPrefix(*copy);
}

TEST(OpenTablesTest, ADatabaseKeepsTheTablesOpenThatItsPartOfTheMemoryHolds) {
  const OpenTables tables(/*bytes_max=*/128 << 20, /*descriptors_max=*/16);
  EXPECT_EQ(tables.TablesMax(1, 8 << 20), 1600);
  EXPECT_EQ(tables.TablesMax(8, 8 << 20), 200);
}

TEST(CompactionQueueTest, RunsTheMostUrgentFirst) {
  simulation::Simulation simulation(1);
  simulation::SimulatedThreads threads(simulation, std::chrono::microseconds(50), "node");
  CompactionQueue queue(threads, 1);
  std::vector<int> order;
  for (const int files : {4, 11, 0, 8})
    queue.Post(std::make_shared<std::atomic<int>>(files),
               [&order, files] { order.push_back(files); });
  simulation.RunFor(std::chrono::seconds(1));
  EXPECT_THAT(order, testing::ElementsAre(11, 8, 4, 0));
}

}  // namespace

}  // namespace ringleader
