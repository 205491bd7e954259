// The metadata's rules for changes of size, and for the copies that nodes keep.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/metadata_copies.h"
#include "coordinator/metadata/metadata_members.h"
#include "google/protobuf/text_format.h"

namespace ringleader::coordinator {
namespace {

using replication::Configuration;
using replication::Member;
using testing::ElementsAre;

CommandOutcome ApplyText(Metadata& metadata, const std::string& text) {
  v1::Command command;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &command)) << text;
  return metadata.Apply(command);
}

void MustApply(Metadata& metadata, const std::string& text) {
  const CommandOutcome outcome = ApplyText(metadata, text);
  EXPECT_TRUE(outcome.ok()) << text << ": " << outcome.message;
}

Metadata Founded(int formation, int version = 7) {
  Metadata metadata;
  MustApply(metadata, absl::StrCat("found_cluster {formation: ", formation, " cluster_version: ",
                                   version, " incarnations: 1 partitions: 1 replicas: 2}"));
  return metadata;
}

// Returns a cluster whose one partition has replicas 1 and 2, on two of its three nodes.
Metadata WithTwoReplicas() {
  Metadata metadata = Founded(5);
  for (int node = 1; node <= 3; ++node) {
    MustApply(metadata, absl::StrCat("register_node {incarnation: ", node, " address: 'n:", node,
                                     "' versions {oldest: 1 newest: 7}}"));
  }
  MustApply(metadata, "form_partitions {partitions {nodes: [1, 2]}}");
  return metadata;
}

CommandOutcome ChangeRosterBy(Metadata& metadata, const std::string& change) {
  return ApplyText(metadata, absl::StrCat("change_roster {expected_version: ",
                                          metadata.roster_version(), " ", change, "}"));
}

CommandOutcome RestoreFrom(Metadata& metadata, const Metadata& source) {
  v1::CopyContents contents;
  *contents.mutable_image() = source.Image();
  contents.set_fence(40);
  const std::string bytes = contents.SerializeAsString();
  v1::Command command;
  v1::RestoreMetadata& restore = *command.mutable_restore_metadata();
  restore.set_part(bytes.substr(0, 10));
  EXPECT_TRUE(metadata.Apply(command).ok());
  metadata = *Metadata::FromImage(metadata.Image());  // a restart between the parts
  restore.set_offset(10);
  restore.set_part(bytes.substr(10));
  restore.set_last(true);
  return metadata.Apply(command);
}

// Protects the rollback of a cluster that has not been raised.
TEST(Elastic, NothingChangesBelowVersionSeven) {
  Metadata metadata = Founded(5, 6);
  const std::string before = metadata.Image().SerializeAsString();
  for (const char* command : {"set_replicas: 3", "begin_leadership: 1", "change_roster {add {}}"})
    EXPECT_THAT(ApplyText(metadata, command).message, testing::HasSubstr("cluster version 7"));
  EXPECT_EQ(metadata.Image().SerializeAsString(), before);
}

TEST(Elastic, AMoveWithOneSideIsPlannedOnlyTowardsTheDesiredReplicas) {
  Metadata metadata = WithTwoReplicas();
  const std::string add = "plan_move {partition: 1 expected_plan_version: 1 add_node: 3}";
  const std::string remove = "plan_move {partition: 1 expected_plan_version: 1 remove_replica: 2}";
  EXPECT_FALSE(ApplyText(metadata, add).ok());
  EXPECT_FALSE(ApplyText(metadata, remove).ok());
  MustApply(metadata, "set_replicas: 3");
  EXPECT_FALSE(ApplyText(metadata, remove).ok());
  MustApply(metadata, add);
}

// Protects a replica that the leader has been told to drop from staying in the desired ones.
TEST(Elastic, ARemovalCannotBeAbortedOnceItsReplicaIsDemoted) {
  Metadata metadata = WithTwoReplicas();
  MustApply(metadata, "set_replicas: 1");
  MustApply(metadata, "plan_move {partition: 1 expected_plan_version: 1 remove_replica: 2}");
  const std::string end = " {partition: 1 expected_plan_version: 2}";
  Metadata early = metadata;
  MustApply(early, "abort_move" + end);
  const std::string report =
      "record_report {partition: 1 term: 2 members {id: 1 node: 1 voter: true}";
  MustApply(metadata, report + " members {id: 2 node: 2} configuration_version: 2}");
  EXPECT_FALSE(ApplyText(metadata, "abort_move" + end).ok());
  EXPECT_FALSE(ApplyText(metadata, "finish_move" + end).ok());
  MustApply(metadata, report + " configuration_version: 3}");
  MustApply(metadata, "finish_move" + end);
  EXPECT_EQ(metadata.partitions().at(1).wish_size(), 1);
}

TEST(Elastic, AVoterLeavesOnlyWhileTheOthersHaveAQuorum) {
  Metadata metadata = Founded(5);
  EXPECT_EQ(ChangeRosterBy(metadata, "remove: 1").error, v1::ERROR_INVALID);
  for (const char* more : {"incarnation: 2", "incarnation: 3", "incarnation: 4 standby: true"})
    EXPECT_TRUE(
        ChangeRosterBy(metadata, absl::StrCat("add {versions {newest: 7} ", more, "}")).ok());
  const Configuration group{.voters = {{1, 1}, {2, 2}, {3, 3}}, .learners = {{4, 4}}};
  EXPECT_FALSE(NextMembersChange(metadata, group).has_value());
  EXPECT_TRUE(ChangeRosterBy(metadata, "remove: 2").ok());
  const std::vector<replication::ReplicaId> without_third = {1, 2, 4};
  EXPECT_FALSE(NextMembersChange(metadata, group, &without_third).has_value());
  EXPECT_THAT(NextMembersChange(metadata, group).value_or(MembersChange()).voters,
              ElementsAre(Member{1, 1}, Member{3, 3}));
}

