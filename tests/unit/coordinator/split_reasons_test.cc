// Protects the reasons for which a default cluster splits, and the loads for which it must not.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coordinator/placement/split_planner.h"

namespace ringleader::coordinator {
namespace {

class SplitReasonsTest : public testing::Test {
 protected:
  // Forms three idle nodes with one partition, which node 1 leads.
  void Form(bool is_default = true) {
    v1::Command command;
    v1::FormationPlan& plan = *command.mutable_found_cluster();
    plan.set_formation(7);
    plan.add_incarnations(1);
    plan.set_partitions(1);
    plan.set_replicas(3);
    plan.set_cluster_version(kClusterVersionNewest);
    plan.set_splits_for_nodes(is_default);
    ASSERT_TRUE(metadata_.Apply(command).ok());
    for (const char* address : {"a", "b", "c"}) Join(address);
    auto& placed = *command.mutable_form_partitions()->add_partitions();
    for (const uint64_t node : {1, 2, 3}) placed.add_nodes(node);
    ASSERT_TRUE(metadata_.Apply(command).ok());
    for (const v1::Replica& replica : metadata_.partitions().at(1).wish()) {
      v1::ReplicaReport& report = seen_[replica.node()].replicas[1];
      report.set_replica(replica.id());
      report.set_applied(5);
      report.set_divisible_by_bytes(true);
      report.set_divisible_by_load(true);
    }
  }
  void Join(const std::string& address) {
    v1::Command command;
    command.mutable_register_node()->set_incarnation(seen_.size() + 1);
    command.mutable_register_node()->set_address(address);
    *command.mutable_register_node()->mutable_versions() = VersionsMessage({});
    Processor(metadata_.Apply(command).id).set_idle(1);
  }
  v1::ProcessorUse& Processor(uint64_t node) { return *seen_[node].process.mutable_processor(); }
  v1::ReplicaReport& Leader() { return seen_[1].replicas[1]; }
  Decision Decide() {
    Decision decision;
    std::set<uint64_t> splitting;
    planner_.Decide(metadata_, seen_, {{1, {1, &Leader()}}}, {}, now_, decision, splitting);
    return decision;
  }
  bool SplitsWithin(int span_s) {
    for (; span_s > 0; --span_s, now_.boot = now_.raw += std::chrono::seconds(1)) {
      if (Decide().orders[1].seal_size() > 0) return true;
    }
    return false;
  }
  std::string ObstacleOfLoad() {
    const PartitionLeaders leaders = {{1, {1, &Leader()}}};
    const SplitOptions options;
    return SplitReasons(options, metadata_, seen_, leaders).OfLoad(1).value().obstacle;
  }
  // Returns the reason that the map has after a split within two minutes.
  v1::SplitReason RecordedReason() {
    EXPECT_TRUE(SplitsWithin(120));
    Leader().mutable_seal()->set_token(100);
    const uint64_t child = metadata_.Apply(Decide().commands.at(0)).id;
    return metadata_.partitions().at(child).partition().split_for();
  }

  Metadata metadata_;
  Observations seen_;
  SplitPlanner planner_{{}};
  Instant now_;
};

TEST_F(SplitReasonsTest, AFourthNodeIsAReasonButAHighRateIsNot) {
  Form();
  Leader().mutable_load()->set_reads(1e6);
  EXPECT_FALSE(SplitsWithin(600));
  Join("d");
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_NODES);
}

TEST_F(SplitReasonsTest, AReplacedDiskIsNoReason) {
  Form();
  const PartitionLeaders leaders = {{1, {1, &Leader()}}};
  const SplitOptions options;
  Join("c");
  EXPECT_FALSE(SplitReasons(options, metadata_, seen_, leaders).OfExtent(1).has_value());
  Join("d");
  EXPECT_TRUE(SplitReasons(options, metadata_, seen_, leaders).OfExtent(1).has_value());
}

TEST_F(SplitReasonsTest, ANodeThatReplacesAnotherIsNoReasonButTwoMoreAreOneAtOnce) {
  Form();
  Join("d");
  EXPECT_FALSE(SplitsWithin(50));
  seen_[3].draining = true;
  EXPECT_FALSE(SplitsWithin(600));
  seen_[3].draining = false;
  EXPECT_FALSE(SplitsWithin(50));
  Join("e");
  EXPECT_TRUE(SplitsWithin(1));
}

TEST_F(SplitReasonsTest, StrainsOfTheProcessorAndTheDiskAddUp) {
  Form();
  Leader().mutable_strain()->set_waiting_reads(10);
  EXPECT_FALSE(SplitsWithin(5));
  Leader().mutable_strain()->set_applier_share(0.9F);
  EXPECT_TRUE(SplitsWithin(5));
}

TEST_F(SplitReasonsTest, TheFirstPartitionSplitsAboveOneGibibyte) {
  Form();
  Leader().set_bytes(uint64_t{1} << 30);
  EXPECT_FALSE(SplitsWithin(60));
  Leader().set_bytes(Leader().bytes() + 1);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_SIZE);
}

