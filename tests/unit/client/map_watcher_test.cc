// The stream by which a client follows the cluster's map.
#include "client/routing/map_watcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/routing/router.h"
#include "tests/simulation/env/simulated_network.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::client {
namespace {

using std::chrono::seconds;

// Takes watchers, and says nothing to them.
class SilentCoordinator : public Service {
 public:
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall&) override {
    ++watchers;
    return std::unique_ptr<CallHandler>(new Handler(*this));
  }
  int watchers = 0;

 private:
  class Handler : public CallHandler {
   public:
    explicit Handler(SilentCoordinator& owner) : owner_(owner) {}
    void OnMessage(std::string) override {}
    void OnEnd(const absl::Status&) override { --owner_.watchers; }

   private:
    SilentCoordinator& owner_;
  };
};

// Protects clients from a connection that looks alive and tells nothing: they ask the next
// coordinator, and leave nothing behind.
TEST(MapWatcherTest, ASilentCoordinatorIsLeft) {
  simulation::Simulation simulation(1);
  simulation::SimulatedNetwork network(simulation);
  simulation::SimulatedClock clock(simulation, 1.0);
  simulation::SimulatedThreads threads(simulation, std::chrono::microseconds(5));
  SilentCoordinator coordinators[2];
  const auto first = network.NewEndpoint(1, [] { return false; });
  const auto second = network.NewEndpoint(2, [] { return false; });
  auto client_end = network.NewEndpoint(3, [] { return false; });
  auto first_listener = first->Listen("coordinator-1:1", &coordinators[0]);
  auto second_listener = second->Listen("coordinator-2:1", &coordinators[1]);
  const auto executor = threads.Start("ring-client");
  const RouterOptions options{.coordinators = {"coordinator-1:1", "coordinator-2:1"}};
  auto router = std::make_unique<Router>(options, *client_end, *executor, clock, Random(1));
  auto watcher = std::make_shared<MapWatcher>(router->live_map(), router->options().coordinators,
                                              *client_end, *executor, Random(2));
  executor->Post([&] { watcher->Start(); });
  const auto watched = [&] {
    return std::vector<int>{coordinators[0].watchers, coordinators[1].watchers};
  };
  simulation.RunFor(MapWatcher::kSilenceMax - seconds(1));
  EXPECT_THAT(watched(), testing::ElementsAre(1, 0));
  simulation.RunFor(seconds(4));
  EXPECT_THAT(watched(), testing::ElementsAre(0, 1));
  executor->Post([&] { watcher->Stop(); });
  simulation.RunFor(seconds(1));
  EXPECT_THAT(watched(), testing::ElementsAre(0, 0));
  executor->Stop();
  watcher = nullptr;
  router = nullptr;
  client_end = nullptr;
}

}  // namespace
}  // namespace ringleader::client
