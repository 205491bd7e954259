#include "coordinator/health/table_statistics.h"

#include <gtest/gtest.h>

#include "google/protobuf/text_format.h"

namespace ringleader::coordinator {
namespace {

// Protects the size of a table, and its age, when partitions report only changes.
TEST(TableStatisticsTest, ChangesAddUpAcrossLeaders) {
  TableStatistics statistics;
  using ItemsAndTime = std::pair<uint64_t, int64_t>;
  const auto after = [&](const std::string& text) {
    v1::ReplicaReport report;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString("leads: true " + text, &report));
    statistics.Record(report);
    v1::Table table;
    table.set_id(7);
    const v1::Statistics sum = statistics.Describe(table, 2).front();
    return ItemsAndTime(sum.items(), sum.counted_ms());
  };
  const std::string five = "statistics {id: 7 items: 5 counted_ms: 10 current: true}";
  EXPECT_EQ(after("partition: 1 term: 1 counted_ms: 10 " + five), ItemsAndTime(5, 0));
  EXPECT_EQ(after("partition: 2 term: 1 counted_ms: 90"), ItemsAndTime(5, 10));
  EXPECT_EQ(after("partition: 1 term: 1 counted_ms: 20"), ItemsAndTime(5, 20));
  const std::string replaces = "partition: 1 replaces_statistics: true ";
  EXPECT_EQ(after(replaces + "term: 2 counted_ms: 30 statistics {id: 7}"), ItemsAndTime(5, 10));
  EXPECT_EQ(after(replaces + "term: 3 counted_ms: 40"), ItemsAndTime(0, 40));
  EXPECT_EQ(after("partition: 1 term: 1 counted_ms: 50 " + five), ItemsAndTime(0, 40));
}

}  // namespace
}  // namespace ringleader::coordinator
