// Pins the stored format of Redis keys, and the choice of items to evict.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "gateway/redis/storage/item_format.h"
#include "node/partition/background/eviction.h"

namespace ringleader::redis {
namespace {

std::string HexOf(const model::Item& item, const char* attribute) {
  return absl::BytesToHexString(item.Find(attribute)->binary());
}

TEST(RedisFormat, SlotsAreThoseOfRedisCluster) {
  EXPECT_EQ(SlotOfKey("123456789"), 0x31c3);
  EXPECT_EQ(SlotOfKey("a{123456789}b"), 0x31c3);
  EXPECT_NE(SlotOfKey("a{}"), SlotOfKey("b{}"));
}

TEST(RedisFormat, AnItemHasItsGoldenBytes) {
  const model::Item item = ItemOf("a", {std::string("text"), 0x1234}).value_or(model::Item());
  ASSERT_EQ(item.size(), 5);
  EXPECT_EQ(HexOf(item, "s"), "873c0000");
  EXPECT_EQ(HexOf(item, "k"), "5b6e8ca96b61");
  EXPECT_EQ(HexOf(item, "h"), "01003412000000000000");
  EXPECT_EQ(HexOf(item, "v"), "74657874");
  EXPECT_EQ(item.Find("e")->number(), model::Decimal(5));
}

TEST(RedisFormat, CollectionsHaveTheirGoldenBytes) {
  SortedSet sorted;
  sorted.Put("m", 1.5);
  Hash hash;
  hash.Put("z", "1");
  hash.Put("a", "");
  const std::pair<Value::Data, const char*> cases[] = {
      {List{"b", ""}, "010000006200000000"},
      {Set{"10", "9"}, "0100000039020000003130"},
      {sorted, "000000000000f83f010000006d"},
      {hash, "010000007a0100000031010000006100000000"}};
  size_t type = 0;
  for (const auto& [data, hex] : cases) {
    const std::string bytes = absl::HexStringToBytes(hex);
    EXPECT_EQ(data.index(), ++type);
    EXPECT_EQ(EncodeData(data), bytes);
    EXPECT_EQ(EncodeData(DecodeData(type, bytes).value_or("")), bytes);
    EXPECT_FALSE(DecodeData(type, bytes + "x").has_value());
  }
}

TEST(Eviction, DeletesTheOldestItemsDownToNineTenthsOfTheShare) {
  Eviction first;
  for (uint64_t index = 1; index <= 10'000; ++index) ASSERT_FALSE(first.Evicts(index, 10));
  EXPECT_FALSE(first.Next(100'000, 100'000).has_work());
  Eviction second = first.Next(100'000, 50'000);
  for (uint64_t index = 1; index <= 10'000; ++index)
    ASSERT_EQ(second.Evicts(index, 10), index <= 5500) << index;
}

}  // namespace
}  // namespace ringleader::redis
