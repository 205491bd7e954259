// A flush that fails inside the reclaimer's compaction must neither crash LevelDB nor lose data.
#include <gtest/gtest.h>

#include <atomic>

#include "absl/strings/match.h"
#include "node/storage/key_numbers.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

// Holds up the creation of one table file.
class HoldingDisk : public SimulatedFileSystem {
 public:
  HoldingDisk() : SimulatedFileSystem(3) {}

  absl::StatusOr<std::unique_ptr<WritableFile>> OpenForWrite(absl::string_view path,
                                                             WriteMode mode) override {
    auto file = SimulatedFileSystem::OpenForWrite(path, mode);
    if (absl::EndsWith(path, ".ldb") && --tables_until_hold == 0) {
      is_holding = true;
      while (is_holding) BlockFor(std::chrono::milliseconds(1));
    }
    return file;
  }

  std::atomic<int> tables_until_hold = 0;
  std::atomic<bool> is_holding = false;
};

struct FlushFault {
  SimulatedFileSystem::Operation operation;
  const char* path_part;
};

class FlushShieldTest : public StoreTest, public testing::WithParamInterface<FlushFault> {
 protected:
  static constexpr uint64_t kItems = 1000;

  std::unique_ptr<Store> OpenReclaiming() {
    return Store::Open({.file_system = holding_,
                        .clock = SystemClock(),
                        .compactions = *compactions_,
                        .flushes = *flushes_,
                        .write_buffer_bytes = 2 << 20,
                        .reclaims = reclaims_.get()},
                       "/store",
                       {.applied = {.last = {1, 1}}, .previous = 1, .range = model::TokenRange()})
        .value();
  }
  static std::string KeyOfItem(uint64_t token) {
    std::string key = NumberedKey(0x10, 1);
    AppendKeyNumber(token, key);
    return key + "\x04k";
  }
  static void PutItems(Store& store) {
    leveldb::WriteBatch batch;
    for (uint64_t i = 0; i < kItems; ++i) batch.Put(KeyOfItem(i), std::string(1000, 'x'));
    ASSERT_TRUE(store.WriteLocal(batch).ok());
  }

  HoldingDisk holding_;
  std::unique_ptr<Executor> reclaims_ = SystemThreads().Start("reclaim");
};

TEST_P(FlushShieldTest, TheStoreFailsStaysReadableAndOpensAgain) {
  ASSERT_TRUE(holding_.CreateDirectory("/store").ok());
  std::unique_ptr<Store> store = OpenReclaiming();
  PutItems(*store);
  ASSERT_TRUE(Write(*store, 2).ok());
  ASSERT_TRUE(store->Flush().ok());
  // The reclaimer's first table holds its two marks, and its second is a compaction's output.
  holding_.tables_until_hold = 2;
  store->reclaimer()->Request({KeyOfItem(0), KeyOfItem(kItems)});
  store->Reclaim();
  while (!holding_.is_holding) BlockFor(std::chrono::milliseconds(1));
  // The third of these writes finds the memtable full and freezes it.
  ASSERT_TRUE(Write(*store, 3).ok());
  ASSERT_TRUE(Write(*store, 4, /*padding=*/3 << 20).ok());
  ASSERT_TRUE(Write(*store, 5).ok());
  AwaitFlushes();
  holding_.InjectError(GetParam().operation, GetParam().path_part, 0, 1,
                       absl::ResourceExhaustedError("the disk is full"));
  holding_.is_holding = false;
  while (!store->reclaimer()->IsIdle()) BlockFor(std::chrono::milliseconds(1));

  EXPECT_TRUE(absl::IsResourceExhausted(store->failure())) << store->failure();
  EXPECT_EQ(store->durable(), 2U);
  ExpectPrefix(*store);
  store = nullptr;
  store = OpenReclaiming();
  EXPECT_GE(store->state().applied.last.index, 2U);
  ExpectPrefix(*store);
  for (uint64_t i = 0; i < kItems; ++i) ASSERT_TRUE(store->Get(KeyOfItem(i)).ok()) << i;
}

INSTANTIATE_TEST_SUITE_P(Faults, FlushShieldTest,
                         testing::Values(FlushFault{SimulatedFileSystem::Operation::kNames, ".ldb"},
                                         FlushFault{SimulatedFileSystem::Operation::kWrite, ".ldb"},
                                         FlushFault{SimulatedFileSystem::Operation::kSync, ".ldb"},
                                         FlushFault{SimulatedFileSystem::Operation::kWrite,
                                                    "MANIFEST"}));

}  // namespace
}  // namespace ringleader
