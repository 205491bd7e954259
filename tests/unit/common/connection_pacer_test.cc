// Protects a server that is behind from a storm of connections, and other callers from that guard.
#include "common/net/connection_pacer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace ringleader {
namespace {

class ConnectionPacerTest : public testing::Test, protected Clock {
 protected:
  Instant Now() const override { return now_; }
  int64_t WallMicros() const override { return 0; }

  void Connect(int count) {
    for (; count > 0; --count) pacer_.Add({.peer = {"", ++last_port_}});
  }
  // Each millisecond has 100 requests.
  void RunMs(int span_ms, int late_percent) {
    for (; span_ms > 0; --span_ms) {
      now_.raw += std::chrono::milliseconds(1);
      for (int i = 0; i < 100; ++i) pacer_.NoteRequest(i < late_percent);
      pacer_.Release([this](const AcceptedSocket& each) { served_.push_back(each.peer.port); });
    }
  }

  Instant now_;
  ConnectionPacer pacer_{*this};
  uint16_t last_port_ = 0;
  std::vector<int> served_;
};

TEST_F(ConnectionPacerTest, AServerThatMostlyKeepsUpTakesAnyBurst) {
  RunMs(100, 30);
  Connect(4000);
  RunMs(1, 30);
  EXPECT_EQ(served_.size(), 4000U);
}

TEST_F(ConnectionPacerTest, AStormWaitsAndThenEntersGraduallyWithTheNewestFirst) {
  Connect(1000);
  RunMs(400, 100);
  EXPECT_THAT(served_, testing::IsEmpty());
  RunMs(350, 0);
  ASSERT_EQ(served_.size(), 32U);
  EXPECT_EQ(served_.front(), 1000);
  for (int i = 0; i < 20; ++i) pacer_.NoteClosed();
  RunMs(1, 0);
  EXPECT_EQ(served_.size(), 53U);
}

TEST_F(ConnectionPacerTest, AServerThatStaysBehindStillTakesLoneAndPatientCallers) {
  Connect(3);
  RunMs(30, 100);
  EXPECT_EQ(served_.size(), 3U);
  Connect(1000);
  RunMs(2000, 100);
  EXPECT_EQ(served_.size(), 1003U);
}

}  // namespace
}  // namespace ringleader
