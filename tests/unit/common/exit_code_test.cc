// Protects what supervisors do: a process is started again unless it would end so again.
#include "common/process/exit_code.h"

#include <gtest/gtest.h>

namespace ringleader {
namespace {

TEST(ExitCode, OnlyWhatWouldEndSoAgainIsUsage) {
  EXPECT_EQ(ExitCodeOf(absl::InvalidArgumentError("an option")), kExitUsage);
  EXPECT_EQ(ExitCodeOf(absl::FailedPreconditionError("another cluster's data")), kExitUsage);
  EXPECT_EQ(ExitCodeOf(absl::UnavailableError("in use by another process")), kExitUsage);
  EXPECT_EQ(ExitCodeOf(absl::PermissionDeniedError("somebody else's")), kExitUsage);
  EXPECT_EQ(ExitCodeOf(absl::DataLossError("a block can't be read")), kExitFatal);
  EXPECT_EQ(ExitCodeOf(absl::InternalError("read a moment ago")), kExitFatal);
  EXPECT_EQ(ExitCodeOf(absl::ResourceExhaustedError("the disk is full")), kExitFatal);
}

}  // namespace
}  // namespace ringleader
