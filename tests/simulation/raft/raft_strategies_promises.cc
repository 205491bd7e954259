// Voters whose promise records hang: they answer, vote and take entries, and confirm no round. What
// a new leader is told of earlier leaders' rounds has to be true all the same (World::Leads).
#include <algorithm>
#include <utility>

#include "replication/lease/promise_record.h"
#include "tests/simulation/raft/raft_strategies.h"

namespace ringleader::simulation {

// Of three voters the leader is replaced by a learner. Until then it leads by what `confirming`
// promises; the other two are a majority of the new voters, and promise nothing.
struct Strategies::Succession {
  Scene scene;
  NodeId confirming = 0;
  NodeId silent = 0;
  NodeId joining = 0;
};

Duration Strategies::HangPromiseRecords(const Nodes& nodes) {
  for (const NodeId node : nodes) world_.HangPromiseRecord(node, true);
  return replication::PromiseRecord::kAhead + std::chrono::milliseconds(200) +
         Some(std::chrono::milliseconds(500));
}

// The next processes know no more than the records say.
void Strategies::UnrecordedPromise(const Scene& scene) {
  const auto restart = [this, scene] {
    IsolateAndAsk(scene);
    for (const NodeId node : scene.others) {
      if (world_.machine(node).up()) Restart(node, /*power=*/false);
    }
  };
  Perform("unrecorded promise", {{HangPromiseRecords(scene.others), nullptr, restart},
                                 {kElectedWithin, OthersLead(scene), nullptr}});
}

void Strategies::ReplaceLeader(const Scene& scene) {
  replication::Configuration next = View(scene.leader, scene.group)->configuration;
  if (scene.others.size() != 2 || next.learners.empty()) return;
  const NodeId silent = *SomeOf(scene.others, 1).begin();
  const Succession cast{.scene = scene,
                        .confirming = *Without(scene.others, {silent}).begin(),
                        .silent = silent,
                        .joining = next.learners.front().node};
  // One that was a voter and has lost its log must not become one again (rule 11).
  if (world_.machine(cast.joining).harmed) return;
  std::swap(next.learners.front(),
            *std::find_if(next.voters.begin(), next.voters.end(),
                          [&](const auto& voter) { return voter.node == scene.leader; }));
  std::sort(next.voters.begin(), next.voters.end());
  std::sort(next.learners.begin(), next.learners.end());
  const auto propose = [this, cast, next] {
    const auto view = View(cast.scene.leader, cast.scene.group);
    if (!view.has_value() || view->term != cast.scene.term ||
        view->configuration.version != next.version || world_.machine(cast.joining).harmed) {
      return Finish("the group has changed meanwhile");
    }
    const auto leader = world_.machine(cast.scene.leader).runtime->Find(cast.scene.group);
    world_.demoted().insert(leader->id());
    leader->ChangeMembers(
        next.voters, next.learners, [](const auto&) {}, next.version);
  };
  changes_members_ = true;
  const Step change{HangPromiseRecords({cast.silent, cast.joining}), nullptr, propose};
  random_.Chance(0.3) ? SilentSuccessors(cast, change) : PassedOn(cast, change);
}

// The change is committed without who confirmed the last rounds, and then the leader is gone too.
// Had it ended, the two that are left would elect one of them.
void Strategies::SilentSuccessors(const Succession& cast, Step change) {
  const Duration committed = std::chrono::milliseconds(50) + 6 * world_.options().sync_time_max;
  const auto is_proposed = [this, scene = cast.scene] {
    const auto view = View(scene.leader, scene.group);
    return view.has_value() && view->configuration.joint();
  };
  Perform("silent successors", {std::move(change),
                                {std::chrono::milliseconds(100), is_proposed,
                                 [this, cast] { Isolate(cast.confirming); }},
                                {committed, nullptr, [this, cast] { Isolate(cast.scene.leader); }},
                                {Some(std::chrono::seconds(2)), nullptr, nullptr}});
}

// The silent voter leads next, ends the change by the one round that it gets, and hands over to the
// one that joins: nobody else can tell that one of the first leader's rounds.
void Strategies::PassedOn(const Succession& cast, Step change) {
  const GroupId group = cast.scene.group;
  const auto joint_is = [this, cast, group](bool joint) {
    return [this, cast, group, joint] {
      const auto view = View(cast.silent, group);
      return view.has_value() && view->configuration.joint() == joint;
    };
  };
  const auto leads = [this, cast, group](NodeId node) {
    return [this, cast, group, node] {
      return LeaderAmong({node}, group, cast.scene.term, /*serving=*/true) != 0;
    };
  };
  const auto hand_over = [this, cast, group] { HandOver(group, cast.scene.leader, cast.silent); };
  const auto record = [this, cast] {
    // So that the next step comes between two rounds.
    world_.network().SlowLink(cast.silent, cast.confirming, std::chrono::milliseconds(5));
    world_.HangPromiseRecord(cast.silent, false);
  };
  const auto hand_on = [this, cast, group] {
    Isolate(cast.confirming);
    HandOver(group, cast.silent, cast.joining);
  };
  Perform("passed on", {std::move(change),
                        {std::chrono::seconds(1), joint_is(true), hand_over},
                        {std::chrono::seconds(1), leads(cast.silent), record},
                        {std::chrono::seconds(1), joint_is(false), hand_on},
                        {std::chrono::seconds(1), leads(cast.joining), nullptr}});
}

}  // namespace ringleader::simulation
