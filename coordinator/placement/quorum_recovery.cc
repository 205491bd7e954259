#include "coordinator/placement/quorum_recovery.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::coordinator {
namespace {

bool IsNodeAlive(const Metadata& metadata, uint64_t node) {
  const v1::NodeRecord* record = metadata.FindNode(node);
  return record != nullptr && record->node().alive();
}

const v1::ReplicaReport* ReportOn(const Observations& seen, uint64_t node, uint64_t partition) {
  const auto host = seen.find(node);
  if (host == seen.end()) return nullptr;
  const auto report = host->second.replicas.find(partition);
  return report == host->second.replicas.end() ? nullptr : &report->second;
}

absl::Status CheckNodesAreKnown(const Metadata& metadata, const Observations& seen) {
  for (const auto& [id, record] : metadata.nodes()) {
    const auto host = seen.find(id);
    if (!record.node().alive() ||
        (host != seen.end() && host->second.complete && !host->second.hung_up))
      continue;
    return absl::UnavailableError(absl::StrCat("it is not known yet whether node ", id,
                                               " is alive; try again in a few seconds"));
  }
  return absl::OkStatus();
}

// Returns the node of every replica that may be a member, by replica id.
std::map<uint64_t, uint64_t> PossibleMembers(const v1::PartitionRecord& record) {
  std::map<uint64_t, uint64_t> members;
  for (const v1::Replica& replica : record.wish()) members[replica.id()] = replica.node();
  if (record.move().add_replica() != 0)
    members[record.move().add_replica()] = record.move().add_node();
  return members;
}

std::string HowToGiveUp(uint64_t partition) {
  return absl::StrCat(" To give that data up instead, move groups/", partition,
                      ".* out of the node's data directory and restart the node.");
}

// Only the node can know that a replica's data is gone.
std::string CureOf(const v1::ReplicaReport& report) {
  if (report.failure().empty() || report.state_missing()) return "";
  // The failure of a closed replica begins with its status code.
  if (report.failure().starts_with("RESOURCE_EXHAUSTED"))
    return "Provide what it lacks. Its data is intact, and it then opens by itself.";
  return "Repair the disk, the files or their permissions, and restart the node." +
         HowToGiveUp(report.partition());
}

// Describes a member whose node's log does not know it, although that node has files which no open
// replica uses.
v1::Survivor SurvivorWithoutLog(uint64_t node, uint64_t replica, uint64_t partition) {
  v1::Survivor survivor;
  survivor.set_node(node);
  survivor.set_replica(replica);
  survivor.set_trouble("its log is missing, but the node still has files of replicas");
  survivor.set_cure(absl::StrCat(
      "If log/ is on a disk of its own, mount that and restart the node. To give the data up "
      "instead, move all directories that the node does not use out of groups/, such as ",
      partition, ".", replica, "."));
  return survivor;
}

v1::Survivor SurvivorOf(uint64_t node, const v1::ReplicaReport& report) {
  v1::Survivor survivor;
  survivor.set_node(node);
  survivor.set_replica(report.replica());
  survivor.set_last_term(report.leads() ? report.term() : report.last_term());
  survivor.set_last_index(report.leads() ? report.commit() : report.last_index());
  survivor.set_usable(survivor.last_index() > 0 &&
                      (report.outdated() || report.forked() || report.failure().empty()));
  if (report.forked()) {
    survivor.set_trouble("the history from before the fork");
  } else if (report.outdated()) {
    survivor.set_trouble("an older copy, or a shortened log");
  } else if (!survivor.usable()) {
    survivor.set_trouble(report.failure().empty() ? "it is empty" : report.failure());
    survivor.set_cure(CureOf(report));
  } else if (report.lost_end()) {
    survivor.set_trouble("the end of its log is unreadable");
  }
  return survivor;
}

// Returns the usable survivor with the most advanced log, or null.
const v1::Survivor* MostAdvanced(const v1::GroupRecovery& group) {
  const auto position = [](const v1::Survivor& survivor) {
    return std::pair(survivor.last_term(), survivor.last_index());
  };
  const v1::Survivor* best = nullptr;
  for (const v1::Survivor& survivor : group.survivors()) {
    if (survivor.usable() && (best == nullptr || position(survivor) > position(*best)))
      best = &survivor;
  }
  return best;
}

// The state of one partition without a leader.
struct Wreck {
  v1::GroupRecovery group;
  std::set<uint64_t> dead_nodes;
  size_t voters = 0;
  size_t healthy_voters = 0;
  bool members_differ = false;       // a survivor has members that the metadata does not record
  bool is_change_stalled = false;    // a majority of those members needs a voter without a log
  bool is_change_witnessed = false;  // each of their majorities includes a healthy survivor
  uint64_t term = 0;
  uint64_t configuration_version = 0;

