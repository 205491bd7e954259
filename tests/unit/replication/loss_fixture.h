// Runtimes whose disks lose something.
#ifndef RINGLEADER_TESTS_UNIT_REPLICATION_LOSS_FIXTURE_H_
#define RINGLEADER_TESTS_UNIT_REPLICATION_LOSS_FIXTURE_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "tests/unit/replication/runtime_fixture.h"

namespace ringleader::replication {

using simulation::RegisterCommand;
using simulation::WorldOptions;
using std::chrono::milliseconds;
using std::chrono::seconds;

// A replica that lost part of its log or its state.
class LossTest : public RuntimeTest {
 protected:
  explicit LossTest(const WorldOptions& options = {}) : RuntimeTest(options) {}

  GroupState LogOf(NodeId node) { return *world_.machine(node).runtime->log().Group(1); }

  void RemoveState(NodeId node) {
    world_.Harm(node);
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    for (const std::string& path : disk.Files()) {
      if (!absl::StrContains(path, "groups/1.")) continue;
      EXPECT_TRUE(disk.RemoveFile(path).ok());
    }
  }

  // A power cut can lose the newest witness.
  void RemoveWitness(NodeId node) {
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    for (const std::string& path : disk.Files()) {
      if (!absl::EndsWith(path, "log-witness")) continue;
      EXPECT_TRUE(disk.RemoveFile(path).ok());
    }
  }

  static NodeId Third(NodeId one, NodeId other) { return 1 + 2 + 3 - one - other; }

  // What was applied on this node since it flushed last can't be flushed, and its replica stops.
  void FailToFlush(NodeId node) {
    world_.machine(node).disk->InjectError(SimulatedFileSystem::Operation::kWrite, "/groups/1.", 0,
                                           1, absl::DataLossError("write: Input/output error"));
    world_.machine(node).runtime->Find(1)->FlushAndCompact();
    Run(milliseconds(300));
    ASSERT_EQ(world_.machine(node).runtime->Find(1), nullptr) << "nothing failed";
  }

  using Files = std::map<std::string, std::string>;

  Files LogFiles(NodeId node) {
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    Files files;
    for (const std::string& path : disk.Files()) {
      if (absl::StrContains(path, "/log/")) files[path] = disk.Content(path);
    }
    return files;
  }

  void RestoreLogFiles(NodeId node, const Files& files) {
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    for (const auto& [path, content] : LogFiles(node)) ASSERT_TRUE(disk.RemoveFile(path).ok());
    for (const auto& [path, content] : files) {
      auto file = disk.OpenForWrite(path, WriteMode::kTruncate);
      ASSERT_TRUE(file.ok()) << file.status();
      ASSERT_TRUE((*file)->Append(content).ok());
      ASSERT_TRUE((*file)->Sync().ok());
      ASSERT_TRUE((*file)->Close().ok());
    }
  }

  // Proposes an entry whose payload has blocks of its own in the log.
  void ProposeLarge() {
    const auto replica = LeaderReplica();
    const RegisterCommand command{.id = ++last_id_, .padding = std::string(20'000, 'x')};
    replica->Propose(replica->view().term,
                     {std::make_shared<const std::string>(simulation::EncodeCommand(command))},
                     [](const absl::StatusOr<LogPosition>&) {});
  }

  void ChangeMembers(std::vector<Member> voters, std::vector<Member> learners) {
    LeaderReplica()->ChangeMembers(std::move(voters), std::move(learners),
                                   [](const absl::StatusOr<LogPosition>& begun) {
                                     EXPECT_TRUE(begun.ok()) << begun.status();
                                   });
    Run(seconds(3));
  }

  // Makes that payload unreadable wherever it stands.
  void DamageLarge(NodeId node) { Damage(node, std::string(8192, 'x'), /*block=*/1); }

  // Makes the payload unreadable, by damage to that one of the blocks it stands in.
  void Damage(NodeId node, const std::string& payload, size_t block) {
    world_.Harm(node);
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    for (const std::string& path : disk.Files()) {
      if (!absl::StrContains(path, "/log/")) continue;
      const std::string content(disk.Content(path));
      for (size_t at = content.find(payload); at != std::string::npos;
           at = content.find(payload, at + payload.size())) {
        disk.DamageBlock(path, at / SimulatedFileSystem::kBlockBytes + block,
                         SimulatedFileSystem::BadBlock::kNoise);
      }
    }
  }
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_TESTS_UNIT_REPLICATION_LOSS_FIXTURE_H_
