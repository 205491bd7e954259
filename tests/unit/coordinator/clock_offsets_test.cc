// Protects the time that retention goes by from a metadata leader whose clock has jumped.
#include "coordinator/health/clock_offsets.h"

#include "gtest/gtest.h"

namespace ringleader::coordinator {
namespace {

TEST(ClockOffsetsTest, ConfirmsOnlyTimesThatTheNodesHaveReported) {
  constexpr int64_t kSecond = 1'000'000;
  const auto at = [](int second) {
    return Instant{std::chrono::seconds(second), std::chrono::seconds(second)};
  };
  ClockOffsets offsets;
  EXPECT_EQ(offsets.ConfirmedMicros(at(0)), std::nullopt);
  for (int second = 0; second <= 8; ++second) {
    const int64_t own_us = (second < 8 ? second : 1'000'000) * kSecond;
    offsets.Record(1, second * kSecond, own_us, at(second));
    offsets.Record(2, second * kSecond, own_us, at(second));
    offsets.Record(3, (second + 500) * kSecond, own_us, at(second));
  }
  EXPECT_EQ(offsets.ConfirmedMicros(at(8)), 8 * kSecond);
  EXPECT_EQ(offsets.ConfirmedMicros(at(60)), std::nullopt);
}

}  // namespace
}  // namespace ringleader::coordinator
