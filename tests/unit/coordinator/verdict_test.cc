// Protects the verdict on sick servers: it names the right one, and a wrong one stays cheap.
#include "coordinator/sickness/verdict.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "coordinator/sickness/sites.h"

namespace ringleader::coordinator {
namespace {

class VerdictTest : public testing::Test {
 protected:
  static constexpr uint64_t kNodes = 5;

  VerdictTest() {
    for (uint64_t node = 1; node <= kNodes; ++node) {
      seen_[node].complete = true;
      servers_[{ServerId::kNode, node}] = {.label = absl::StrCat("node ", node),
                                           .address = absl::StrCat("host-", node),
                                           .is_reporting = true,
                                           .is_steady = true};
      SetLinks(node, LinkOf(200));
    }
  }

  static v1::Link LinkOf(uint32_t round_trip_us, bool is_broken = false) {
    v1::Link link;
    link.set_round_trip_us(round_trip_us);
    link.set_slow_round_trip_us(round_trip_us);
    link.set_is_broken(is_broken);
    return link;
  }
  Server& ServerOf(uint64_t node) { return servers_[{ServerId::kNode, node}]; }
  void SetLink(uint64_t one, uint64_t other, const v1::Link& link) {
    ServerOf(one).links[{ServerId::kNode, other}] = link;
    ServerOf(other).links[{ServerId::kNode, one}] = link;
  }
  void SetLinks(uint64_t node, const v1::Link& link) {
    for (uint64_t other = 1; other <= kNodes; ++other) {
      if (other != node && servers_.contains({ServerId::kNode, other})) SetLink(node, other, link);
    }
  }
  std::set<uint64_t> BarredAfter(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      now_.raw += std::chrono::seconds(1);
      now_.boot += std::chrono::seconds(1);
      for (auto& [id, server] : servers_) server.heard = now_;
      verdict_.Update(servers_, now_, seen_);
    }
    return verdict_.barred();
  }
  // Takes the node away for three seconds.
  void Interrupt(uint64_t node, bool is_orderly) {
    ServerOf(node).is_stopping = is_orderly;
    ServerOf(node).is_reporting = ServerOf(node).is_steady = false;
    SetLinks(node, LinkOf(200, /*is_broken=*/true));
    BarredAfter(3);
    ServerOf(node).is_stopping = false;
    ServerOf(node).is_reporting = ServerOf(node).is_steady = true;
    SetLinks(node, LinkOf(200));
  }

