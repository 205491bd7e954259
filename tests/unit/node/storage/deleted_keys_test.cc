// Deleted keys: reads skip them quickly and correctly, and their disk space comes back.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "common/env/random.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/split_records.h"
#include "tests/simulation/env/simulation.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

// Counts the blocks that reads enter, and caches none.
class BlockCounter : public leveldb::Cache {
 public:
  Handle* Lookup(const leveldb::Slice&) override {
    ++blocks;
    return nullptr;
  }
  Handle* Insert(const leveldb::Slice& key, void* value, size_t charge,
                 void (*deleter)(const leveldb::Slice&, void*)) override {
    return none_->Insert(key, value, charge, deleter);
  }
  void Release(Handle* handle) override { none_->Release(handle); }
  void* Value(Handle* handle) override { return none_->Value(handle); }
  void Erase(const leveldb::Slice&) override {}
  uint64_t NewId() override { return 0; }
  size_t TotalCharge() const override { return 0; }

  std::atomic<int64_t> blocks = 0;

 private:
  const std::unique_ptr<leveldb::Cache> none_{leveldb::NewLRUCache(0)};
};

// Makes each block take a millisecond, whatever the machine's speed.
class BlockClock : public Clock {
 public:
  explicit BlockClock(const BlockCounter& counter) : counter_(counter) {}
  Instant Now() const override { return SystemClock().Now(); }
  int64_t WallMicros() const override { return 1000 * counter_.blocks; }

 private:
  const BlockCounter& counter_;
};

class DeletedKeysTest : public StoreTest {
 protected:
  DeletedKeysTest() { Reopen(/*write_buffer_bytes=*/64 << 10, /*slow_step_us=*/0); }
  void Reopen(size_t write_buffer_bytes, int64_t slow_step_us) {
    store_ = nullptr;
    store_ = Store::Open({.file_system = disk_,
                          .clock = clock_,
                          .compactions = *compactions_,
                          .flushes = *flushes_,
                          .block_cache = &counter_,
                          .write_buffer_bytes = write_buffer_bytes,
                          .reclaims = reclaims_.get(),
                          .slow_step_us = slow_step_us},
                         "/store",
                         {.applied = {.last = {1, 1}}, .previous = 1, .range = model::TokenRange()})
                 .value();
  }
  static std::string ItemKey(uint64_t table, uint64_t token) {
    std::string key = NumberedKey(0x10, table);
    AppendKeyNumber(token, key);
    return key + "\x04k";
  }
  void Put(const std::string& key, size_t bytes) {
    std::string value(bytes, ' ');
    for (char& letter : value) letter = static_cast<char>(random_.Next());
    leveldb::WriteBatch batch;
    batch.Put(key, value);
    ASSERT_TRUE(store_->WriteLocal(batch).ok());
  }
  void Delete(const std::string& key) {
    store_->reclaimer()->Deleting(key);
    leveldb::WriteBatch batch;
    batch.Delete(key);
    ASSERT_TRUE(store_->WriteLocal(batch).ok());
  }
  void ReclaimUntil(const std::function<bool()>& is_done) {
    while (!is_done()) {
      store_->Reclaim();
      BlockFor(std::chrono::milliseconds(5));
    }
  }

  // Writes deletions that the reclaimer does not know of, as after a restart.
  void DeleteUnseen(uint64_t table, uint64_t keys) {
    leveldb::WriteBatch batch;
    for (uint64_t i = 0; i < keys; ++i) batch.Delete(ItemKey(table, i * 0x9e3779b97f4a7c15));
    ASSERT_TRUE(store_->WriteLocal(batch).ok());
  }
  // Reads a table as a query does, and returns the blocks that it has entered.
  int64_t BlocksOfRead(uint64_t table, bool backward, int expected_items) {
    const int64_t before = counter_.blocks;
    const model::KeyRange keys = model::TableRange(table, {});
    const auto iterator = store_->NewIterator(false, keys);
    int items = 0;
    for (backward ? iterator->SeekToLast() : iterator->Seek(keys.start); iterator->Valid();
         backward ? iterator->Prev() : iterator->Next())
      ++items;
    EXPECT_EQ(items, expected_items);
    return counter_.blocks - before;
  }

