// Protects the making and the end of replicas: plans that are carried out once, also over what a
// leader's message made first, tombstones, and orders that come late.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "replication/runtime/runtime.h"
#include "tests/unit/replication/runtime_fixture.h"

namespace ringleader::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Rule 15: a destroyed replica leaves a tombstone; neither its leader nor a late plan brings it
// back.
TEST_F(RuntimeTest, ADestroyedReplicaDoesNotReturnUnderItsId) {
  const NodeId node = Follower();
  Runtime& runtime = *world_.machine(node).runtime;
  const ReplicaId replica = runtime.Find(1)->id();
  std::optional<absl::Status> destroyed, created;
  runtime.DestroyReplica(1, replica, [&](const absl::Status& status) { destroyed = status; });
  Run(seconds(5));  // the leader keeps sending to it all the while
  ASSERT_TRUE(destroyed.has_value());
  EXPECT_TRUE(destroyed->ok()) << *destroyed;
  EXPECT_EQ(runtime.Find(1), nullptr);
  runtime.CreateGroup({.group = 1, .replica = replica},
                      [&](const absl::Status& status) { created = status; });
  Run(seconds(1));
  EXPECT_TRUE(absl::IsFailedPrecondition(*created)) << *created;
  world_.Kill(node);
  world_.Start(node);
  Run(seconds(5));
  EXPECT_EQ(world_.machine(node).runtime->Find(1), nullptr);
}

// Seed 7481029 of the raft world: one was opened again behind its tombstone.
TEST(DestroyedReplicaTest, OneThatFailsMeanwhileIsNotOpenedAgain) {
  int destroyed_times = 0;
  for (int steps = 0; steps < 40; ++steps) {  // between the failure and the order
    simulation::Simulation simulation(7);
    simulation::World world(simulation, {});
    world.Create();
    simulation.RunFor(seconds(2));
    const NodeId node = world.LeaderOf(1) == 1 ? 2 : 1;
    Runtime& runtime = *world.machine(node).runtime;
    const auto replica = runtime.Find(1);
    world.machine(node).disk->InjectError(SimulatedFileSystem::Operation::kWrite, "/registers", 0,
                                          1, absl::DataLossError("injected: it failed"));
    replica->FlushAndCompact();
    for (int i = 0; i < steps; ++i) ASSERT_TRUE(simulation.Step());
    absl::Status destroyed = absl::UnknownError("not yet");
    runtime.DestroyReplica(1, replica->id(),
                           [&destroyed](const absl::Status& status) { destroyed = status; });
    simulation.RunFor(seconds(3));
    // Else it had failed before, and is opened again: the order is to be repeated.
    EXPECT_TRUE(destroyed.ok() || absl::IsUnavailable(destroyed)) << destroyed;
    EXPECT_EQ(runtime.Find(1) == nullptr, destroyed.ok());
    EXPECT_TRUE(runtime.damaged().empty());
    destroyed_times += destroyed.ok() && runtime.counters().replicas_failed.value() > 0 ? 1 : 0;
  }
  EXPECT_GT(destroyed_times, 0) << "it never failed meanwhile";
}

// Protects disks: what can't be opened is destroyed by order all the same, and with it goes what it
// has there; also after a crash brought that back.
TEST(DestroyedReplicaTest, OneThatCanNotBeOpenedIsDestroyed) {
  simulation::Simulation simulation(8);
  simulation::World world(simulation, {});
  world.Create();
  simulation.RunFor(seconds(2));
  const NodeId node = world.LeaderOf(1) == 1 ? 2 : 1;
  SimulatedFileSystem& disk = *world.machine(node).disk;
  Runtime* runtime = world.machine(node).runtime.get();
  const ReplicaId replica = runtime->Find(1)->id();
  const std::string directory = runtime->Find(1)->directory();
  disk.InjectError(SimulatedFileSystem::Operation::kWrite, "/registers", 0, 1,
                   absl::InternalError("injected"));
  runtime->Find(1)->FlushAndCompact();
  simulation.RunFor(std::chrono::milliseconds(500));
  ASSERT_EQ(runtime->Find(1), nullptr);
  disk.InjectError(SimulatedFileSystem::Operation::kNames, directory, 0, UINT64_MAX,
                   absl::InternalError("injected"));
  simulation.RunFor(seconds(3));
  ASSERT_EQ(runtime->Find(1), nullptr) << "it could be opened";
  absl::Status destroyed = absl::UnknownError("not yet");
  runtime->DestroyReplica(1, replica,
                          [&destroyed](const absl::Status& status) { destroyed = status; });
  disk.InjectError(SimulatedFileSystem::Operation::kSync, "", 0, 0,
                   absl::InternalError("none any more"));
  simulation.RunFor(seconds(3));
  EXPECT_TRUE(destroyed.ok()) << destroyed;
  EXPECT_TRUE(runtime->damaged().empty());
  EXPECT_FALSE(*disk.Exists(directory));

  ASSERT_TRUE(disk.CreateDirectory(directory).ok());
  world.CutPower(node);
  world.Start(node);
  simulation.RunFor(seconds(3));
  EXPECT_FALSE(*disk.Exists(directory));
}

