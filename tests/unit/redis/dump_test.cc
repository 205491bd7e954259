// Protects the RDB encodings that Debian's redis-server does not write, and the formats of cluster
// version 8.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "redis/dump/rdb_file.h"
#include "redis/dump/rdb_streams.h"
#include "redis/dump/rdb_values.h"
#include "redis/items/item_format.h"
#include "redis/items/libraries.h"

namespace ringleader::redis {
namespace {

std::string Rewritten(const std::string& hex) {
  const absl::StatusOr<Value> value = DecodeDump(absl::HexStringToBytes(hex), 1 << 20);
  return value.ok() ? absl::BytesToHexString(EncodeDump(value->data)) : value.status().ToString();
}

TEST(RedisDump, ReadsTheEncodingsOfOtherVersions) {
  const std::string ziplist = "11110000000d000000020000016103fefbff";  // "a" and -5
  EXPECT_EQ(Rewritten("0e01" + ziplist), "01020161022d35");
  EXPECT_EQ(Rewritten("0d" + ziplist), "04010161022d35");
  EXPECT_EQ(Rewritten("0c" + ziplist), "0501016100000000000014c0");
  EXPECT_EQ(Rewritten("140a0a0000000100816102ff"), "02010161");
}

TEST(RedisDump, ALengthAloneAllocatesNothing) {
  for (const char* const start : {"00", "01", "05", "13", "00c301"}) {
    const std::string dump = absl::HexStringToBytes(start + std::string("8100ffffffffffffff00"));
    EXPECT_TRUE(absl::IsDataLoss(DecodeDump(dump, SIZE_MAX).status())) << start;
  }
}

TEST(RedisDump, AFileContinuesAfterValuesOfUnsupportedTypes) {
  const std::string module = "07016d09020705017800";
  const std::string expiring_hash = "1801680000000000000000010101660176";
  std::string seen;
  const absl::Status status = ReadRdbFile(
      "REDIS0012" + absl::HexStringToBytes(module + expiring_hash + "0001730176ff0000000000000000"),
      [&seen](const RdbEntry& entry, size_t) {
        seen +=
            entry.key + (absl::IsUnimplemented(DecodeDump(entry.data, 99).status()) ? "-" : "+");
        return absl::OkStatus();
      });
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(seen, "m-h+s+");
}

// Returns each key with a plus if its value can be loaded, or else the error.
std::string KeysOfFile(const std::string& header, const std::string& hex) {
  std::string keys;
  const absl::Status status =
      ReadRdbFile(header + absl::HexStringToBytes(hex), [&keys](const RdbEntry& entry, size_t) {
        keys += entry.key + (DecodeDump(entry.data, 9999).ok() ? "+" : "-");
        return absl::OkStatus();
      });
  return status.ok() ? keys : std::string(status.message());
}

TEST(RedisDump, OlderAndNewerFilesAreJudgedByTheirTypes) {
  const std::string end = "0001730176ff0000000000000000";
  EXPECT_EQ(KeysOfFile("REDIS0002", "0001730176ff"), "s+");
  EXPECT_EQ(Rewritten("090801016101016200ff"), "040101610162");
  EXPECT_EQ(KeysOfFile("REDIS0012", "6b0516016801000166017617016c00" + end), "h-l-s+");
  EXPECT_EQ(KeysOfFile("VALKEY080", "1601680101660176ffffffffffffffff" + end), "h-s+");
  EXPECT_EQ(KeysOfFile("REDIS0014", "1c01610201010003017801010700000000000000" + end), "a-s+");
  EXPECT_EQ(KeysOfFile("REDIS0015", end + std::string(80, '3')), "s+");
  EXPECT_NE(KeysOfFile("REDIS0015", "3c016e00" + end).find("\"n\": the type 60 is unknown"),
            std::string::npos);
}

TEST(RedisDump, AStreamOfRedis8KeepsItsReleasedEntries) {
  const std::string counters = "000001010000010101";
  const std::string id = "00000000000000010000000000000001";
  const std::string group = "01016701010101" + id + "000000000000000001";
  const std::string producers = "090901017001016901010100";
  const std::string released = counters + group + "0001" + id + producers;
  EXPECT_EQ(Rewritten("1b" + released), "13" + counters + group + "0100000000000000000001" + id);
  EXPECT_EQ(KeysOfFile("REDIS0014", "1b0161" + released + "1a0162" + counters + "00" + producers +
                                        "ff0000000000000000"),
            "a+b+");
}

TEST(RedisDump, BothFormsOfALengthAtItsBoundaryAreRead) {
  for (const size_t bytes : {122, 16'377, 16'378, 16'379, 2'097'146}) {
    StreamLog stream;
    stream.Append({1, 1}, std::vector<std::string>{"f", std::string(bytes, 'x')});
    const std::string dump = EncodeDump(stream);
    const std::string shortened = DumpWithShortLengths(dump);
    EXPECT_EQ(dump.size() - shortened.size(), bytes == 16'378 || bytes == 2'097'146 ? 1 : 0);
    for (const std::string& each : {dump, shortened})
      EXPECT_TRUE(EncodeDump(DecodeDump(each, 8 << 20).value().data) == dump) << bytes;
  }
}

TEST(RedisFormat, TheRecordsOfVersion8HaveTheirGoldenBytes) {
  const Record staging = StagingRecord({0, 1, 2}, 3);
  EXPECT_EQ(absl::BytesToHexString(staging.name + staging.data),
            "0100000002000000000000000000000000000003");
  std::vector<Record> records;
  for (uint64_t id = 1; id <= 501 + 64; ++id)
    records.emplace_back(PageRecord({{0, 1, 2}, id})).is_erased = true;
  DeferPageDeletes(records);
  ASSERT_EQ(records.size(), 64 + 2);
  records.erase(records.begin(), records.begin() + 64);
  EXPECT_EQ(absl::BytesToHexString(records[1].name + records[1].data),
            "010000000200000000000000f501000000000000f501000000000000");
  EXPECT_EQ(PagesOfGarbage(records[0]).back().name, PageRecord({{0, 1, 2}, 500}).name);
  Libraries libraries;
  libraries["l"].code = "c";
  libraries["l"].functions["f"] = {"d", "g"};
  EXPECT_EQ(absl::BytesToHexString(EncodeLibraries(libraries)), "01016c016301016601640167");
}

TEST(RedisFormat, AChangeOfABitmapWritesOnePage) {
  Bitmap bitmap;
  bitmap.Write(99'999, "x");
  Random random(1);
  std::vector<Record> records;
  const model::Item item = ItemWithRoots({0, "a"}, {bitmap}, 0, random, records).value();
  EXPECT_EQ(absl::BytesToHexString(item.Find("h")->binary()), "02060000000000000000");
  ASSERT_EQ(records.size(), 1 + 25);
  PageSource source(nullptr);
  source.Add(PageOfRecord(records[2]));
  Value value = ValueOf(0, item).value();
  value.trees()[0].ReadFrom(&source);
  std::get<Bitmap>(value.data).Write(4000, "y");
  records.clear();
  ItemWithRoots({0, "a"}, value, value.space().generation, random, records);
  EXPECT_FALSE(source.has_missing());
  EXPECT_EQ(records.size(), 1);
}

}  // namespace

}  // namespace ringleader::redis
