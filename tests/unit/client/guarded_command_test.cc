#include "ctl/key_value/guarded_command.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <csignal>

namespace ringleader::ctl {
namespace {

GuardedCommand::Outcome AwaitOutcome(GuardedCommand& command) {
  while (true) {
    if (const auto outcome = command.Await(std::chrono::milliseconds(5))) return *outcome;
  }
}

TEST(GuardedCommandTest, AMissedDeadlineKillsTheCommandAndIsReported) {
  GuardedCommand command;
  ASSERT_TRUE(
      command.Start({"sleep", "600"}, "A=1", {SystemClock().Now(), std::chrono::hours(1)}).ok());
  command.Extend({SystemClock().Now(), std::chrono::milliseconds(1)});
  const GuardedCommand::Outcome outcome = AwaitOutcome(command);
  EXPECT_EQ(WTERMSIG(outcome.wait_status), SIGKILL);
  EXPECT_TRUE(outcome.has_missed_deadline);
}

TEST(GuardedCommandTest, AnotherKillIsNoMissedDeadline) {
  GuardedCommand command;
  ASSERT_TRUE(
      command.Start({"sleep", "600"}, "A=1", {SystemClock().Now(), std::chrono::hours(1)}).ok());
  command.Signal(SIGKILL, {.has_descendants = false});
  const GuardedCommand::Outcome outcome = AwaitOutcome(command);
  EXPECT_EQ(WTERMSIG(outcome.wait_status), SIGKILL);
  EXPECT_FALSE(outcome.has_missed_deadline);
}

}  // namespace
}  // namespace ringleader::ctl
