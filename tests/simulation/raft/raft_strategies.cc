#include "tests/simulation/raft/raft_strategies.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "replication/raft/configuration.h"
#include "replication/transport/transport.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {

using replication::Configuration;
using replication::Index;
using replication::Lane;
using replication::LaneMethod;
using replication::Member;
using replication::ReplicaView;
using replication::Role;
using replication::Term;

namespace {

// Fine enough for what has to come between two messages.
constexpr Duration kStepPeriod = std::chrono::microseconds(500);

std::set<NodeId> NodesOf(const std::vector<Member>& members) {
  std::set<NodeId> nodes;
  for (const Member& member : members) nodes.insert(member.node);
  return nodes;
}

}  // namespace

Strategies::Strategies(World& world, Workload& workload, const StrategyOptions& options)
    : world_(world),
      workload_(workload),
      options_(options),
      random_(world.simulation().random().Fork()) {}

void Strategies::Start() {
  if (options_.every_max > Duration(0)) Next();
}

void Strategies::Next() {
  world_.simulation().At(Some(options_.every_max), [this] {
    if (healed_) return;
    if (steps_.empty()) Choose();
    if (steps_.empty()) Next();  // there was no place for it
  });
}

void Strategies::Choose() {
  const std::optional<Scene> scene = FindScene();
  if (!scene.has_value()) return;
  switch (random_.Below(14)) {
    case 0:
    case 1:
      return StaleLeader(*scene);
    case 2:
    case 3:
      return scene->others.size() == 2 ? OlderTerm(*scene) : LateAcknowledgement(*scene);
    case 4:
      return UnreadableHistory(*scene);
    case 5:
      return HeardAgain(*scene);
    case 6:
      return ForgottenLog(*scene);
    case 7:
    case 8:
      return UnreadableTail(*scene);
    case 9:
      return UnrecordedPromise(*scene);
    case 10:
    case 11:
      return ReplaceLeader(*scene);
    default:
      return SoleHolder(*scene);
  }
}

std::optional<Strategies::Scene> Strategies::FindScene() {
  const auto groups = world_.groups();
  Scene scene{.group = groups[random_.Below(groups.size())]};
  scene.leader = world_.LeaderOf(scene.group);
  if (scene.leader == 0) return std::nullopt;
  const ReplicaView view = world_.machine(scene.leader).runtime->Find(scene.group)->view();
  scene.term = view.term;
  if (view.configuration.joint()) return std::nullopt;
  scene.others = NodesOf(view.configuration.voters);
  if (scene.others.erase(scene.leader) == 0) return std::nullopt;
  for (const NodeId node : scene.others) {
    if (!View(node, scene.group).has_value()) return std::nullopt;
  }
  return scene;
}

void Strategies::Perform(const std::string& name, std::vector<Step> steps) {
  CHECK(steps_.empty());
  Count(absl::StrCat("strategy ", name));
  name_ = name;
  steps_ = std::move(steps);
  step_ = 0;
  Watch(++performance_, Duration(0));
}

void Strategies::Watch(uint64_t performance, Duration waited) {
  const Step& step = steps_[step_];
  const Duration wait = step.is_so ? kStepPeriod : step.at_most;
  world_.simulation().At(wait, [this, performance, waited = waited + wait] {
    if (healed_ || performance != performance_) return;
    const Step& now = steps_[step_];
    if (now.is_so && !now.is_so()) {
      if (waited < now.at_most) return Watch(performance, waited);
      return Finish(absl::StrCat("given up at step ", step_));
    }
    const std::function<void()> then = now.then;  // it may end the performance, steps and all
    if (then) then();
    if (performance != performance_) return;  // it could not be done
    if (++step_ == steps_.size()) return Finish("carried out");
    Watch(performance, Duration(0));
  });
}

void Strategies::Finish(const std::string& how) {
  Count(absl::StrCat("strategy ", name_, ": ", how));
  steps_.clear();
  changes_members_ = false;
  ++performance_;
  workload_.Release();
  world_.network().MendLinks();
  for (const NodeId node : std::exchange(asleep_, {})) world_.Resume(node);
  for (const auto& [node, machine] : world_.machines()) world_.HangPromiseRecord(node, false);
  if (!healed_) Next();
}

void Strategies::Heal() {
  healed_ = true;
  if (!steps_.empty()) Finish("ended with the faults");
}