TEST_F(SplitReasonsTest, ASaturatedApplierIsAReasonUnlessItIsABurstOrOneKey) {
  Form();
  for (int burst = 0; burst < 5; ++burst) {
    Leader().mutable_strain()->set_applier_share(0.9F);
    EXPECT_FALSE(SplitsWithin(6));
    Leader().clear_strain();
    EXPECT_FALSE(SplitsWithin(2));
  }
  Leader().mutable_strain()->set_applier_share(0.9F);
  Leader().set_divisible_by_load(false);
  EXPECT_FALSE(SplitsWithin(60));
  Leader().set_divisible_by_load(true);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_PROCESSOR);
}

TEST_F(SplitReasonsTest, ASaturatedNodeIsAReasonOnlyByItsOwnWorkAndBesideIdleCores) {
  Form();
  Leader().mutable_strain()->set_applier_share(0.3F);
  Processor(1).set_idle(0);
  Processor(1).set_own(0.3F);
  EXPECT_FALSE(SplitsWithin(60));
  Processor(1).set_own(0.9F);
  for (const uint64_t node : {2, 3}) Processor(node).set_idle(0.1F);
  EXPECT_FALSE(SplitsWithin(60));
  Processor(3).set_idle(0.5F);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_PROCESSOR);
}

TEST_F(SplitReasonsTest, ReadsThatWaitForTheDiskAreAReason) {
  Form();
  Leader().mutable_strain()->set_waiting_reads(1);
  EXPECT_FALSE(SplitsWithin(60));
  Leader().mutable_strain()->set_waiting_reads(20);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_DISK);
}

TEST_F(SplitReasonsTest, CompactionsThatLagAreAReasonOnlyWithASpareThread) {
  Form();
  Leader().mutable_strain()->set_compactions_lag(true);
  Processor(1).set_compactors(1);
  EXPECT_FALSE(SplitsWithin(60));
  Processor(1).set_compactors(2);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_DISK);
}

TEST_F(SplitReasonsTest, ASaturatedDeviceIsNoReason) {
  Form();
  Leader().mutable_strain()->set_compactions_lag(true);
  Leader().mutable_strain()->set_disk_bound(true);
  Processor(1).set_compactors(2);
  EXPECT_FALSE(SplitsWithin(60));
  EXPECT_THAT(ObstacleOfLoad(), testing::HasSubstr("is their limit"));
  Leader().mutable_strain()->set_waiting_reads(20);
  for (const uint64_t node : {2, 3}) Processor(node).set_disk_wait(0.8F);
  EXPECT_FALSE(SplitsWithin(60));
  EXPECT_THAT(planner_.hindered().Warnings(), testing::IsEmpty());
  // On a large host, a tenth of the cores stands for several waiting threads.
  Processor(3).set_disk_wait(0.1F);
  seen_[3].process.set_appliers(16);
  EXPECT_FALSE(SplitsWithin(60));
  seen_[3].process.set_appliers(1);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_DISK);
}

TEST_F(SplitReasonsTest, AnApplierThatOtherProcessesStarveIsNoReason) {
  Form();
  Leader().mutable_strain()->set_applier_share(1);
  Processor(1).add_appliers(0.3F);
  EXPECT_FALSE(SplitsWithin(60));
  Processor(1).set_appliers(0, 0.8F);
  EXPECT_EQ(RecordedReason(), v1::SPLIT_REASON_PROCESSOR);
}

TEST_F(SplitReasonsTest, ALargePartitionThatCannotSplitHasAWarningWithTheCause) {
  Form();
  Leader().set_bytes(uint64_t{9} << 30);
  Leader().set_divisible_by_bytes(false);
  EXPECT_FALSE(SplitsWithin(20));
  EXPECT_THAT(planner_.hindered().Warnings(),
              testing::ElementsAre(testing::ContainsRegex("Partition 1 .*one partition key")));
  Leader().set_divisible_by_bytes(true);
  seen_[1].free_bytes = 1000;
  EXPECT_FALSE(SplitsWithin(20));
  EXPECT_THAT(planner_.hindered().Warnings(),
              testing::ElementsAre(testing::HasSubstr("more free bytes")));
  seen_[1].free_bytes = uint64_t{20} << 30;
  EXPECT_TRUE(SplitsWithin(1));
  EXPECT_THAT(planner_.hindered().Warnings(), testing::IsEmpty());
}

TEST_F(SplitReasonsTest, AClusterWhosePartitionsWereGivenKeepsThem) {
  Form(/*is_default=*/false);
  Join("d");
  Leader().set_bytes(uint64_t{4} << 30);
  Leader().mutable_strain()->set_applier_share(1);
  Leader().mutable_strain()->set_waiting_reads(100);
  EXPECT_FALSE(SplitsWithin(600));
  EXPECT_THAT(ObstacleOfLoad(), testing::HasSubstr("--partitions"));
}

}  // namespace
}  // namespace ringleader::coordinator
