// Protects the outcome of a write whose first attempt fails at a node, over real gRPC.
#include <gtest/gtest.h>

#include <future>

#include "client/serving/data_server.h"
#include "common/net/function_listener.h"
#include "common/net/grpc_network.h"
#include "tests/unit/client/router_world.h"

namespace ringleader::client {
namespace {

class RouterConnectionTest : public RouterTest {
 protected:
  // Sends a write to a node at this address. The coordinator denies every request.
  data::v1::Error WriteThrough(const std::string& node_address) {
    serving::DataServer denying(SystemClock(), {}, [](std::vector<serving::DataRequest> requests) {
      for (serving::DataRequest& each : requests) {
        Response denial;
        denial.set_id(each.request.id());
        denial.set_error(data::v1::ERROR_PERMISSION_DENIED);
        each.respond(std::move(denial));
      }
    });
    const auto listener = grpc_->Listen("127.0.0.1:0", &denying).value();
    coordinator::v1::MapUpdate map = FakeCluster(simulation_, network_).Map(/*complete=*/true);
    map.clear_coordinators();
    for (auto& node : *map.mutable_nodes()) node.set_address(node_address);

    const auto executor = SystemThreads().Start("router");
    Router router({.coordinators = {AddressOf(*listener)}}, *grpc_, *executor, SystemClock(),
                  Random(1));
    executor->Post([&] { EXPECT_TRUE(router.live_map().Apply(map).ok()); });
    std::promise<data::v1::Error> promise;
    std::future<data::v1::Error> error = promise.get_future();
    router.Execute(UpdateOf(1),
                   [&](const Response& response) { promise.set_value(response.error()); });
    error.wait();
    executor->Stop();
    EXPECT_GE(router.counts().attempts, 2U);
    return error.get();
  }

  // Returns a node that takes connections and ends every call.
  std::unique_ptr<Listener> StartFailingNode() {
    const auto fail = [](const IncomingCall&) -> FunctionListener::Accepted {
      return absl::UnavailableError("cannot connect to another-host:1: connection refused");
    };
    return FunctionListener::Open(*grpc_, "127.0.0.1:0", fail).value();
  }

  static std::string AddressOf(const Listener& listener) {
    return absl::StrCat("127.0.0.1:", listener.port());
  }

  const std::unique_ptr<Network> grpc_ = NewGrpcNetwork({.owns_process = false});
};

TEST_F(RouterConnectionTest, ADenialStandsIfTheNodeWasNeverConnected) {
  const std::string closed = AddressOf(*StartFailingNode());
  EXPECT_EQ(WriteThrough(closed), data::v1::ERROR_PERMISSION_DENIED);
}

TEST_F(RouterConnectionTest, TheOutcomeIsUnknownIfTheNodeWasConnected) {
  const std::unique_ptr<Listener> node = StartFailingNode();
  EXPECT_EQ(WriteThrough(AddressOf(*node)), data::v1::ERROR_UNKNOWN_OUTCOME);
}

}  // namespace
}  // namespace ringleader::client
