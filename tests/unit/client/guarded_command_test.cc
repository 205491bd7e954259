#include "ctl/key_value/guarded_command.h"

#include <gtest/gtest.h>

#include <csignal>

namespace ringleader::ctl {
namespace {

int AwaitExitCode(const GuardedCommand& command) {
  while (true) {
    if (const std::optional<int> code = command.Poll()) return *code;
    BlockFor(std::chrono::milliseconds(5));
  }
}

TEST(GuardedCommandTest, ALateExtensionDoesNotHideTheMissedDeadline) {
  GuardedCommand command;
  ASSERT_TRUE(
      command.Start({"sleep", "600"}, "A=1", {SystemClock().Now(), std::chrono::hours(1)}).ok());
  command.Extend({SystemClock().Now(), std::chrono::milliseconds(1)});
  EXPECT_EQ(AwaitExitCode(command), 128 + SIGKILL);
  command.Extend({SystemClock().Now(), std::chrono::hours(1)});
  EXPECT_TRUE(command.HasMissedDeadline());
}

TEST(GuardedCommandTest, AnotherKillIsNoMissedDeadline) {
  GuardedCommand command;
  ASSERT_TRUE(
      command.Start({"sleep", "600"}, "A=1", {SystemClock().Now(), std::chrono::hours(1)}).ok());
  command.Signal(SIGKILL);
  EXPECT_EQ(AwaitExitCode(command), 128 + SIGKILL);
  EXPECT_FALSE(command.HasMissedDeadline());
}

}  // namespace
}  // namespace ringleader::ctl