  // A healthy majority elects a leader by itself. If it has not, an election is under way or the
  // network is at fault, and a recovery could lose writes needlessly.
  bool CanHeal() const {
    return healthy_voters > voters / 2 && (!members_differ || dead_nodes.empty()) &&
           !is_change_stalled;
  }
  size_t Witnesses() const { return !members_differ || is_change_witnessed ? healthy_voters : 0; }
};

// Judges the voters that the most advanced log names, while all their nodes are alive.
void InspectChange(const Observations& seen, const v1::Partition& partition, Wreck& wreck) {
  const v1::Survivor* const best = MostAdvanced(wreck.group);
  if (best == nullptr) return;
  size_t voters = 0;
  size_t with_log = 0;
  size_t healthy = 0;
  for (const v1::Replica& member : ReportOn(seen, best->node(), partition.id())->members()) {
    if (!member.voter()) continue;
    ++voters;
    const v1::ReplicaReport* const report = ReportOn(seen, member.node(), partition.id());
    if (report == nullptr || report->replica() != member.id() || report->needs_replacement())
      continue;
    // A replica that is being opened or rebuilt will vote again.
    if (report->last_index() > 0 || !report->failure().empty()) ++with_log;
    healthy += std::ranges::count_if(wreck.group.survivors(), [&](const v1::Survivor& survivor) {
      return survivor.replica() == member.id() && survivor.trouble().empty();
    });
  }
  wreck.is_change_stalled = voters > 0 && with_log <= voters / 2;
  // One change takes two versions. After more, unknown voters may have committed entries.
  wreck.is_change_witnessed = wreck.is_change_stalled && 2 * healthy >= voters &&
                              wreck.configuration_version <= partition.epoch() + 2;
}

Wreck Inspect(const Metadata& metadata, const Observations& seen,
              const v1::PartitionRecord& record) {
  const v1::Partition& partition = record.partition();
  Wreck wreck;
  wreck.term = std::max(partition.leader_term(), record.recovery().force().term());
  wreck.configuration_version =
      std::max(partition.epoch(), record.recovery().force().configuration_version());
  wreck.group.set_partition(partition.id());
  wreck.group.set_forked(record.dispute().forked());
  wreck.voters = std::ranges::count_if(partition.replicas(), &v1::Replica::voter);
  for (const auto& [replica, node] : PossibleMembers(record)) {
    if (!IsNodeAlive(metadata, node)) {
      wreck.dead_nodes.insert(node);
      continue;
    }
    const v1::ReplicaReport* report = ReportOn(seen, node, partition.id());
    if (report == nullptr && seen.at(node).space.quarantine() > 0 &&
        FindReplica(partition.replicas(), replica) != nullptr)
      *wreck.group.add_survivors() = SurvivorWithoutLog(node, replica, partition.id());
    if (report == nullptr || report->replica() != replica) continue;
    const v1::Survivor& survivor = *wreck.group.add_survivors() = SurvivorOf(node, *report);
    const v1::Replica* member = FindReplica(partition.replicas(), replica);
    if (survivor.trouble().empty() && member != nullptr && member->voter()) ++wreck.healthy_voters;
    if (report->forked()) wreck.group.set_forked(true);
    wreck.members_differ |= report->joint() || report->configuration_version() > partition.epoch();
    wreck.term = std::max(wreck.term, report->term());
    wreck.configuration_version =
        std::max(wreck.configuration_version, report->configuration_version());
    if (report->promised_index() > report->last_index()) {
      wreck.group.set_doubtful_through(
          std::max(wreck.group.doubtful_through(), report->promised_index()));
    }
  }
  if (wreck.members_differ && wreck.dead_nodes.empty()) InspectChange(seen, partition, wreck);
  return wreck;
}

// Either history has writes that the other lacks.
void ChooseHistory(uint64_t keep_node, v1::GroupRecovery& group) {
  group.set_loss(v1::GroupRecovery::LOSS_RECENT);
  for (const v1::Survivor& survivor : group.survivors()) {
    if (survivor.node() == keep_node && survivor.usable()) group.set_chosen_node(keep_node);
  }
}

// Spreads the recreated partitions over the live nodes. Returns 0 if there is none.
uint64_t NodeForEmptyPartition(const Metadata& metadata, uint64_t partition) {
  std::vector<uint64_t> nodes;
  for (const auto& [id, record] : metadata.nodes()) {
    if (record.node().alive() && record.node().state() == v1::NODE_STATE_UP) nodes.push_back(id);
  }
  return nodes.empty() ? 0 : nodes[partition % nodes.size()];
}

v1::RecoverPartitions::Choice ChoiceFor(const v1::PartitionRecord& record, const Wreck& wreck) {
  v1::RecoverPartitions::Choice choice;
  choice.set_expected_plan_version(record.plan_version());
  v1::PartitionRecovery& recovery = *choice.mutable_recovery();
  recovery.set_node(wreck.group.chosen_node());
  recovery.set_creates(wreck.group.loss() == v1::GroupRecovery::LOSS_ALL);
  v1::ForceReplica& force = *recovery.mutable_force();
  force.set_partition(record.partition().id());
  force.set_term(wreck.term + kRecoveryMargin);
  force.set_configuration_version(wreck.configuration_version + kRecoveryMargin);
  for (const v1::Survivor& survivor : wreck.group.survivors()) {
    if (survivor.node() == recovery.node() && survivor.usable())
      force.set_replica(survivor.replica());
  }
  return choice;
}

}  // namespace

