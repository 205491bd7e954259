// Checks that the audit trail stays within its size, keeps changes through a flood, and holds back
// changes while it cannot be written.
#include <gtest/gtest.h>

#include <future>

#include "access/audit/search.h"
#include "access/authorizer.h"

namespace ringleader::access {
namespace {

class AuditTest : public testing::Test {
 protected:
  ~AuditTest() override { EXPECT_TRUE(RemoveRecursively(files_, directory_).ok()); }

  static void RecordAndWait(AuditTrail& trail, const std::string& action) {
    std::promise<void> recorded;
    trail.RecordChange({.caller = nullptr, .action = action}, [&] { recorded.set_value(); });
    recorded.get_future().wait();
  }

  int CountEvents(const std::string& name) {
    audit::v1::SearchRequest request;
    request.set_event_name(name);
    return SearchTrail(files_, directory_, request).value().events_size();
  }

  FileSystem& files_ = PosixFileSystem();
  const std::string directory_ = testing::TempDir() + "audit-" + NewUuid();
};

TEST_F(AuditTest, AFloodOfDataEventsDoesNotPushOutAChange) {
  constexpr uint64_t kBytesMax = 300 << 10;
  AuditTrail trail({directory_, "test", kBytesMax}, files_, SystemThreads(), SystemClock());
  RecordAndWait(trail, "iam:CreateUser");
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 20; ++i) trail.RecordUsage({.caller = nullptr, .action = "dynamodb:Scan"});
    RecordAndWait(trail, "iam:DeleteUser");
  }
  RecordAndWait(trail, "iam:DeleteUser");
  uint64_t bytes = 0;
  const std::vector<std::string> names = files_.List(directory_).value();
  for (const std::string& name : names) {
    bytes += files_.FileSize(JoinPath(directory_, name)).value_or(0);
  }
  EXPECT_LT(bytes, kBytesMax);
  EXPECT_EQ(CountEvents("CreateUser"), 1);
  EXPECT_EQ(CountEvents("Scan"), 100);
}

TEST_F(AuditTest, OnlyRootMayChangeAnythingWhileTheTrailIsUnwritable) {
  AuditTrail trail({directory_, "test"}, files_, SystemThreads(), SystemClock());
  Authorizer authorizer(Duration(0), SystemClock(), trail);
  v1::Update update;
  update.mutable_keys()->set_root_key_id("root");
  update.mutable_records()->set_version(1);
  update.mutable_records()->add_records()->set_id("user");
  v1::Record& key = *update.mutable_records()->add_records();
  key.set_id("key");
  key.set_kind(v1::KIND_ACCESS_KEY);
  key.set_user("user");
  authorizer.Apply(update);
  v1::Identity identity;
  identity.set_key_id("key");
  const CallerPtr user = authorizer.Admit(identity, {}).value();
  identity.set_root(true);
  identity.set_key_id("root");
  const CallerPtr root = authorizer.Admit(identity, {}).value();

  ASSERT_TRUE(ReplaceFile(files_, directory_, "a file in the directory's place").ok());
  RecordAndWait(trail, "iam:CreateUser");
  EXPECT_TRUE(absl::IsUnavailable(trail.CheckMayChange(*user)));
  EXPECT_TRUE(trail.CheckMayChange(*root).ok());
  ASSERT_TRUE(files_.RemoveFile(directory_).ok());
  RecordAndWait(trail, "iam:DeleteUser");
  EXPECT_TRUE(trail.CheckMayChange(*user).ok());
  EXPECT_EQ(CountEvents("CreateUser"), 1);
}

TEST_F(AuditTest, ALaggingCoordinatorCannotUndoAChange) {
  AuditTrail trail({directory_, "test"}, files_, SystemThreads(), SystemClock());
  Authorizer authorizer(std::chrono::hours(1), SystemClock(), trail);
  for (const uint64_t version : {2, 1}) {
    v1::Update update;
    update.mutable_records()->set_version(version);
    authorizer.Apply(update);
    EXPECT_EQ(authorizer.snapshot()->records->version(), 2U);
  }
  EXPECT_TRUE(absl::IsUnavailable(authorizer.CheckFresh()));
}

}  // namespace
}  // namespace ringleader::access
