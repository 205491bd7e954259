// Protects the rules that all readers of a stream share: no record is skipped without a report.
#include "client/routing/reads/stream_follower.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/routing/reads/shards.h"

namespace ringleader::client {
namespace {

constexpr ShardPosition kFollowed{.id = 1, .first_token = 10, .next = 5};

TEST(StreamFollowerTest, OnlyTheBeginningOfAShardMayPassTrimmedRecords) {
  const StreamFollower lenient{.begins_at_oldest = true};
  EXPECT_EQ(lenient.Read({}).read_changes().start(), data::v1::ReadChanges::START_OLDEST);
  EXPECT_EQ(lenient.Read(kFollowed).read_changes().start(), data::v1::ReadChanges::START_AT);
  EXPECT_EQ(StreamFollower().Read({}).read_changes().start(), data::v1::ReadChanges::START_AT);
}

TEST(StreamFollowerTest, AFailedReadKeepsThePosition) {
  data::v1::Response response;
  for (const data::v1::Error error : {data::v1::ERROR_UNAVAILABLE, data::v1::ERROR_TRIMMED}) {
    response.set_error(error);
    const ShardStep step = StepAfter(kFollowed, response, nullptr);
    EXPECT_EQ(step.state == ShardStep::kTrimmed, error == data::v1::ERROR_TRIMMED);
    EXPECT_THAT(step.next, testing::ElementsAre(kFollowed));
  }
}

TEST(StreamFollowerTest, ChildrenOpenOnlyWhenTheParentIsFinishedAndTheMapShowsThem) {
  coordinator::v1::Split split;
  split.set_lower(2);
  split.set_upper(3);
  split.set_first_token(10);
  split.set_token(20);
  const uint64_t first = FirstSequenceAfter(split);
  data::v1::Response response;
  data::v1::Changes& changes = *response.mutable_changes();
  changes.set_next(7);
  changes.set_end(first);
  EXPECT_THAT(StepAfter(kFollowed, response, &split).next,
              testing::ElementsAre(ShardPosition{1, 10, 7}));
  changes.set_next(first);
  changes.set_closed(true);
  changes.set_split(true);
  EXPECT_EQ(StepAfter(kFollowed, response, nullptr).state, ShardStep::kSplitting);
  EXPECT_THAT(StepAfter(kFollowed, response, &split).next,
              testing::ElementsAre(ShardPosition{2, 10, first}, ShardPosition{3, 20, first}));
}

}  // namespace
}  // namespace ringleader::client
