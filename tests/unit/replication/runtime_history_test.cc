// Protects a returning replica from being sent the whole state instead of the entries that it
// missed.
#include <gtest/gtest.h>

#include "tests/unit/replication/runtime_fixture.h"

namespace ringleader::replication {
namespace {

class HistoryTest : public RuntimeTest {
 protected:
  static simulation::WorldOptions Options() {
    simulation::WorldOptions options;
    options.runtime.replica.history_bytes_min = 1 << 10;
    options.runtime.log.segment_bytes = 64 << 10;
    options.runtime.log.reserve_bytes = 16 << 10;
    return options;
  }

  HistoryTest() : RuntimeTest(Options()) {}

  void Miss(int writes) {
    away_ = Follower();
    world_.Kill(away_);
    for (int i = 0; i < writes; ++i) ASSERT_TRUE(AddOne());
    FlushAll();
    Run(std::chrono::seconds(3));
  }

  // Returns the number of snapshots that the absent node needs.
  uint64_t Return(int64_t value) {
    world_.Start(away_);
    Runtime& runtime = *world_.machine(away_).runtime;
    EXPECT_FALSE(runtime.Find(1)->view().has_caught_up);
    Run(std::chrono::seconds(10));
    EXPECT_EQ(ValueOn(away_), value);
    EXPECT_TRUE(runtime.Find(1)->view().has_caught_up);
    EXPECT_EQ(world_.violation(), "");
    return runtime.counters().snapshots_received.value();
  }

  uint64_t HistoryBytes(NodeId node) {
    return world_.machine(node).runtime->log().statistics().history_bytes;
  }

  NodeId away_ = 0;
};

TEST_F(HistoryTest, AReturningMemberCatchesUpFromRemovedSegmentsWhichAreThenFreed) {
  Miss(15);
  EXPECT_GT(HistoryBytes(world_.LeaderOf(1)), 0u);
  EXPECT_EQ(Return(15), 0u);
  for (const auto& [node, machine] : world_.machines()) EXPECT_EQ(HistoryBytes(node), 0u);
}

TEST_F(HistoryTest, TheNextLeaderHasTheHistoryToo) {
  Miss(15);
  world_.Kill(world_.LeaderOf(1));
  EXPECT_EQ(Return(15), 0u);
}

TEST_F(HistoryTest, AMemberThatHasMissedMoreThanTheStateGetsASnapshot) {
  Miss(300);
  EXPECT_EQ(Return(300), 1u);
}

// A transfer takes seconds, and the log keeps next to nothing.
class OutrunMemberTest : public RuntimeTest {
 protected:
  static simulation::WorldOptions Options() {
    simulation::WorldOptions options;
    options.runtime.replica.history_bytes_min = 1 << 10;
    options.runtime.replica.retain_bytes = 0;
    options.runtime.replica.refill_bytes_per_second_min = 8 << 10;
    options.runtime.replica.core.append_bytes_max = 2 << 10;
    options.runtime.replica.core.inflight_messages_max = 2;
    options.runtime.snapshots.chunk_bytes = options.runtime.snapshots.window_bytes = 4;
    options.runtime.log.segment_bytes = 64 << 10;
    options.runtime.log.reserve_bytes = 16 << 10;
    options.runtime.log.log_bytes_target = 256 << 10;
    return options;
  }

  OutrunMemberTest() : RuntimeTest(Options()) {}

  // One client writes up to 100 KB a second, which is more than the member's link carries.
  void WriteUntil(Duration span, const std::function<bool()>& is_done) {
    constexpr Duration kPause = std::chrono::milliseconds(10);
    for (; span > Duration(0) && !is_done(); span -= kPause) {
      if (const auto leader = LeaderReplica(); !std::exchange(is_waiting_, true)) {
        const simulation::RegisterCommand command{.id = ++last_id_,
                                                  .operation = simulation::RegisterOperation::kAdd,
                                                  .input = 1,
                                                  .padding = std::string(1000, 'x')};
        leader->Propose(leader->view().term,
                        {std::make_shared<const std::string>(simulation::EncodeCommand(command))},
                        [this](const absl::StatusOr<LogPosition>&) { is_waiting_ = false; });
      }
      Run(kPause);
    }
  }

  bool is_waiting_ = false;
};

TEST_F(OutrunMemberTest, CatchesUpWithItsSecondSnapshotWhileWritesGoOn) {
  const NodeId leader = world_.LeaderOf(1);
  const NodeId member = Follower();
  world_.Kill(member);
  WriteUntil(std::chrono::seconds(20), [] { return false; });
  world_.Start(member);
  world_.network().Sicken(leader, member, {.delay = std::chrono::milliseconds(200)});
  const ReplicationCounters& counters = world_.machine(leader).runtime->counters();
  WriteUntil(std::chrono::seconds(60), [&] { return counters.snapshots_outrun.value() > 0; });
  const uint64_t written = last_id_;
  const auto has_all = [this] { return LeaderReplica()->view().caught_up.size() == 3; };
  WriteUntil(std::chrono::minutes(5), has_all);
  EXPECT_TRUE(has_all());
  EXPECT_EQ(counters.snapshots_sent.value(), 2u);
  EXPECT_GT(last_id_, written + 20);
  EXPECT_EQ(world_.violation(), "");
}

class SmallDiskLogTest : public RuntimeTest {
 protected:
  static simulation::WorldOptions Options() {
    simulation::WorldOptions options;
    options.runtime.replica.history_bytes_min = 1 << 10;
    options.runtime.history_free_bytes_min = UINT64_MAX;
    options.runtime.log.segment_bytes = 64 << 10;
    options.runtime.log.reserve_bytes = 16 << 10;
    options.runtime.log.slack_bytes = 256 << 10;
    return options;
  }

  SmallDiskLogTest() : RuntimeTest(Options()) {}
};

TEST_F(SmallDiskLogTest, TheLogReturnsToItsSlack) {
  for (int i = 0; i < 3000; ++i) ASSERT_TRUE(AddOne());
  Run(std::chrono::seconds(30));
  for (const auto& [node, machine] : world_.machines())
    EXPECT_LE(machine.runtime->log().statistics().bytes, 256u << 10);
}

}  // namespace

}  // namespace ringleader::replication
