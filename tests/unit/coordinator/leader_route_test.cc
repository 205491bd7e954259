// Protects that every call reaches the metadata leader from a coordinator whose link to it is cut.
// The calls come from the service definitions, so a new one is tested unless it is listed here.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/unit/coordinator/coordinator_world.h"

namespace ringleader::coordinator {
namespace {

// Returns names such as "Cluster/Status".
std::set<std::string> CallsDefinedIn(const std::string& package) {
  std::set<std::string> calls;
  for (const auto& entry : std::filesystem::directory_iterator(
           absl::StrCat(RINGLEADER_SOURCE_DIR, "/proto/ringleader/", package, "/v1"))) {
    std::ifstream file(entry.path());
    std::string service;
    for (std::string line; std::getline(file, line);) {
      const std::vector<std::string> words =
          absl::StrSplit(line, absl::ByAnyChar(" ("), absl::SkipEmpty());
      for (size_t at = 0; at + 1 < words.size() && words[at] != "//"; ++at) {
        if (words[at] == "service") service = words[at + 1];
        if (words[at] == "rpc") calls.insert(absl::StrCat(service, "/", words[at + 1]));
      }
    }
  }
  return calls;
}

TEST(LeaderRouteTest, EveryCallThatNeedsTheLeaderTakesTheDetour) {
  CoordinatorWorld world(/*seed=*/1, /*coordinators=*/3);
  for (uint64_t number = 1; number <= 3; ++number) world.Start(number);
  ASSERT_TRUE(world.RunUntil([&] { return world.Leader() != 0; }, std::chrono::seconds(60)));
  world.RunFor(std::chrono::seconds(10));
  const uint64_t leader = world.Leader();
  const uint64_t cut_off = leader % 3 + 1;
  world.network().Sicken(leader, cut_off, {.is_severed = true});
  world.network().Sicken(cut_off, leader, {.is_severed = true});
  world.RunFor(std::chrono::seconds(10));

  std::set<std::string> calls = CallsDefinedIn("coordinator");
  for (const char* local : {"Cluster/Watch", "Detours/Exchange", "Formation/Hello", "Gateways/List",
                            "NodeCaches/Describe", "Workers/Assign"})
    ASSERT_EQ(calls.erase(local), 1) << local;
  // A node makes these only where the redirection of Register has led it.
  for (const char* later : {"Attend", "RelayAttend", "RelayRegister"})
    ASSERT_EQ(calls.erase(absl::StrCat("Membership/", later)), 1) << later;
  for (const std::string& call : calls) {
    SCOPED_TRACE(call);
    const auto answer = world.Call(cut_off, "/ringleader.coordinator.v1." + call, "");
    v1::AdminResponse got;  // every response that has an outcome has it in this field
    ASSERT_TRUE(answer.ok() && got.ParseFromString(*answer)) << answer.status();
    if (call == "Membership/Register" || call == "Formation/Rejoin") {
      EXPECT_EQ(got.outcome().leader_address(), CoordinatorWorld::Address(cut_off % 3 + 1));
      continue;
    }
    const auto direct = world.Call(leader, "/ringleader.coordinator.v1." + call, "");
    v1::AdminResponse expected;
    ASSERT_TRUE(direct.ok() && expected.ParseFromString(*direct)) << direct.status();
    EXPECT_NE(got.outcome().error(), v1::ERROR_NOT_LEADER);
    EXPECT_EQ(got.outcome().message(), expected.outcome().message());
    EXPECT_EQ(answer->empty(), direct->empty());
  }
}

// Only a secured cluster serves these. Call and Forward need the leader, and
// tests/cluster/sick/machines_test.py makes them across a cut link. Add a new such call there.
TEST(LeaderRouteTest, NoCallOfTheAccessServiceIsForgotten) {
  const std::set<std::string> known = {"Access/Audit", "Access/Call", "Access/Forward",
                                       "Access/Ticket", "Access/Watch"};
  EXPECT_EQ(CallsDefinedIn("access"), known);
}

}  // namespace
}  // namespace ringleader::coordinator
