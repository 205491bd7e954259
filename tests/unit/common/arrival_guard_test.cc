// Protects the choice of the calls that a listener cuts when too many bytes are still arriving.
#include "common/net/arrival_guard.h"

#include <gtest/gtest.h>

#include <deque>
#include <future>

namespace ringleader {
namespace {

class ArrivalGuardTest : public testing::Test {
 protected:
  static constexpr int64_t kMiB = 1 << 20;

  static HostPort Peer(uint16_t port) { return {"127.0.0.1", port}; }
  ArrivalGuardTest() {
    for (const int port : {1, 2}) guard_.Watch(Peer(port), /*descriptor=*/port);
  }

  void Receive(uint16_t port, int64_t bytes) {
    received_.at(port) += bytes;
    guard_.Sample();
  }
  ArrivalGuard::Receiver& Waiting(uint16_t port) {
    return calls_.emplace_back(guard_, Peer(port), [] {});
  }
  ArrivalGuard::Receiver& Reading(uint16_t port) {
    ArrivalGuard::Receiver& call = Waiting(port);
    call.BeginReading();
    return call;
  }
  static bool IsCut(ArrivalGuard::Receiver& call) { return !call.Take(0, /*is_last=*/false); }

  std::array<std::atomic<int64_t>, 3> received_{};
  ArrivalGuard guard_{10 * kMiB,
                      [this](int descriptor) { return received_.at(descriptor).load(); }};
  std::deque<ArrivalGuard::Receiver> calls_;
};

TEST_F(ArrivalGuardTest, CutsOnlyTheUnfinishedRequestsOfTheLargestHolder) {
  std::promise<void> ended;
  ArrivalGuard::Receiver upload(guard_, Peer(1), [&ended] { ended.set_value(); });
  upload.BeginReading();
  ArrivalGuard::Receiver& watch = Reading(1);
  ASSERT_TRUE(watch.Take(100, /*is_last=*/true));
  ArrivalGuard::Receiver& other = Reading(2);
  Receive(1, 8 * kMiB);
  EXPECT_FALSE(IsCut(upload));
  Receive(2, 3 * kMiB);
  ended.get_future().wait();
  EXPECT_TRUE(IsCut(upload));
  EXPECT_FALSE(IsCut(watch));
  Receive(2, 6 * kMiB);
  EXPECT_FALSE(IsCut(other));
}

TEST_F(ArrivalGuardTest, TheFramesOfALongStreamNeverAddUp) {
  ArrivalGuard::Receiver& stream = Reading(1);
  for (int i = 0; i < 300'000; ++i) {
    Receive(1, 100 + 200);
    ASSERT_TRUE(stream.Take(100, /*is_last=*/false));
  }
  for (int i = 0; i < 300'000; ++i) {
    stream.CountSent(100);
    Receive(1, 50);
  }
  EXPECT_FALSE(IsCut(stream));
  Receive(1, 11 * kMiB);
  EXPECT_TRUE(IsCut(stream));
}

// The guard may see a message in the socket's count only after its call has taken it.
TEST_F(ArrivalGuardTest, MessagesBetweenTwoSamplesLeaveNoBalance) {
  ArrivalGuard::Receiver& stream = Reading(1);
  for (int i = 0; i < 100; ++i) {
    received_[1] += kMiB;
    ASSERT_TRUE(stream.Take(kMiB, /*is_last=*/false));
  }
  Receive(1, 9 * kMiB);
  EXPECT_FALSE(IsCut(stream));
}

TEST_F(ArrivalGuardTest, CancelledUploadsLeaveNoBalance) {
  ArrivalGuard::Receiver& stream = Reading(1);
  for (int i = 0; i < 100; ++i) {
    ArrivalGuard::Receiver& upload = Reading(1);
    Receive(1, 4 * kMiB);
    upload.EndReading();
  }
  EXPECT_FALSE(IsCut(stream));
}

TEST_F(ArrivalGuardTest, AReadingCallOutlastsTheWaitingOnesThatFillTheBound) {
  ArrivalGuard::Receiver& reading = Reading(1);
  for (int i = 0; i < 150; ++i) Waiting(1);
  Receive(1, 11 * kMiB);
  EXPECT_TRUE(IsCut(calls_.back()));
  EXPECT_FALSE(IsCut(reading));
}

}  // namespace
}  // namespace ringleader
