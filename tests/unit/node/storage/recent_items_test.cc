// Protects reads: the hash table in front of LevelDB never returns an outdated value.
#include "node/storage/recent_items.h"

#include <gtest/gtest.h>

#include <map>

#include "absl/strings/str_cat.h"
#include "common/env/random.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

TEST(RecentItemsTest, AgreesWithAMapAndStaysWithinItsBytes) {
  constexpr size_t kBytesMax = 16 << 10;
  Random random(3);
  RecentItems items(kBytesMax);
  std::map<std::string, std::string> database;
  int hits = 0;
  for (int step = 0; step < 100'000; ++step) {
    const std::string key = absl::StrCat(random.Below(120));
    leveldb::WriteBatch batch;
    if (random.Chance(0.05)) {
      database.erase(key);
      batch.Delete(key);
    } else if (random.Chance(0.3)) {
      const size_t size = random.Chance(0.7) ? random.Below(3) : random.Below(6000);
      batch.Put(key, database[key] = std::string(size, static_cast<char>('0' + step % 10)));
    } else if (const auto found = items.Find(key)) {
      ++hits;
      ASSERT_EQ(*found, database.at(key));
    } else if (database.contains(key)) {
      items.Add(key, database[key]);
    }
    items.Written(batch);
    ASSERT_LE(items.bytes(), kBytesMax);
  }
  EXPECT_GT(hits, 10'000);
}

TEST_F(StoreTest, ReadsThroughTheHashTableSeeEveryKindOfWrite) {
  const StoreState initial = Open()->state();
  const auto opened = Store::Open({.file_system = disk_,
                                   .clock = SystemClock(),
                                   .compactions = *compactions_,
                                   .flushes = *flushes_,
                                   .recent_items_bytes = 64 << 10},
                                  "/store", initial);
  ASSERT_TRUE(opened.ok()) << opened.status();
  Store& store = **opened;
  ASSERT_EQ(Key(0).front(), static_cast<char>(model::KeySpace::kItem));
  for (Index index = 2; index < 100; ++index) {
    ASSERT_TRUE(Write(store, index).ok());
    ExpectPrefix(store);
  }
  leveldb::WriteBatch purge;
  purge.Delete(Key(3));
  ASSERT_TRUE(store.WriteLocal(purge).ok());
  EXPECT_TRUE(absl::IsNotFound(store.Get(Key(3)).status()));
  store.MarkDamaged(absl::DataLossError("a bad block"));
  EXPECT_TRUE(absl::IsDataLoss(store.Get(Key(4)).status()));
}

}  // namespace
}  // namespace ringleader
