// One caller's requests take neither the memory nor the time that others need.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/unit/node/partition_world.h"

namespace ringleader {
namespace {

using data::v1::Request;
using data::v1::Response;

// Item ("a", sk) of 100 KB: eleven fill a page.
void PutLarge(PartitionWorld& world, int sk) {
  const std::string value(100'000, 'x');
  world.Call(PutRequest(absl::StrCat(R"({"pk":"a","sk":)", sk, R"(,"v":")", value, R"("})")));
}

Request Scan(data::v1::Consistency consistency) {
  Request scan;
  scan.mutable_route()->set_partition(PartitionWorld::kGroup);
  scan.set_table_id(PartitionWorld::kTable);
  scan.mutable_scan()->set_consistency(consistency);
  return scan;
}

// Sends requests of 150 bytes at once, each of which is refused with an item of 390 KB. Checks that
// their answers fit the partition's memory, and sets how many were throttled instead.
void FailWithLargeItems(int count, int& throttled) {
  PartitionWorld world(31, 1);
  world.CreatePartition(1);
  const std::string item =
      absl::StrCat(R"({"pk":"a","sk":1,"v":")", std::string(390'000, 'x'), R"("})");
  ASSERT_EQ(world.Call(PutRequest(item)).error(), data::v1::ERROR_NONE);
  const uint64_t leader = world.WaitForLeader();
  Request put = PutRequest(R"({"pk":"a","sk":1})");
  put.mutable_put()->mutable_expressions()->set_condition("attribute_not_exists(pk)");
  put.mutable_put()->set_return_item_on_condition_failure(true);
  put.mutable_session()->set_session(7);
  put.mutable_session()->set_lowest_outstanding(1);
  int failed = throttled = 0;
  for (int i = 1; i <= count; ++i) {
    put.mutable_session()->set_sequence(i);
    world.Send(leader, put, [&](const Response& response) {
      failed += response.error() == data::v1::ERROR_CONDITION_FAILED;
      throttled += response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED;
    });
  }
  uint64_t most = 0;
  for (int i = 0; i < 5000 && failed + throttled < count; ++i) {
    ASSERT_TRUE(world.simulation().Step());
    most = std::max(most, world.node(leader).admission->bytes());
  }
  EXPECT_EQ(failed + throttled, count);
  EXPECT_GT(failed, 50);
  EXPECT_LE(most, AdmissionOptions().partition_bytes_max);
  EXPECT_EQ(world.node(leader).admission->bytes(), 0u);
}

// The receipts' items fill the entries, so the later requests wait unevaluated.
TEST(PartitionBoundsTest, AnswersWithReceiptsWaitTheirTurn) {
  int throttled = 0;
  const auto count = static_cast<int>(AdmissionOptions().partition_bytes_max / 390'000 * 2);
  FailWithLargeItems(count, throttled);
  EXPECT_EQ(throttled, 0);
}

TEST(PartitionBoundsTest, LargeWritesThatFillAPartitionLeaveRoomForSmallOnes) {
  PartitionWorld world(33, 1);
  world.CreatePartition(1);
  const uint64_t leader = world.WaitForLeader();
  ASSERT_EQ(world.Call(PutRequest(R"({"pk":"a","sk":1})")).error(), data::v1::ERROR_NONE);
  int answers = 0;
  std::map<size_t, int> refusals;
  for (const size_t bytes : {390'000, 8'000, 3'000}) {
    const Request put =
        PutRequest(absl::StrCat(R"({"pk":"a","sk":1,"v":")", std::string(bytes, 'x'), R"("})"));
    for (int i = 0; i < 100; ++i) {
      world.Send(leader, put, [&, bytes](const Response& response) {
        ++answers;
        refusals[bytes] += response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED;
      });
    }
  }
  while (answers < 300) ASSERT_TRUE(world.simulation().Step());
  EXPECT_GT(refusals[8'000], 0);
  EXPECT_EQ(refusals[3'000], 0);
}

// While a turn of an applier lasts, no other partition of it answers anybody.
TEST(PartitionBoundsTest, AFrameOfScansDoesNotHoldTheApplier) {
  PartitionWorld world(32, 1);
  world.CreatePartition(1);
  for (int sk = 1; sk <= 11; ++sk) PutLarge(world, sk);
  const uint64_t leader = world.WaitForLeader();
  for (const auto consistency :
       {data::v1::CONSISTENCY_EVENTUAL, data::v1::CONSISTENCY_LINEARIZABLE}) {
    int answered = 0;
    std::vector<PendingRequest> requests;
    for (int i = 0; i < 100; ++i) {
      requests.push_back(
          {Scan(consistency), world.node(leader).clock->Now(), [&](const Response& response) {
             EXPECT_EQ(response.page().count(), 11u) << response.message();
             ++answered;
           }});
    }
    world.node(leader).data->Dispatch(std::move(requests));
    int most = 0;
    while (answered < 100) {
      const int before = answered;
      ASSERT_TRUE(world.simulation().Step());
      most = std::max(most, answered - before);
    }
    EXPECT_LE(most, 8) << "pages of 1 MiB in one turn";
  }
}

// Ten callers scan for whatever there is, each again at once; a get of somebody else has its turn.
TEST(PartitionBoundsTest, AGetIsAnsweredBesideEventualScans) {
  PartitionWorld world(33, 1);
  world.CreatePartition(1);
  for (int sk = 1; sk <= 11; ++sk) PutLarge(world, sk);
  const uint64_t leader = world.WaitForLeader();
  int scans = 0;
  bool is_over = false;
  std::function<void()> again = [&] {
    world.Send(leader, Scan(data::v1::CONSISTENCY_EVENTUAL), [&](const Response& response) {
      EXPECT_EQ(response.page().count(), 11u) << response.message();
      ++scans;
      if (!is_over) again();
    });
  };
  for (int i = 0; i < 10; ++i) again();
  while (scans < 20) ASSERT_TRUE(world.simulation().Step());
  Request get = GetRequest("a", 1);
  get.mutable_get()->set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  std::optional<Response> answer;
  const int before = scans;
  world.Send(leader, get, [&](const Response& response) { answer = response; });
  while (!answer.has_value() && scans < before + 100) ASSERT_TRUE(world.simulation().Step());
  EXPECT_TRUE(answer.has_value()) << "not after " << scans - before << " scans of others";
  is_over = true;
  world.RunFor(std::chrono::seconds(1));
}

// Under overload it would be read for nobody, and hold up who still waits.
TEST(PartitionBoundsTest, WhatIsPastItsTimeIsNotRead) {
  PartitionWorld world(34, 1);
  world.CreatePartition(1);
  for (int sk = 1; sk <= 11; ++sk) PutLarge(world, sk);
  const uint64_t leader = world.WaitForLeader();
  const Clock& clock = *world.node(leader).clock;
  world.node(leader).threads->Slow("appl", std::chrono::milliseconds(2));
  std::vector<PendingRequest> requests;
  const Instant began = clock.Now();
  int read = 0, read_late = 0, over = 0;
  for (int i = 0; i < 400; ++i) {
    Request scan = Scan(data::v1::CONSISTENCY_LINEARIZABLE);
    scan.set_timeout_ms(10);
    requests.push_back({std::move(scan), began, [&](const Response& response) {
                          const bool is_late =
                              HolderElapsed(began, clock.Now()) > std::chrono::milliseconds(10);
                          over += response.error() == data::v1::ERROR_DEADLINE;
                          read += response.error() == data::v1::ERROR_NONE;
                          read_late += response.error() == data::v1::ERROR_NONE && is_late;
                        }});
  }
  world.node(leader).data->Dispatch(std::move(requests));
  while (read + over < 400) ASSERT_TRUE(world.simulation().Step());
  EXPECT_GT(read, 0);
  EXPECT_EQ(read_late, 0);
}

// An answer that can't be read ends the stream of everybody who shares it.
TEST(PartitionBoundsTest, ANumberThatIsNoTextIsRefusedReadably) {
  PartitionWorld world(35, 1);
  world.CreatePartition(1);
  Request put = PutRequest(R"({"pk":"a","sk":1})");
  // One more attribute: "n", a number of the byte 0xff.
  put.mutable_put()->mutable_item()->append("\x0a\x08\x0a\x01n\x12\x03\x12\x01\xff", 10);
  const Response response = world.Call(put);
  EXPECT_EQ(response.error(), data::v1::ERROR_VALIDATION);
  EXPECT_EQ(response.message(), R"(The parameter cannot be converted to a numeric value: \xff)");
}

}  // namespace
}  // namespace ringleader