  Random random_{5};
  BlockCounter counter_;
  BlockClock clock_{counter_};
  std::unique_ptr<Executor> reclaims_ = SystemThreads().Start("reclaim");
  std::unique_ptr<Store> store_;
};

TEST_F(DeletedKeysTest, IteratorsThatSkipEmptyRangesSeeExactlyTheLiveKeys) {
  std::set<std::string> live;
  for (int step = 0; step < 20'000; ++step) {
    const std::string key = ItemKey(1, random_.Below(300));
    if (const uint64_t kind = random_.Below(4); kind == 0) {
      Put(*live.insert(key).first, 10);
    } else if (kind <= 2) {
      Delete(key);
      live.erase(key);
    } else {
      const auto iterator = store_->NewIterator(false);
      iterator->Seek(key);
      auto expected = live.lower_bound(key);
      for (int i = 0; i < 5 && expected != live.end(); ++i, ++expected, iterator->Next()) {
        ASSERT_TRUE(iterator->Valid());
        ASSERT_EQ(ViewOf(iterator->key()), *expected);
      }
      ASSERT_EQ(iterator->Valid(), expected != live.end());
    }
  }
}

// Few keys have many versions, and some versions are newer than the iterator.
TEST_F(DeletedKeysTest, BoundedIteratorsSeeTheNewestVersionsInBothDirections) {
  using Items = std::map<std::string, std::string>;
  Items live;
  const auto write = [&] {
    const std::string key = ItemKey(1, random_.Below(12));
    for (uint64_t i = random_.Below(20); i < 20; ++i) Put(key, 10);
    live[key] = *store_->Get(key);
    if (random_.Chance(0.5)) return;
    Delete(key);
    live.erase(key);
  };
  for (int round = 0; round < 2000; ++round) {
    const uint64_t first = random_.Below(12);
    const model::KeyRange keys{ItemKey(1, first), ItemKey(1, first + 1 + random_.Below(6))};
    const Items expected(live.lower_bound(keys.start), live.lower_bound(keys.limit));
    const auto iterator = store_->NewIterator(false, keys);
    if (random_.Chance(0.5)) write();
    const bool backward = random_.Chance(0.5);
    iterator->Seek(backward ? keys.limit : keys.start);
    if (backward) iterator->Valid() ? iterator->Prev() : iterator->SeekToLast();
    Items seen;
    for (; iterator->Valid() && keys.Contains(ViewOf(iterator->key()));
         backward ? iterator->Prev() : iterator->Next())
      ASSERT_TRUE(seen.emplace(iterator->key().ToString(), iterator->value().ToString()).second);
    ASSERT_EQ(seen, expected) << round;
  }
}

