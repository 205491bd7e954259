#include "node/membership/child_creator.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

// A follower applies the seal after its leader.
constexpr Duration kChildPollPause = std::chrono::milliseconds(10);
constexpr int kChildPollsMax = 100;

}  // namespace

void ChildCreator::Create(const coordinator::v1::CreateReplica& directive,
                          replication::NewGroup group) {
  if (!under_way_.insert(group.group).second) return;
  runtime_.ExpectGroup(group.group, true);
  group.first.index = directive.split().seal_index() + 1;
  group.staged_state = runtime_.StagingDirectory(absl::StrCat("child.", group.group));
  const ChildPlan plan{.parent = directive.split().parent(),
                       .range = {directive.first_token(), directive.last_token()},
                       .first = {.last = group.first, .configuration = group.configuration}};
  Stage({plan, std::move(group), directive.campaigns()});
}

void ChildCreator::Stage(Job job) {
  const std::shared_ptr<replication::Replica> parent = runtime_.Find(job.plan.parent);
  if (parent == nullptr)
    return End(job, absl::NotFoundError("its parent has no open replica on this node"));
  // The range serves nothing meanwhile, so the followers must not wait for ticks. At the leader, a
  // quorum read sends them the commit index of the seal.
  parent->QuorumRead([](const absl::StatusOr<replication::Index>&) {});
  parent->ApplyGathered();
  parent->applier().Post([this, staging = std::move(job)]() mutable {
    const Partition* const partition = registry_.Open(staging.plan.parent);
    const absl::Status status =
        partition == nullptr ? absl::UnavailableError("its parent has no state on this node")
                             : partition->StageChild(staging.plan, staging.group.staged_state);
    executor_.Post([this, staged = std::move(staging), status]() mutable {
      Staged(std::move(staged), status);
    });
  });
}

// The plan file shows that the replica may have existed, even if the log forgets.
void ChildCreator::Staged(Job job, absl::Status status) {
  if (absl::IsUnavailable(status) && ++job.attempts < kChildPollsMax) {
    executor_.PostAfter(kChildPollPause,
                        [this, again = std::move(job)]() mutable { Stage(std::move(again)); });
    return;
  }
  replication::NewGroup& group = job.group;
  group.is_first_attempt = !factory_.MayHavePlan(group.group, group.replica);
  if (status.ok()) status = factory_.SavePlan(group.group, group.replica, job.plan.range);
  if (!status.ok()) return End(job, status);
  runtime_.CreateGroup(group, [this, job](const absl::Status& created) {
    executor_.Post([this, job, created] { End(job, created); });
  });
}

void ChildCreator::End(const Job& job, const absl::Status& status) {
  const replication::GroupId group = job.group.group;
  RemoveRecursively(file_system_, job.group.staged_state).IgnoreError();
  runtime_.ExpectGroup(group, false);
  under_way_.erase(group);
  if (status.ok()) {
    RARE_BRANCH("split: a child is created");
    LogInfo("partition ", group, " was created by a split of partition ", job.plan.parent);
    if (job.campaigns) Campaign(group, kChildPollsMax);
  } else if (!absl::IsAlreadyExists(status)) {
    LogWarning("partition ", group, " was not created: ", status.ToString());
  }
}

// The other voters drop the requests that arrive before they exist.
void ChildCreator::Campaign(replication::GroupId group, int attempts_left) {
  const std::shared_ptr<replication::Replica> replica = runtime_.Find(group);
  if (replica == nullptr || attempts_left == 0 || replica->view().leader.node != 0) return;
  replica->Campaign();
  executor_.PostAfter(kChildPollPause,
                      [this, group, attempts_left] { Campaign(group, attempts_left - 1); });
}

}  // namespace ringleader
