// Protects a server that is behind from a storm of connections, and other callers from that guard.
#include "common/net/connection_pacer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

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
      now_.boot = now_.raw += std::chrono::milliseconds(1);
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

TEST_F(ConnectionPacerTest, ACallerThatWantsNoReplyIsServedAndOneThatGaveUpIsNot) {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in loopback{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  auto* const address = reinterpret_cast<sockaddr*>(&loopback);
  socklen_t size = sizeof(loopback);
  ASSERT_TRUE(bind(listener, address, size) == 0 && listen(listener, 2) == 0 &&
              getsockname(listener, address, &size) == 0);
  pollfd accepted{.events = POLLRDHUP};
  for (const bool gives_up : {true, false}) {
    const int caller = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT_EQ(connect(caller, address, size), 0);
    accepted.fd = accept(listener, nullptr, nullptr);
    // With MSG_MORE, the request leaves together with the FIN.
    ASSERT_EQ(send(caller, "x", 1, gives_up ? 0 : MSG_MORE), 1);
    if (gives_up) usleep(300'000);
    close(caller);
    ASSERT_EQ(poll(&accepted, 1, -1), 1);
    pacer_.Add({.descriptor = accepted.fd, .peer = {"", ++last_port_}});
  }
  Connect(100);
  RunMs(600, 100);
  EXPECT_THAT(served_, testing::ElementsAre(2));
  close(accepted.fd);
  close(listener);
}

}  // namespace
}  // namespace ringleader