// The old voters are parted so that some hold their majority without the leader and the leader and
// the rest hold that of the new ones.
void Strategies::BeforeChange(GroupId group, NodeId leader,
                              const std::vector<Member>& next_voters) {
  if (options_.every_max == Duration(0) || !steps_.empty()) return;
  const ReplicaView view = world_.machine(leader).runtime->Find(group)->view();
  const Nodes old = NodesOf(view.configuration.voters);
  const Nodes next = NodesOf(next_voters);
  if (random_.Chance(0.5)) return WipeNewcomer(group, leader, old, next);
  if (CanLoseSuccessor(leader, old, next) && random_.Chance(0.7)) {
    return LoseSuccessor(group, leader, old, next);
  }
  const Nodes leaving = Without(Without(old, next), {leader});
  const Nodes staying = Without(Without(old, leaving), {leader});
  const size_t old_majority = old.size() / 2 + 1;
  if (leaving.empty() || leaving.size() > old_majority) return;
  Nodes those = SomeOf(staying, old_majority - leaving.size());
  those.insert(leaving.begin(), leaving.end());
  Nodes these = Without(next, those);
  these.insert(leader);
  if (those.size() < old_majority || these.size() < next.size() / 2 + 1) return;
  // What is under way before the change begins goes on being acknowledged.
  for (const NodeId node : these) CutAppends(node, those);
  const Term term = view.term;
  const auto is_proposed = [this, group, leader, before = view.configuration_index] {
    const auto now = View(leader, group);
    return now.has_value() && now->configuration_index > before;
  };
  const auto others_lead = [this, group, those, term] {
    return LeaderAmong(those, group, term, /*serving=*/true) != 0;
  };
  // Half of the time both sides hold an election, of the same term.
  const Nodes standing = SomeOf(Without(these, {leader}), random_.Below(2));
  const auto part = [this, group, leader, these, those, standing] {
    Separate(these, those);
    for (const NodeId node : standing) HandOver(group, leader, node);
  };
  Perform("split members",
          {{std::chrono::milliseconds(100), is_proposed, nullptr},
           {DrawDuration(random_, std::chrono::microseconds(100), std::chrono::milliseconds(300)),
            nullptr, part},
           {std::chrono::seconds(4), others_lead, nullptr},
           {Some(std::chrono::milliseconds(500)), nullptr, nullptr}});
}

// Of three voters one is replaced, and one that stays may lose its disk.
bool Strategies::CanLoseSuccessor(NodeId leader, const Nodes& old, const Nodes& next) const {
  if (!options_.wipes || old.size() != 3 || Without(next, old).size() != 1) return false;
  const Nodes others = Without(old, {leader});
  return std::any_of(others.begin(), others.end(),
                     [&](NodeId node) { return next.contains(node) && world_.MayHarm(node); });
}

// The change reaches nobody, and neither does the first entry of the next leader, whose disk is
// lost then: who is left needs the vote of the learner that the change makes a voter.
void Strategies::LoseSuccessor(GroupId group, NodeId leader, const Nodes& old, const Nodes& next) {
  const ReplicaView view = world_.machine(leader).runtime->Find(group)->view();
  const Nodes others = Without(old, {leader});
  CutAppends(leader, old);
  CutAppends(leader, next);
  const auto is_proposed = [this, group, leader, before = view.configuration_index] {
    const auto now = View(leader, group);
    return now.has_value() && now->configuration_index > before;
  };
  const auto part = [this, leader, others] {
    Isolate(leader);
    for (const NodeId node : others) CutAppends(node, others);
  };
  const auto successor = [this, group, others, term = view.term] {
    return LeaderAmong(others, group, term, /*serving=*/false);
  };
  const auto lose = [this, successor, next] {
    const NodeId lost = successor();
    if (lost == 0 || !next.contains(lost) || !world_.MayHarm(lost)) return Finish("not this one");
    Count("wiped disk");
    world_.Wipe(lost);
    world_.StartLater(lost, Some(std::chrono::milliseconds(300)));
  };
  // Its entry has to be on the learner's disk, if it is sent there at all.
  const Duration synced = std::chrono::milliseconds(20) + 4 * world_.options().sync_time_max;
  Perform("lost successor", {{std::chrono::milliseconds(100), is_proposed, part},
                             {kElectedWithin, [successor] { return successor() != 0; }, nullptr},
                             {synced + Some(std::chrono::milliseconds(100)), nullptr, lose}});
}

