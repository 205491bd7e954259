// Protects the memtable that replaces LevelDB's: it must order and find keys as LevelDB does.
#include "node/storage/memtable/memtable.h"

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/coding.h"
#include "common/env/random.h"

namespace ringleader {
namespace {

std::string InternalKey(std::string user_key, uint64_t tag) {
  PutFixed64(tag, user_key);
  return user_key;
}

// The keys differ in length, in zeros at their end, and only beyond the first 16 bytes.
std::string SomeUserKey(Random& random) {
  std::string key(random.Chance(0.5) ? 14 : 0, 'p');
  for (uint64_t left = random.Below(6); left > 0; --left) key.push_back("\0a\xff"[random.Below(3)]);
  return key;
}

TEST(MemtableTest, ItAgreesWithASortedMapWhileItIsWritten) {
  Random random(1);
  Memtable table;
  std::map<std::pair<std::string, uint64_t>, std::string> model;  // by key and inverted tag
  for (uint64_t tag = 1; tag < 40'000; ++tag) {
    const std::string key = SomeUserKey(random);
    const std::string value(random.Chance(0.01) ? random.Below(70'000) : random.Below(30),
                            static_cast<char>(tag));
    table.Add(key, tag, value);
    model[{key, ~tag}] = value;
    if (!random.Chance(tag < 20'000 ? 0.1 : 0.0001)) continue;
    const std::string sought = SomeUserKey(random);
    const uint64_t newest = random.Below(tag + 1);
    auto expected = model.lower_bound({sought, ~newest});
    const auto found = table.Find(InternalKey(sought, newest));
    ASSERT_EQ(found.has_value(), expected != model.end() && expected->first.first == sought);
    if (found.has_value()) {
      ASSERT_EQ(found->value, expected->second);
    }
    const auto cursor = table.NewIterator();
    cursor->Seek(InternalKey(sought, newest));
    for (int step = 0; step < 8 && expected != model.end(); ++step) {
      ASSERT_TRUE(cursor->Valid());
      ASSERT_EQ(cursor->key().ToString(),
                InternalKey(expected->first.first, ~expected->first.second));
      const std::string neighbour = expected->first.first;
      table.Add(neighbour, ++tag, "");
      model[{neighbour, ~tag}] = "";
      ASSERT_EQ(table.Find(InternalKey(neighbour, tag))->tag, tag);
      const bool goes_on = random.Chance(0.5);
      goes_on ? cursor->Next() : cursor->Prev();
      expected = goes_on                     ? std::next(expected)
                 : expected == model.begin() ? model.end()
                                             : std::prev(expected);
    }
    ASSERT_EQ(cursor->Valid(), expected != model.end());
  }
  const auto cursor = table.NewIterator();
  cursor->SeekToLast();
  for (auto each = model.rbegin(); each != model.rend(); ++each, cursor->Prev()) {
    ASSERT_TRUE(cursor->Valid());
    ASSERT_EQ(cursor->value().ToString(), each->second);
  }
  EXPECT_FALSE(cursor->Valid());
}

TEST(MemtableTest, AFlushSeesOnlyTheNewestVersionOfEachKey) {
  Memtable table;
  for (uint64_t tag = 1; tag <= 30'000; ++tag) table.Add(std::to_string(tag % 3), tag, "");
  const auto cursor = table.NewIterator();
  Memtable::SkipOlderVersions(*cursor);
  std::vector<std::string> keys;
  for (cursor->SeekToFirst(); cursor->Valid(); cursor->Next())
    keys.push_back(cursor->key().ToString());
  EXPECT_EQ(keys, (std::vector{InternalKey("0", 30'000), InternalKey("1", 29'998),
                               InternalKey("2", 29'999)}));
}

TEST(MemtableTest, AnotherThreadReadsAllEarlierWrites) {
  constexpr uint64_t kWrites = 50'000;
  Memtable table;
  std::atomic<uint64_t> written = 0;
  const std::jthread writer([&] {
    for (uint64_t tag = 1; tag <= kWrites; ++tag) {
      table.Add(std::to_string(tag * 7919 % 1000), tag, "value");
      written = tag;
    }
  });
  for (uint64_t earlier = 0; earlier < kWrites;) {
    earlier = written;
    const auto cursor = table.NewIterator();
    uint64_t seen = 0;
    for (cursor->SeekToFirst(); cursor->Valid(); cursor->Next()) {
      const std::string key = cursor->key().ToString();
      seen += Decoder(absl::string_view(key).substr(key.size() - 8)).Fixed64() <= earlier ? 1 : 0;
    }
    ASSERT_EQ(seen, earlier);
  }
}

}  // namespace
}  // namespace ringleader