  Servers servers_;
  Observations seen_;
  Verdict verdict_{std::chrono::minutes(1)};
  Instant now_;
};

TEST_F(VerdictTest, ASlowNodeIsBarredUntilItHasRecoveredForAWhile) {
  SetLinks(2, LinkOf(200'000));
  EXPECT_THAT(BarredAfter(2), testing::IsEmpty());
  EXPECT_THAT(BarredAfter(5), testing::ElementsAre(2));
  ASSERT_EQ(verdict_.sicknesses().size(), 1);
  EXPECT_THAT(verdict_.sicknesses()[0].description(),
              testing::StartsWith("Node 2 at host-2 has slow round trips"));
  SetLinks(2, LinkOf(200));
  EXPECT_THAT(BarredAfter(20), testing::ElementsAre(2));
  ASSERT_EQ(verdict_.sicknesses().size(), 1);
  EXPECT_EQ(verdict_.sicknesses()[0].symptom(), v1::Sickness::SYMPTOM_RECENTLY_SICK);
  EXPECT_FALSE(verdict_.sicknesses()[0].is_alarm());
  EXPECT_THAT(BarredAfter(20), testing::IsEmpty());
  EXPECT_THAT(verdict_.sicknesses(), testing::IsEmpty());
}

TEST_F(VerdictTest, TheAlarmOfASlowNodeOutlastsAnElection) {
  SetLinks(2, LinkOf(400'000));
  BarredAfter(5);
  verdict_.Restart(2, now_);
  BarredAfter(1);
  EXPECT_TRUE(verdict_.sicknesses().at(0).is_alarm());
  SetLinks(2, LinkOf(200));
  BarredAfter(1);
  EXPECT_FALSE(verdict_.sicknesses().at(0).is_alarm());
}

TEST_F(VerdictTest, TheAlarmOfASlowDiskOutlastsAnElection) {
  for (auto& [id, node] : seen_) node.sync_us = id == 2 ? 400'000 : 1000;
  EXPECT_THAT(BarredAfter(7), testing::ElementsAre(2));
  verdict_.Restart(2, now_);
  seen_[2].disk_slow = false;
  BarredAfter(1);
  EXPECT_TRUE(verdict_.sicknesses().at(0).is_alarm());
  seen_[2].sync_us = 1000;
  BarredAfter(1);
  EXPECT_FALSE(verdict_.sicknesses().at(0).is_alarm());
}

TEST_F(VerdictTest, LossBetweenOtherNodesDelaysTheVerdict) {
  ServerOf(1).links[{ServerId::kNode, 2}].set_slow_round_trip_us(200'000);
  ServerOf(3).links[{ServerId::kNode, 4}].set_slow_round_trip_us(200'000);
  EXPECT_THAT(BarredAfter(5), testing::IsEmpty());
  EXPECT_THAT(BarredAfter(7), testing::ElementsAre(2, 4));
}

TEST_F(VerdictTest, JitterOnTheOtherLinksOnlyDelaysTheVerdict) {
  v1::Link jittery = LinkOf(15'000);
  jittery.set_slow_round_trip_us(180'000);
  for (uint64_t node = 1; node <= kNodes; ++node) SetLinks(node, jittery);
  SetLinks(2, LinkOf(440'000));
  EXPECT_THAT(BarredAfter(5), testing::IsEmpty());
  EXPECT_THAT(BarredAfter(10), testing::ElementsAre(2));
}

TEST_F(VerdictTest, OneLossyLinkBarsItsTargetUntilTheOtherEndHasMore) {
  ServerOf(1).links[{ServerId::kNode, 2}].set_slow_round_trip_us(200'000);
  EXPECT_THAT(BarredAfter(5), testing::ElementsAre(2));
  ServerOf(1).links[{ServerId::kNode, 3}].set_slow_round_trip_us(200'000);
  EXPECT_THAT(BarredAfter(5), testing::ElementsAre(1));
}

TEST_F(VerdictTest, OneLongLinkIsNamedButBarsNoNode) {
  SetLink(1, 2, LinkOf(200'000));
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
  EXPECT_EQ(verdict_.sicknesses().size(), 1);
}

TEST_F(VerdictTest, NobodyIsSickIfAllAreSlow) {
  for (uint64_t node = 1; node <= kNodes; ++node) SetLinks(node, LinkOf(200'000));
  EXPECT_THAT(BarredAfter(60), testing::IsEmpty());
  EXPECT_THAT(verdict_.sicknesses(), testing::IsEmpty());
}

TEST_F(VerdictTest, OneEndOfACutLinkIsBarredAndStaysTheOne) {
  SetLink(1, 4, LinkOf(200, /*is_broken=*/true));
  const std::set<uint64_t> barred = BarredAfter(5);
  EXPECT_THAT(barred, testing::ElementsAre(testing::AnyOf(1, 4)));
  for (int second = 0; second < 100; ++second) EXPECT_EQ(BarredAfter(1), barred);
}

TEST_F(VerdictTest, AtMostAMinorityIsBarred) {
  for (uint64_t node = 1; node <= kNodes; ++node) SetLinks(node, LinkOf(200, /*is_broken=*/true));
  EXPECT_EQ(BarredAfter(20).size(), 2);
}

TEST_F(VerdictTest, EachOutageDoublesTheWaitButAnOrderlyStopIsNone) {
  BarredAfter(1);
  Interrupt(3, /*is_orderly=*/true);
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
  Interrupt(3, /*is_orderly=*/false);
  EXPECT_THAT(BarredAfter(55), testing::ElementsAre(3));
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
  Interrupt(3, /*is_orderly=*/false);
  EXPECT_THAT(BarredAfter(115), testing::ElementsAre(3));
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
}

TEST_F(VerdictTest, LateWitnessesOfAnOrderlyRestartShowNoOutage) {
  BarredAfter(1);
  ServerOf(3).is_stopping = true;
  BarredAfter(1);
  ServerOf(3).is_stopping = false;
  BarredAfter(1);
  SetLinks(3, LinkOf(200, /*is_broken=*/true));
  BarredAfter(1);
  SetLinks(3, LinkOf(200));
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
}

TEST_F(VerdictTest, ANodeThatReturnsBetweenTwoVerdictsIsAlreadyBarred) {
  BarredAfter(1);
  Interrupt(3, /*is_orderly=*/false);
  EXPECT_FALSE(seen_[3].ShouldLead());
}

TEST_F(VerdictTest, TheNextLeaderContinuesTheWaitAndDoublesIt) {
  BarredAfter(1);
  Interrupt(3, /*is_orderly=*/false);
  BarredAfter(20);
  const v1::SharedVerdict shared = verdict_.Share(now_);
  verdict_ = Verdict(std::chrono::minutes(1));
  verdict_.Adopt(shared, now_);
  EXPECT_THAT(verdict_.barred(), testing::ElementsAre(3));
  verdict_.Restart(/*term=*/2, now_);
  EXPECT_THAT(BarredAfter(35), testing::ElementsAre(3));
  EXPECT_THAT(BarredAfter(10), testing::IsEmpty());
  verdict_.Adopt(shared, now_);
  EXPECT_THAT(verdict_.barred(), testing::IsEmpty());
  Interrupt(3, /*is_orderly=*/false);
  EXPECT_THAT(BarredAfter(115), testing::ElementsAre(3));
}

TEST_F(VerdictTest, AZoneAtThirtyMillisecondsIsHealthyButASlowOneRaisesAnAlarm) {
  for (uint64_t node = 1; node <= kNodes; ++node) ServerOf(node).zone = absl::StrCat(node % 3);
  AssignSites(servers_);
  const auto move_zone = [this](uint32_t round_trip_us) {
    for (const uint64_t node : {1, 4}) SetLinks(node, LinkOf(round_trip_us));
    SetLink(1, 4, LinkOf(200));
  };
  move_zone(61'000);
  EXPECT_THAT(BarredAfter(20), testing::IsEmpty());
  EXPECT_THAT(verdict_.sicknesses(), testing::IsEmpty());
  move_zone(400'000);
  ASSERT_THAT(BarredAfter(5), testing::ElementsAre(1, 4));
  EXPECT_TRUE(verdict_.sicknesses().at(0).is_alarm());
}

}  // namespace
}  // namespace ringleader::coordinator