// What is committed is with the leader and a new voter, whose disk is lost. The leader restarts
// with a state in which that one is a learner; filled by this, it would elect the third, which
// lacks it.
void Strategies::WipeNewcomer(GroupId group, NodeId leader, const Nodes& old, const Nodes& next) {
  const Nodes joining = Without(next, old);
  if (!options_.wipes || old.size() != 3 || joining.size() != 1 || !next.contains(leader)) return;
  const NodeId newcomer = *joining.begin();
  if (!world_.MayHarm(newcomer)) return;
  const NodeId third = *Without(next, {leader, newcomer}).begin();
  const auto is_changed = [this, group, third, before = View(leader, group)->configuration_index] {
    const auto view = View(third, group);
    return view.has_value() && view->configuration_index > before && !view->configuration.joint();
  };
  const auto write = [this, group, leader, third] {
    CutAppends(leader, {third});
    workload_.Flood(group, leader, 1);
  };
  const auto is_committed = [this, group, leader, third] {
    const auto view = View(leader, group);
    return view.has_value() && view->applied > LastOf({third}, group);
  };
  const auto wipe = [this, leader, newcomer] {
    if (!world_.MayHarm(newcomer)) return Finish("another machine was harmed meanwhile");
    Count("wiped disk");
    world_.Wipe(newcomer);
    world_.StartLater(newcomer, Some(std::chrono::milliseconds(300)));
    Restart(leader, /*power=*/false);
    // So that the next step comes between a snapshot and the entries behind it.
    world_.network().SlowLink(newcomer, leader, std::chrono::milliseconds(5));
  };
  const auto was_offered = [this, group, newcomer] {
    const auto view = View(newcomer, group);
    return view.has_value() && (view->unfillable || view->last > 0);
  };
  Perform("wiped newcomer", {{std::chrono::seconds(1), is_changed, write},
                             {std::chrono::seconds(1), is_committed, wipe},
                             {kElectedWithin, was_offered, [this, leader] { Isolate(leader); }},
                             {std::chrono::seconds(3), nullptr, nullptr}});
}

// --- What is seen and done ----------------------------------------------------------------------

std::optional<ReplicaView> Strategies::View(NodeId node, GroupId group) {
  const Machine& machine = world_.machine(node);
  if (!machine.up()) return std::nullopt;
  const auto replica = machine.runtime->Find(group);
  if (replica == nullptr) return std::nullopt;
  return replica->view();
}

Index Strategies::LastOf(const Nodes& nodes, GroupId group) {
  Index last = 0;
  for (const NodeId node : nodes) {
    const auto view = View(node, group);
    if (view.has_value()) last = std::max(last, view->last);
  }
  return last;
}

NodeId Strategies::LeaderAmong(const Nodes& nodes, GroupId group, Term above, bool serving) {
  for (const NodeId node : nodes) {
    const auto view = View(node, group);
    if (view.has_value() && view->role == Role::kLeader && view->term > above &&
        (view->serving || !serving)) {
      return node;
    }
  }
  return 0;
}

void Strategies::Separate(const Nodes& these, const Nodes& those) {
  for (const NodeId one : these) {
    for (const NodeId other : those) {
      world_.network().Cut(one, other);
      world_.network().Cut(other, one);
    }
  }
}

void Strategies::Isolate(NodeId node) {
  Nodes all;
  for (const auto& [other, machine] : world_.machines()) all.insert(other);
  Separate({node}, Without(std::move(all), {node}));
}

void Strategies::HandOver(GroupId group, NodeId from, NodeId to) {
  const auto view = View(from, group);
  if (!view.has_value()) return;
  for (const Member& voter : view->configuration.voters) {
    if (voter.node != to) continue;
    world_.machine(from).runtime->Find(group)->Transfer(voter.replica, [](const absl::Status&) {});
  }
}

void Strategies::CutAppends(NodeId from, const Nodes& to) {
  for (const NodeId node : to) world_.network().Cut(from, node, LaneMethod(Lane::kAppend));
}

Duration Strategies::SlowAnswers(const Scene& scene, Duration least, Duration most) {
  const Duration longer = DrawDuration(random_, least, most);
  for (const NodeId node : scene.others) world_.network().SlowLink(node, scene.leader, longer);
  return longer;
}

Strategies::Nodes Strategies::SomeOf(const Nodes& nodes, size_t count) {
  std::vector<NodeId> left(nodes.begin(), nodes.end());
  Nodes some;
  while (some.size() < count && !left.empty()) {
    const auto chosen = left.begin() + static_cast<ptrdiff_t>(random_.Below(left.size()));
    some.insert(*chosen);
    left.erase(chosen);
  }
  return some;
}

Strategies::Nodes Strategies::Without(Nodes nodes, const Nodes& some) {
  for (const NodeId node : some) nodes.erase(node);
  return nodes;
}

}  // namespace ringleader::simulation