TEST_F(DeletedKeysTest, NoReadPaysForOverwrites) {
  Reopen(/*write_buffer_bytes=*/16 << 20, /*slow_step_us=*/1'000'000);
  for (int i = 0; i < 30'000; ++i) Put(ItemKey(2, 1), 10);
  ASSERT_TRUE(store_->database().Flush().ok());
  for (const bool backward : {false, true}) {
    EXPECT_LE(BlocksOfRead(2, backward, 1), 3);
    EXPECT_LE(BlocksOfRead(3, backward, 0), 3);
  }
}

// Table 2 lies between deleted keys. Its item is in a table file, in the buffer, or absent.
TEST_F(DeletedKeysTest, OnlyTheFirstReadsPayForTheDeletedKeysOfANeighbour) {
  Reopen(/*write_buffer_bytes=*/16 << 20, /*slow_step_us=*/5000);
  for (const uint64_t table : {1, 3}) DeleteUnseen(table, 5000);
  const auto expect_cheap_reads = [this](int items) {
    for (const bool backward : {false, true}) {
      BlocksOfRead(2, backward, items);
      EXPECT_LE(BlocksOfRead(2, backward, items), 6) << items << " " << backward;
    }
  };
  ASSERT_TRUE(store_->database().Flush().ok());
  EXPECT_GT(BlocksOfRead(2, /*backward=*/true, 0), 40);
  expect_cheap_reads(0);
  Put(ItemKey(2, 1), 10);
  expect_cheap_reads(1);
  ASSERT_TRUE(store_->database().Flush().ok());
  expect_cheap_reads(1);
}

TEST_F(DeletedKeysTest, OnlyTheFirstReadPaysForDeletesThatAreStillInTheBuffer) {
  Reopen(/*write_buffer_bytes=*/16 << 20, /*slow_step_us=*/100);
  for (const bool backward : {false, true}) {
    const uint64_t table = backward ? 1 : 2;
    for (uint64_t i = 0; i < 1000; ++i) Put(ItemKey(table, i), 1000);
    ASSERT_TRUE(store_->database().Flush().ok());
    for (uint64_t i = 1; i < 999; ++i) Delete(ItemKey(table, i));
    EXPECT_GT(BlocksOfRead(table, backward, 2), 200);
    EXPECT_LE(BlocksOfRead(table, backward, 2), 20);
  }
}

TEST_F(DeletedKeysTest, AReadOfManyDeletedKeysCausesTheirCompaction) {
  Reopen(/*write_buffer_bytes=*/16 << 20, /*slow_step_us=*/100);
  for (const bool backward : {false, true}) {
    DeleteUnseen(backward ? 1 : 2, 40'000);
    ASSERT_TRUE(store_->database().Flush().ok());
    ASSERT_GT(store_->ApproximateBytes(), 300'000U);
    BlocksOfRead(backward ? 1 : 2, backward, 0);
    ReclaimUntil([this] { return store_->reclaimer()->IsIdle(); });
    EXPECT_LT(store_->ApproximateBytes(), 10'000U);
  }
}

TEST(EmptyRangesTest, AMoveSkipsARangeUntilAPutDividesIt) {
  EmptyRanges ranges(/*cost_min=*/1);
  const auto skip = [&](std::string boundary, bool is_forward) {
    ranges.Skip(ranges.epoch(), boundary, is_forward);
    return boundary;
  };
  const uint64_t first_epoch = ranges.epoch();
  ranges.Add(first_epoch, {"a", "m"}, 10);
  EXPECT_EQ(skip("c", true), "m");
  EXPECT_EQ(skip("m", false), "a");
  leveldb::WriteBatch batch;
  batch.Put("g", "");
  ranges.Written(batch);
  ranges.Add(first_epoch, {"a", "z"}, 10);
  EXPECT_EQ(skip("h", true), "m");
  EXPECT_EQ(skip("c", true), "g");
  EXPECT_EQ(skip("k", false), std::string("g\0", 2));
  EXPECT_EQ(skip("x", true), "x");
  std::string boundary = "h";
  EXPECT_FALSE(ranges.Skip(first_epoch, boundary, true));
}

TEST_F(DeletedKeysTest, ARequestedRangeGivesItsSpaceBackAndItsNeighbourStays) {
  for (uint64_t i = 0; i < 2000; ++i) Put(ItemKey(1 + i % 2, random_.Next()), 1000);
  const model::KeyRange dropped = model::TableRange(1, model::TokenRange());
  const auto iterator = store_->NewIterator(false);
  leveldb::WriteBatch batch;
  for (iterator->Seek(dropped.start); dropped.Contains(ViewOf(iterator->key())); iterator->Next())
    batch.Delete(iterator->key());
  ASSERT_TRUE(store_->WriteLocal(batch).ok());
  store_->reclaimer()->Request(dropped);
  ReclaimUntil([this] { return store_->reclaimer()->IsIdle(); });
  EXPECT_LT(store_->ApproximateBytes(dropped.start, dropped.limit), 50'000U);
  EXPECT_GT(store_->ApproximateBytes(), 1'000'000U);
}

TEST_F(DeletedKeysTest, DeletesThatPileUpAreCompactedWithoutARequest) {
  for (uint64_t i = 0; i < 1000; ++i) Put(ItemKey(1, i), 1000);
  for (uint64_t i = 0; i < 900; ++i) Delete(ItemKey(1, i));
  ReclaimUntil(
      [this] { return !store_->reclaimer()->has_work() && store_->reclaimer()->IsIdle(); });
  EXPECT_LT(store_->ApproximateBytes(), 150'000U);
  EXPECT_TRUE(store_->Get(ItemKey(1, 900)).ok());
}

TEST_F(DeletedKeysTest, AThirdOfARangeIsCompactedAfterTheDeletesEndOrOnATightDisk) {
  simulation::Simulation simulation(1);
  const simulation::SimulatedClock clock(simulation, 1);
  Reclaimer reclaimer(store_->database(), *reclaims_, clock);
  for (uint64_t i = 0; i < 3000; ++i) Put(ItemKey(1, i), 1000);
  ASSERT_TRUE(store_->database().Flush().ok());
  store_->database().Compact("", kAfterAllKeys);
  for (uint64_t i = 0; i < 3000; i += 3) reclaimer.Deleting(ItemKey(1, i));
  for (const bool has_ended : {false, true}) {
    simulation.RunFor(std::chrono::seconds(6));
    reclaimer.Advance(UINT64_MAX, /*is_disk_tight=*/false);
    EXPECT_EQ(reclaimer.has_work(), !has_ended);
  }
  while (!reclaimer.IsIdle()) BlockFor(std::chrono::milliseconds(5));
  for (uint64_t i = 0; i < 3000; i += 3) reclaimer.Deleting(ItemKey(1, i));
  simulation.RunFor(std::chrono::seconds(6));
  reclaimer.Advance(UINT64_MAX, /*is_disk_tight=*/true);
  EXPECT_FALSE(reclaimer.has_work());
  while (!reclaimer.IsIdle()) BlockFor(std::chrono::milliseconds(5));
}

TEST_F(DeletedKeysTest, ACopyLosesOnlyTheFilesOfAForeignRange) {
  // The threads decide where files end. Each of two levels may keep a file of 2 MiB at both ends of
  // the foreign range, so that range must be much larger than four files.
  constexpr uint64_t kItems = 36'000;
  for (uint64_t i = 0; i < kItems; ++i) {
    Put(ItemKey(1, i * 7919 % kItems), 1000);
    if (i % 60 == 0) CHECK_OK(Write(*store_, store_->state().applied.last.index + 1));
  }
  store_->reclaimer()->RequestLevelZero();
  ReclaimUntil([this] { return store_->reclaimer()->IsIdle(); });
  EXPECT_EQ(store_->LevelZeroFiles(), 0);
  for (const bool is_upper : {false, true}) {
    const std::string directory = is_upper ? "/upper" : "/lower";
    ASSERT_TRUE(disk_.CreateDirectory(directory).ok());
    ASSERT_TRUE(store_->Capture(directory).ok());
    const model::TokenRange lower{0, kItems / 2 - 1};
    const model::TokenRange upper{kItems / 2, UINT64_MAX};
    ASSERT_TRUE(
        DropTableFiles(disk_, directory, {model::TableRange(1, is_upper ? lower : upper)}).ok());
    const std::unique_ptr<Store> child = Open(directory);
    EXPECT_LT(child->ApproximateBytes(), store_->ApproximateBytes() * 0.8);
    ExpectPrefix(*child);
    for (uint64_t i = 0; i < kItems / 2; ++i) {
      const std::string key = ItemKey(1, is_upper ? kItems / 2 + i : i);
      ASSERT_EQ(child->Get(key).value_or("missing"), store_->Get(key).value());
    }
  }
}

TEST(SplitRecordsTest, TheirBytesDoNotChange) {
  const std::string seal("\x01\x05\x07\0\0\0\0\0\0\0", 10);
  EXPECT_EQ(EncodeSeal({5, 7}), seal);
  EXPECT_EQ(DecodeSeal(seal)->token, 7U);
  EXPECT_FALSE(DecodeSeal(seal.substr(0, 9)).ok());
  const std::string lineage = "\x01\x03\x01\x02\x09";
  EXPECT_EQ(EncodeLineage({3, {{2, 9}}}), lineage);
  EXPECT_EQ(DecodeLineage(lineage)->ancestors.at(0).seal_index, 9U);
  EXPECT_FALSE(DecodeLineage(lineage + "x").ok());
}

}  // namespace
}  // namespace ringleader