TEST_F(RuntimeTest, AReplicasPlanIsCarriedOutOnce) {
  Runtime& runtime = *world_.machine(1).runtime;
  std::optional<absl::Status> same, other;
  const ReplicaId here = runtime.Find(1)->id();
  runtime.CreateGroup({.group = 1, .replica = here}, [&](const absl::Status& s) { same = s; });
  runtime.CreateGroup({.group = 1, .replica = here + 100},
                      [&](const absl::Status& s) { other = s; });
  Run(seconds(1));
  EXPECT_TRUE(absl::IsAlreadyExists(*same)) << *same;
  EXPECT_TRUE(absl::IsFailedPrecondition(*other)) << *other;
}

// A group of three whose third voter's plan is late: its leader's message is there first.
class LatePlanTest : public RuntimeTest {
 protected:
  LatePlanTest() {
    for (const NodeId node : {1, 2, 3}) {
      group_.configuration.voters.push_back({world_.NewReplicaId(), node});
    }
    EXPECT_TRUE(Create(1).ok());
    EXPECT_TRUE(Create(2).ok());
    Run(seconds(5));
  }

  absl::Status Create(NodeId node) {
    NewGroup group = group_;
    group.replica = group.configuration.voters[node - 1].replica;
    std::optional<absl::Status> created;
    world_.machine(node).runtime->CreateGroup(group, [&](const absl::Status& s) { created = s; });
    for (int i = 0; i < 100 && !created.has_value(); ++i) Run(milliseconds(10));
    return created.value_or(absl::DeadlineExceededError("not created"));
  }

  NewGroup group_{.group = 2};
};

// Protects: such a replica becomes the voter that its plan made it, and says so until then. Without
// it the group would be one failure away from standing still, for good and without an alarm.
TEST_F(LatePlanTest, AFirstVoterWhoseLeaderWasFasterThanItsPlanVotesOnceThePlanComes) {
  ASSERT_NE(world_.LeaderOf(2), 0u);
  const auto stub = world_.machine(3).runtime->Find(2);
  ASSERT_NE(stub, nullptr);
  EXPECT_EQ(stub->view().applied, 0u);
  EXPECT_TRUE(stub->view().unfillable);
  ASSERT_TRUE(world_.machine(3).runtime->log().Group(2)->is_stub());
  ASSERT_TRUE(Create(3).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(Create(3)));
  Run(seconds(5));
  const auto voter = world_.machine(3).runtime->Find(2);
  ASSERT_NE(voter, nullptr);
  EXPECT_FALSE(voter->view().unfillable);
  EXPECT_GT(voter->view().applied, 1u);
  world_.Kill(world_.LeaderOf(2) == 1 ? 1 : 2);  // the vote of the third counts
  Run(seconds(10));
  EXPECT_NE(world_.LeaderOf(2), 0u);
  EXPECT_EQ(world_.violation(), "");
}

