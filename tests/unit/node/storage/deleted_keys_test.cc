// Deleted keys: reads skip them quickly and correctly, and their disk space comes back.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "common/env/random.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_overrides.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/split_records.h"
#include "tests/simulation/env/simulation.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

class DeletedKeysTest : public StoreTest {
 protected:
  DeletedKeysTest() {
    store_ = Store::Open({.file_system = disk_,
                          .clock = SystemClock(),
                          .compactions = *compactions_,
                          .flushes = *flushes_,
                          .write_buffer_bytes = 64 << 10,
                          .reclaims = reclaims_.get(),
                          .slow_step_us = 0},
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

  Random random_{5};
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

#ifndef RINGLEADER_SHARED_LEVELDB
uint64_t StepsWastedBackward(Store& store, const model::KeyRange& keys) {
  uint64_t steps = 0;
  DatabaseIterator opened = OpenIterator(store.database(), false);
  opened.versions->Bound(keys.start, keys.limit, [&](const auto& waste) { steps = waste.steps; });
  opened.live->SeekToLast();
  opened.live = nullptr;
  return steps;
}

TEST_F(DeletedKeysTest, ABackwardReadPaysNeitherForOverwritesNorForItsNeighbours) {
  for (int i = 0; i < 200; ++i) Put(ItemKey(2, 1), 1);
  for (uint64_t i = 0; i < 200; ++i) Delete(ItemKey(3, i));
  EXPECT_LT(StepsWastedBackward(*store_, model::TableRange(2, {})), 10U);
  EXPECT_EQ(StepsWastedBackward(*store_, model::TableRange(4, {})), 0U);
}

TEST_F(DeletedKeysTest, BackwardReadsOfDeletedKeysCauseTheirCompaction) {
  const model::KeyRange keys = model::TableRange(1, {});
  for (uint64_t i = 0; i < 200; ++i) Put(ItemKey(1, i), 1);
  for (uint64_t i = 0; i < 200; ++i) Delete(ItemKey(1, i));
  EXPECT_GE(StepsWastedBackward(*store_, keys), 200U);
  for (int i = 0; i < 10; ++i) store_->NewIterator(false, keys)->SeekToLast();
  ReclaimUntil([this] { return store_->reclaimer()->IsIdle(); });
  EXPECT_LT(StepsWastedBackward(*store_, keys), 3U);
}
#endif

// Records the target of a seek in a database whose only key is "m".
class SeekRecorder : public leveldb::Iterator {
 public:
  explicit SeekRecorder(std::string* target) : target_(target) {}
  void Seek(const leveldb::Slice& target) override { *target_ = target.ToString(); }
  bool Valid() const override { return true; }
  leveldb::Slice key() const override { return "m"; }
  leveldb::Slice value() const override { return {}; }
  leveldb::Status status() const override { return {}; }
  void SeekToFirst() override {}
  void SeekToLast() override {}
  void Next() override {}
  void Prev() override {}

 private:
  std::string* target_;
};

TEST(EmptyRangesTest, ASecondSeekStartsBehindTheRangeUntilAPutDividesIt) {
  EmptyRanges ranges(SystemClock(), 0, [](const model::KeyRange&, int64_t) {});
  std::string target;
  const auto seek = [&](const char* key) {
    ranges.Wrap(std::make_unique<SeekRecorder>(&target))->Seek(key);
    return target;
  };
  EXPECT_EQ(seek("a"), "a");
  EXPECT_EQ(seek("c"), "m");
  leveldb::WriteBatch batch;
  batch.Put("g", "");
  ranges.Written(batch);
  EXPECT_EQ(seek("h"), "m");
  EXPECT_EQ(seek("c"), "g");
  EXPECT_EQ(ranges.Skip("h"), "m");
  EXPECT_EQ(ranges.Skip("x"), "x");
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
  FlushShield shield;
  Reclaimer reclaimer(store_->database(), shield, *reclaims_, clock);
  for (uint64_t i = 0; i < 3000; ++i) Put(ItemKey(1, i), 1000);
  store_->database().CompactRange(nullptr, nullptr);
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
