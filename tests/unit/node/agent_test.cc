// The node's side of its connection to the coordinators.
#include "node/membership/agent.h"

#include <gtest/gtest.h>

#include "tests/simulation/env/simulated_network.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

using std::chrono::seconds;

// A coordinator that takes each node and then says nothing more.
class SilentCoordinator : public Service {
 public:
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override {
    if (incoming.method == "/ringleader.coordinator.v1.Membership/Register") {
      ++registrations;
      coordinator::v1::RegisterResponse response;
      response.set_node(1);
      incoming.call->Send(response.SerializeAsString());
      incoming.call->Finish(absl::OkStatus());
    } else {
      ++streams;
    }
    return std::unique_ptr<CallHandler>(new Handler(*this, incoming.method));
  }

  int registrations = 0;
  int streams = 0;  // that are open

 private:
  class Handler : public CallHandler {
   public:
    Handler(SilentCoordinator& owner, absl::string_view method)
        : owner_(owner), is_stream_(method != "/ringleader.coordinator.v1.Membership/Register") {}
    void OnMessage(std::string) override {}
    void OnEnd(const absl::Status&) override { owner_.streams -= is_stream_; }

   private:
    SilentCoordinator& owner_;
    const bool is_stream_;
  };
};

// Protects nodes from a connection that looks alive and tells nothing: they begin anew, and leave
// nothing of the old one behind.
TEST(AgentTest, ASilentCoordinatorIsLeft) {
  simulation::Simulation simulation(1);
  simulation::SimulatedNetwork network(simulation);
  simulation::SimulatedThreads threads(simulation, std::chrono::microseconds(5));
  const auto coordinator_end = network.NewEndpoint(1, [] { return false; });
  const auto node_end = network.NewEndpoint(2, [] { return false; });
  SilentCoordinator coordinator;
  auto listener = coordinator_end->Listen("coordinator-1:1", &coordinator);
  ASSERT_TRUE(listener.ok());
  const std::shared_ptr<Executor> executor = threads.Start("control");
  AgentOptions options{.coordinators = {"coordinator-1:1"}};
  AgentHost host{.introduce = [] { return coordinator::v1::RegisterRequest(); },
                 .registered = [](const auto&) { return true; },
                 .report = [] { return coordinator::v1::NodeReport(); },
                 .carry_out = [](const auto&) {},
                 .map = [](const auto&) {}};
  std::unique_ptr<Agent> agent;
  executor->Post(
      [&] { agent = std::make_unique<Agent>(*node_end, executor, options, std::move(host)); });
  simulation.RunFor(options.directive_silence_min - seconds(1));
  EXPECT_EQ(coordinator.registrations, 1);
  EXPECT_EQ(coordinator.streams, 2);
  simulation.RunFor(seconds(3));
  EXPECT_EQ(coordinator.registrations, 2);
  EXPECT_EQ(coordinator.streams, 2);
  executor->Post([&] { agent = nullptr; });
  simulation.RunFor(seconds(1));
  EXPECT_EQ(coordinator.streams, 0);
  executor->Stop();
}

}  // namespace
}  // namespace ringleader
