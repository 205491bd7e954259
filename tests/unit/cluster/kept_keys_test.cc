// Protects the term of a dead owner's kept key from the faults of single coordinators.
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "ringleader/bucket.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

TEST(KeptKeysTest, AMetadataLeaderThatHangsDoesNotRestartATerm) {
  constexpr std::chrono::seconds kKeptTerm{4};
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(5);
  ClusterWorld world(simulation, ThingsOptions(/*clients=*/2));
  CreateWithThings(simulation, world);
  const BucketHandle owned = world.connection(0).OpenBucket("services").value();
  const BucketHandle seen = world.connection(1).OpenBucket("services").value();
  const KeptKey kept = owned.Keep("web", "up", {.term = kKeptTerm}).value();
  simulation.RunFor(2 * kKeptTerm);
  ASSERT_TRUE(seen.Get("web").value().has_value());
  const std::vector<HostId> hung = {kClientHosts + 1, world.MetadataLeader()};
  for (const HostId host : hung) world.Pause(host);
  simulation.RunFor(kKeptTerm + std::chrono::seconds(1));
  EXPECT_FALSE(seen.Get("web").value().has_value());
  for (const HostId host : hung) world.Resume(host);
}

}  // namespace
}  // namespace ringleader::simulation
