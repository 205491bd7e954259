// Protects writers from slow clients, and healthy clients from probation.
#include "node/lease/cache_clients.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "common/base/logging.h"
#include "node/lease/kept_blocks.h"
#include "ringleader/cache/v1/cache.pb.h"
#include "ringleader/cache/v1/holders.pb.h"
#include "tests/simulation/env/simulated_file_system.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class CacheClientsTest : public testing::Test {
 protected:
  // Sessions 1 to 5 are healthy.
  CacheClientsTest() {
    SetLogLevel(LogLevel::kOff);
    for (CacheSessionId session = 1; session <= 5; ++session) Open(session);
    simulation_.RunFor(seconds(1));
  }
  void Open(CacheSessionId session, const std::string& name = "shop",
            const CacheCallerOrigin& origin = {}, bool is_gateway = false) {
    cache::v1::Open open;
    open.set_client(session);
    open.set_name(name);
    open.set_is_gateway(is_gateway);
    clients_.Opened(session, origin, open);
    delays_ms_[session] = 1;
  }
  void Write(int times, Duration period = seconds(1)) {
    for (int i = 0; i < times; ++i) {
      std::vector<HolderWait> waits;
      for (const auto& [session, delay_ms] : delays_ms_)
        waits.push_back({session, clock_.Now(), milliseconds(delay_ms)});
      simulation_.RunFor(period);
      clients_.Charge(waits);
    }
  }
  std::vector<CacheSessionId> Refused() const {
    std::vector<CacheSessionId> refused;
    for (const auto& [session, delay_ms] : delays_ms_) {
      if (clients_.RefusalOf(session) != LeaseGate::Refusal::kNone) refused.push_back(session);
    }
    return refused;
  }

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1.0};
  CacheClients clients_{clock_};
  std::map<CacheSessionId, int> delays_ms_;
};

TEST_F(CacheClientsTest, AFarClientsProbationEndsAndDoublesOnARelapse) {
  delays_ms_[3] = 150;
  Write(8);
  EXPECT_THAT(Refused(), ElementsAre(3));
  simulation_.RunFor(seconds(31));
  EXPECT_THAT(Refused(), IsEmpty());
  Write(1);
  simulation_.RunFor(seconds(55));
  EXPECT_THAT(Refused(), ElementsAre(3));
  simulation_.RunFor(seconds(6));
  EXPECT_THAT(Refused(), IsEmpty());
}

TEST_F(CacheClientsTest, RareWritesAndOnePauseCostNoLeases) {
  delays_ms_[3] = 150;
  Write(100, seconds(10));
  const std::vector<HolderWait> paused(50, {4, clock_.Now(), seconds(2)});
  Write(1, seconds(2));
  clients_.Charge(paused);
  EXPECT_THAT(Refused(), IsEmpty());
}

TEST_F(CacheClientsTest, ASlowRelayOrNodePutsNobodyOnProbation) {
  for (const CacheSessionId session : {6, 7}) Open(session, "shop", {.relay = "gateway"});
  Write(20);
  delays_ms_[6] = delays_ms_[7] = 300;
  Write(20);
  EXPECT_THAT(Refused(), IsEmpty());
  for (auto& [session, delay_ms] : delays_ms_) delay_ms = 300;
  Write(20);
  EXPECT_THAT(Refused(), IsEmpty());
}

TEST_F(CacheClientsTest, ASlowClientIsOnProbationEvenIfItIsTheOnlyOne) {
  for (CacheSessionId session = 2; session <= 5; ++session) clients_.Ended(session);
  delays_ms_ = {{1, 150}};
  Write(8);
  EXPECT_THAT(Refused(), IsEmpty());
  Write(8);
  EXPECT_THAT(Refused(), ElementsAre(1));
}

TEST_F(CacheClientsTest, ABlockOutlastsARestartButNotItsTime) {
  SimulatedFileSystem disk(1);
  ASSERT_TRUE(CreateDirectories(disk, "/data").ok());
  CacheClients before(clock_);
  ASSERT_TRUE(before.Block("shop", seconds(60)).ok());
  ASSERT_TRUE(SaveBlocks(disk, "/data", 1, before).ok());
  const std::string bytes = ReadFile(disk, "/data/cache-blocks", 100).value();
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(0, bytes.size() - 4)),
            "01010000000000000012080a0473686f70103c");
  LoadBlocks(disk, "/data", 50'000'000, clients_);
  simulation_.RunFor(seconds(9));
  EXPECT_THAT(Refused(), ElementsAre(1, 2, 3, 4, 5));
  simulation_.RunFor(seconds(2));
  EXPECT_THAT(Refused(), IsEmpty());
}

TEST_F(CacheClientsTest, OnlyARealGatewayIsExempt) {
  Open(6, "gateway", {}, /*is_gateway=*/true);
  Open(7, "gateway", {.principal = "user/ada"}, /*is_gateway=*/true);
  delays_ms_[6] = delays_ms_[7] = 300;
  Write(10);
  EXPECT_THAT(Refused(), ElementsAre(7));
}

TEST_F(CacheClientsTest, ACrashLoopCostsOnlyNewProcessesOfTheSameName) {
  for (const CacheSessionId session : {6, 7, 8}) {
    Open(session);
    clients_.Ended(session);
    delays_ms_[session] = 700;
    Write(1);
    delays_ms_.erase(session);
  }
  Open(9);
  Open(10, "other");
  EXPECT_THAT(Refused(), ElementsAre(9));
  EXPECT_THAT(clients_.Label(8), testing::MatchesRegex("shop .*disconnected"));
}

TEST_F(CacheClientsTest, NamesBlocksAndEndedSessionsAreBounded) {
  Open(6, "a\n\xff" + std::string(500, 'b'));
  EXPECT_TRUE(clients_.Block("a??" + std::string(125, 'b'), seconds(5)).ok());
  EXPECT_TRUE(clients_.Block("0000000000000002", seconds(9)).ok());
  EXPECT_THAT(Refused(), ElementsAre(2, 6));
  simulation_.RunFor(seconds(6));
  EXPECT_THAT(Refused(), ElementsAre(2));
  for (size_t i = 1; i <= CacheClients::kBlocksMax; ++i)
    EXPECT_EQ(clients_.Block(std::to_string(i), seconds(1)).ok(), i < CacheClients::kBlocksMax);
  for (CacheSessionId session = 10; session < 5000; ++session) {
    Open(session, std::to_string(session));
    clients_.Ended(session);
  }
  EXPECT_EQ(clients_.Label(10), "a disconnected client");
  cache::v1::HoldersResponse response;
  clients_.Describe("", {}, response);
  EXPECT_EQ(response.clients_size(), 6);
}

TEST(CacheMessagesTest, NamesAndRevocationsKeepTheirBytes) {
  cache::v1::Open open;
  open.set_name("a");
  open.set_takes_revocations(true);
  open.set_is_gateway(true);
  EXPECT_EQ(absl::BytesToHexString(open.SerializeAsString()), "1a016120012801");
  cache::v1::Event event;
  event.mutable_revoke()->set_partition(1);
  event.mutable_revoke()->set_term(2);
  event.mutable_revoke()->set_number(3);
  EXPECT_EQ(absl::BytesToHexString(event.SerializeAsString()), "2206080110021803");
}

}  // namespace
}  // namespace ringleader