// Protects against an old directory that has reached a node's revision by commands of its own.
TEST(Elastic, ACopyOfAnotherHistoryIsNotIncluded) {
  Metadata lost = WithTwoReplicas();
  MustApply(lost, "begin_leadership: 11");
  Metadata old = lost;
  const v1::CopyStamp shared = lost.Stamp();
  MustApply(lost, "set_replicas: 3");
  const v1::CopyStamp later = lost.Stamp();
  MustApply(lost, "begin_leadership: 12");
  MustApply(old, "begin_leadership: 13");
  for (int i = 0; i < 5; ++i) MustApply(old, "set_replicas: 2");
  EXPECT_TRUE(old.Includes(shared));
  EXPECT_FALSE(old.Includes(later));
  EXPECT_FALSE(old.Includes(lost.Stamp()));
  for (int id = 20; id < 200; ++id) MustApply(lost, absl::StrCat("begin_leadership: ", id));
  EXPECT_TRUE(lost.Includes(shared));  // of a node that was away for many elections
}

TEST(Elastic, ARestoreOvertakesTheCopyAndShutsOutItsCoordinators) {
  Metadata lost = WithTwoReplicas();
  MustApply(lost, "begin_leadership: 11");
  MustApply(lost, "change_access {put {id: 'user'}}");
  Metadata fresh = Founded(9);
  ASSERT_TRUE(RestoreFrom(fresh, lost).ok());
  EXPECT_EQ(fresh.plan().formation(), 5U);
  EXPECT_EQ(fresh.partitions().size(), 1U);
  EXPECT_GT(fresh.version(), lost.version() + 1000);
  EXPECT_GT(fresh.access().version(), lost.access().version() + 1000);
  EXPECT_GT(fresh.fence_offset(), 40U);
  EXPECT_TRUE(fresh.Includes(lost.Stamp()));
  MustApply(fresh, "begin_leadership: 12");
  EXPECT_FALSE(lost.Includes(fresh.Stamp()));
  EXPECT_EQ(RestoreFrom(fresh, Founded(7)).error, v1::ERROR_CONFLICT);
}

TEST(Elastic, ACopyWithChangesOpensAsTheLaterStateAndOnlyAsAWhole) {
  const crypto::KeyList own = crypto::KeyList::Generate();
  const CopyKeys keys = [&own] { return crypto::KeyList(own); };
  Metadata metadata = WithTwoReplicas();
  MustApply(metadata, "begin_leadership: 3");
  v1::CopyContents contents;
  *contents.mutable_image() = metadata.Image();
  v1::MetadataCopy copy;
  copy.set_sealed(true);
  copy.set_contents(own.Seal("metadata copy 3 1 ", contents.SerializeAsString()));
  v1::CopyChange& change = *copy.add_changes();
  *change.mutable_from() = metadata.Stamp();
  v1::Command command;
  command.set_set_replicas(1);
  ASSERT_TRUE(metadata.Apply(command).ok());
  v1::CopyCommands commands;
  commands.add_commands(EncodeCommand(command));
  change.set_revision(2);
  change.set_contents(own.Seal("metadata change 3 1 2", commands.SerializeAsString()));
  *copy.mutable_stamp() = metadata.Stamp();
  *contents.mutable_image() = metadata.Image();
  EXPECT_EQ(OpenCopy(copy, keys).value_or(""), contents.SerializeAsString());
  copy.mutable_stamp()->set_revision(3);
  EXPECT_FALSE(OpenCopy(copy, keys).ok());
  copy.mutable_stamp()->set_revision(2);
  change.set_contents(commands.SerializeAsString());
  EXPECT_FALSE(OpenCopy(copy, keys).ok());
}

// The associated data is a stored format.
TEST(Elastic, ASecuredCoordinatorOpensOnlyAnUnchangedCopyUnderItsKeys) {
  const crypto::KeyList own = crypto::KeyList::Generate();
  const CopyKeys keys = [&own] { return crypto::KeyList(own); };
  v1::MetadataCopy copy;
  copy.set_contents("image");
  EXPECT_FALSE(OpenCopy(copy, keys).ok());
  copy.mutable_stamp()->set_leadership(3);
  copy.mutable_stamp()->set_revision(4);
  copy.add_coordinators("a:1");
  copy.set_sealed(true);
  copy.set_contents(own.Seal("metadata copy 3 4 a:1", "image"));
  EXPECT_EQ(OpenCopy(copy, keys).value_or(""), "image");
  EXPECT_FALSE(OpenCopy(copy, nullptr).ok());
  EXPECT_FALSE(OpenCopy(copy, crypto::KeyList::Generate).ok());
  copy.mutable_stamp()->set_revision(5);
  EXPECT_FALSE(OpenCopy(copy, keys).ok());
}

}  // namespace
}  // namespace ringleader::coordinator