void ChooseSurvivor(size_t voters, size_t witnesses, v1::GroupRecovery* group) {
  const v1::Survivor* const best = MostAdvanced(*group);
  const size_t majority = voters / 2 + 1;
  const bool loses_nothing = best != nullptr && witnesses + majority > voters;
  const auto is_unreadable = [](const v1::Survivor& each) { return !each.cure().empty(); };
  if (!loses_nothing && std::ranges::any_of(group->survivors(), is_unreadable))
    return group->set_unreadable(true);
  if (best == nullptr) return group->set_loss(v1::GroupRecovery::LOSS_ALL);
  group->set_chosen_node(best->node());
  group->set_loss(loses_nothing ? v1::GroupRecovery::LOSS_NONE : v1::GroupRecovery::LOSS_RECENT);
}

absl::StatusOr<RecoveryPlan> PlanRecovery(const Metadata& metadata, const Observations& seen,
                                          bool discard_lost, uint64_t keep_node) {
  if (absl::Status known = CheckNodesAreKnown(metadata, seen); !known.ok()) return known;
  RecoveryPlan plan;
  std::set<uint64_t> lost;
  for (const auto& [id, record] : metadata.partitions()) {
    uint64_t leader = 0;
    const bool has_leader = Balancer::LeaderReport(metadata, seen, id, &leader) != nullptr;
    if (record.has_recovery() && IsNodeAlive(metadata, record.recovery().node())) continue;
    Wreck wreck = Inspect(metadata, seen, record);
    const bool is_forming = record.partition().leader_term() == 0 && wreck.dead_nodes.empty();
    if (wreck.group.forked()) {
      ChooseHistory(keep_node, wreck.group);
    } else {
      if (has_leader || wreck.CanHeal() || is_forming) continue;
      ChooseSurvivor(wreck.voters, wreck.Witnesses(), &wreck.group);
      if (wreck.group.loss() == v1::GroupRecovery::LOSS_ALL && discard_lost)
        wreck.group.set_chosen_node(NodeForEmptyPartition(metadata, id));
    }
    if (wreck.group.chosen_node() != 0) {
      lost.insert(wreck.dead_nodes.begin(), wreck.dead_nodes.end());
      *plan.command.add_partitions() = ChoiceFor(record, wreck);
    }
    *plan.description.add_groups() = std::move(wreck.group);
  }
  plan.command.mutable_lost_nodes()->Add(lost.begin(), lost.end());
  *plan.description.mutable_lost_nodes() = plan.command.lost_nodes();
  return plan;
}

void DriveRecovery(const Metadata& metadata, const Observations& seen,
                   const v1::PartitionRecord& record, Decision& decision) {
  const v1::PartitionRecovery& recovery = record.recovery();
  const v1::ForceReplica& force = recovery.force();
  const v1::ReplicaReport* report = ReportOn(seen, recovery.node(), force.partition());
  if (report == nullptr && recovery.creates()) {
    v1::CreateReplica& create = *decision.orders[recovery.node()].add_create();
    create.set_partition(force.partition());
    create.set_replica(force.replica());
    create.set_first_token(record.partition().first_token());
    create.set_last_token(record.partition().last_token());
    *create.add_voters() = *FindReplica(record.wish(), force.replica());
    v1::PartitionPlan plan;
    plan.set_formation(metadata.plan().formation());
    plan.set_partition(force.partition());
    plan.set_plan_version(record.plan_version());
    create.set_plan(plan.SerializeAsString());
  }
  if (report == nullptr || report->replica() != force.replica()) return;
  if (report->configuration_version() < force.configuration_version()) {
    *decision.orders[recovery.node()].add_force() = force;
  } else if (report->leads()) {
    v1::EndMove& finish = *decision.commands.emplace_back().mutable_finish_recovery();
    finish.set_partition(force.partition());
    finish.set_expected_plan_version(record.plan_version());
  }
}

}  // namespace ringleader::coordinator