// Seed 8 of the cluster world, once: coordinators wanted another one in its place, and the order to
// destroy it came when it was a voter, beside a wiped one.
TEST_F(LatePlanTest, AnOrderToDestroyWhatHasNoLogSparesWhoVotesByThen) {
  Runtime& runtime = *world_.machine(3).runtime;
  const ReplicaId replica = runtime.Find(2)->id();
  std::optional<absl::Status> created, destroyed;
  runtime.CreateGroup(
      [&] {
        NewGroup group = group_;
        group.replica = replica;
        return group;
      }(),
      [&](const absl::Status& status) { created = status; });
  const auto destroy = [&] {
    destroyed.reset();
    runtime.DestroyUnfitReplica(2, replica,
                                [&](const absl::Status& status) { destroyed = status; });
    Run(seconds(1));
    return destroyed.value_or(absl::DeadlineExceededError("no answer"));
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(destroy())) << *destroyed;  // while it becomes one
  EXPECT_TRUE(created.has_value() && created->ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(destroy())) << *destroyed;
  EXPECT_NE(runtime.Find(2), nullptr);
}

// A plan is told once. Whatever moment it comes at, while a leader's message makes the replica, it
// is carried out.
TEST(LatePlanOnceTest, APlanThatMeetsABusyGroupIsCarriedOut) {
  int waited = 0;
  for (int steps = 0; steps < 60; ++steps) {
    simulation::Simulation simulation(11);
    simulation::World world(simulation, {});
    world.Create();
    simulation.RunFor(seconds(2));
    NewGroup group{.group = 2};
    for (const NodeId node : {1, 2, 3}) {
      group.configuration.voters.push_back({world.NewReplicaId(), node});
    }
    const auto create = [&](NodeId node, std::optional<absl::Status>* created) {
      group.replica = group.configuration.voters[node - 1].replica;
      world.machine(node).runtime->CreateGroup(
          group, [created](const absl::Status& status) { *created = status; });
    };
    std::optional<absl::Status> first, second, third;
    create(1, &first);
    create(2, &second);
    const auto leads = [&](NodeId node) {
      const auto replica = world.machine(node).runtime->Find(2);
      return replica != nullptr && replica->view().role == Role::kLeader;
    };
    for (int i = 0; i < 1'000'000 && !leads(1) && !leads(2); ++i) ASSERT_TRUE(simulation.Step());
    for (int i = 0; i < steps; ++i) ASSERT_TRUE(simulation.Step());
    create(3, &third);
    simulation.RunFor(milliseconds(500));
    waited += third.has_value() ? 0 : 1;
    simulation.RunFor(seconds(5));
    ASSERT_TRUE(third.has_value());
    EXPECT_TRUE(third->ok()) << *third << " after " << steps << " steps";
    EXPECT_FALSE(world.machine(3).runtime->Find(2)->view().unfillable);
  }
  EXPECT_GT(waited, 0) << "it never met one";
}

TEST_F(LatePlanTest, WhatHasNoLogIsDestroyed) {
  Runtime& runtime = *world_.machine(3).runtime;
  std::optional<absl::Status> destroyed;
  runtime.DestroyUnfitReplica(2, runtime.Find(2)->id(),
                              [&](const absl::Status& status) { destroyed = status; });
  Run(seconds(1));
  EXPECT_TRUE(destroyed.has_value() && destroyed->ok());
  EXPECT_EQ(runtime.Find(2), nullptr);
}

// A crash anywhere in it leaves what can be completed by the plan, and never a voter without its
// first position.
TEST_F(LatePlanTest, APowerCutWhileAPlanFillsAStubLeavesOneThatThePlanStillFills) {
  for (uint64_t operations = 1; operations <= 20; ++operations) {
    ASSERT_TRUE(world_.machine(3).up());
    const bool was_stub = world_.machine(3).runtime->log().Group(2)->is_stub();
    world_.machine(3).disk->CrashAfter(operations);
    const absl::Status created = Create(3);
    EXPECT_TRUE(was_stub || absl::IsAlreadyExists(created)) << created;
    Run(seconds(10));  // the watch of the world starts the machine again
  }
  if (!world_.machine(3).up()) world_.Start(3);
  Create(3).IgnoreError();
  Run(seconds(10));
  const auto voter = world_.machine(3).runtime->Find(2);
  ASSERT_NE(voter, nullptr);
  EXPECT_GT(voter->view().applied, 1u);
  EXPECT_EQ(world_.violation(), "");
}

}  // namespace
}  // namespace ringleader::replication
