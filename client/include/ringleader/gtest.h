// ClusterTest is a fixture of GoogleTest that gives each test a private cluster and a client.
//
//   using SettingsTest = ringleader::ClusterTest;
//   TEST_F(SettingsTest, OpensABucket) { EXPECT_TRUE(client().OpenBucket("settings").ok()); }
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_GTEST_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_GTEST_H_

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>

#include "ringleader/client.h"
#include "ringleader/local_cluster.h"

namespace ringleader {

class ClusterTest : public ::testing::Test {
 protected:
  // The cluster is ready in a subclass's SetUp. If it cannot start, the test fails without running.
  ClusterTest() { StartCluster(); }

  Client& client() { return *client_; }
  // Returns the options with which further clients connect.
  ClientOptions client_options() const {
    return {.coordinators = {cluster_->address()},
            .timeout = std::chrono::minutes(1),
            .connect_timeout = std::chrono::minutes(1),
            .cache = {.bytes_max = 16 << 20}};
  }

 private:
  void StartCluster() {
    auto started = LocalCluster::Start();
    ASSERT_TRUE(started.ok()) << started.status().message();
    cluster_ = *std::move(started);
    auto connected = Client::Connect(client_options());
    ASSERT_TRUE(connected.ok()) << connected.status().message();
    client_ = *std::move(connected);
  }

  std::unique_ptr<LocalCluster> cluster_;
  std::unique_ptr<Client> client_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_GTEST_H_
