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

  static void RecordAndWait(AuditTrail& trail, const std::string& action,
                            CallerPtr caller = nullptr) {
    std::promise<void> recorded;
    trail.RecordChange({.caller = std::move(caller), .action = action},
                       [&] { recorded.set_value(); });
    recorded.get_future().wait();
  }

  int CountEvents(const std::string& name) {
    audit::v1::SearchRequest request;
    request.set_event_name(name);
    return SearchTrail(files_, directory_, request).value().events_size();
  }

  uint64_t BytesOnDisk() {
    uint64_t bytes = 0;
    const std::vector<std::string> names = files_.List(directory_).value();
    for (const std::string& name : names)
      bytes += files_.FileSize(JoinPath(directory_, name)).value_or(0);
    return bytes;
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
  EXPECT_LT(BytesOnDisk(), kBytesMax);
  EXPECT_EQ(CountEvents("CreateUser"), 1);
  EXPECT_EQ(CountEvents("Scan"), 100);
}

TEST_F(AuditTest, NoCallerPushesOutTheChangesOfAnother) {
  constexpr uint64_t kBytesMax = 3 * (64 << 10);
  AuditTrail trail({directory_, "test", kBytesMax}, files_, SystemThreads(), SystemClock());
  v1::RecordSet set;
  for (const char* name : {"ada", "eve"}) {
    v1::Record& user = *set.add_records();
    user.set_id(name);
    user.set_name(name);
  }
  const auto snapshot = std::make_shared<const Snapshot>(
      Snapshot{std::make_shared<const Records>(set, nullptr), nullptr, nullptr});
  const auto record = [&](const char* user, const char* action, int count) {
    const CallerPtr caller =
        Caller::Simulated(*snapshot->records->FindById(v1::KIND_USER, user), snapshot);
    for (int i = 1; i < count; ++i)
      trail.RecordChange({.caller = caller, .action = action}, nullptr);
    RecordAndWait(trail, action, caller);
  };
  record("eve", "dynamodb:DeleteTable", 1);
  for (int round = 0; round < 30; ++round) record("eve", "sts:GetSessionToken", 10);
  EXPECT_EQ(CountEvents("DeleteTable"), 1);
  for (int round = 0; round < 30; ++round) {
    record("ada", "iam:CreateUser", 1);
    record("eve", "dynamodb:TagResource", 10);
  }
  EXPECT_EQ(CountEvents("CreateUser"), 30);
  EXPECT_GT(CountEvents("TagResource"), 10);
  EXPECT_LT(BytesOnDisk(), kBytesMax / 3 + (8 << 10));
  EXPECT_LT(files_.List(directory_).value().size(), 20U);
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
