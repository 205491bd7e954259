// What is asked of a cluster when its faults are over.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "coordinator/placement/placement.h"
#include "model/codec/key_codec.h"
#include "tests/simulation/checkers/voters_in_doubt.h"
#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kAnswerWithin = std::chrono::seconds(5);

class OneAnswer : public CallHandler {
 public:
  struct Answer {
    std::string message;
    std::optional<absl::Status> end;
  };
  explicit OneAnswer(std::shared_ptr<Answer> answer) : answer_(std::move(answer)) {}
  void OnMessage(std::string message) override { answer_->message = std::move(message); }
  void OnEnd(const absl::Status& status) override { answer_->end = status; }

 private:
  const std::shared_ptr<Answer> answer_;
};

// By dealing replicas to the zones in turn, and not by the planner's ZoneCap, which is under test.
size_t FewestInFullestZone(const std::vector<coordinator::PlacementNode>& nodes, size_t replicas) {
  if (nodes.size() < replicas) return 0;
  std::map<std::string, size_t> dealt;
  std::vector<size_t> turns;
  for (const auto& node : nodes) turns.push_back(++dealt[node.zone]);
  std::sort(turns.begin(), turns.end());
  return turns[replicas - 1];
}

}  // namespace

bool ClusterWorld::StandsStillInDoubt(absl::string_view table, const AttributeValue& key) {
  const HostId leader = MetadataLeader();
  if (leader == 0) return false;
  const coordinator::Metadata& metadata = machines_.at(leader)->coordinator->store().metadata();
  const coordinator::v1::TableRecord* const found = metadata.FindTable(table);
  if (found == nullptr) return false;
  const model::Token token = model::TokenOfKey(found->table().id(), key);
  for (const auto& [id, record] : metadata.partitions()) {
    const coordinator::v1::Partition& partition = record.partition();
    const model::TokenRange range = {partition.first_token(), partition.last_token()};
    if (!range.Contains(token) || LeaderOf(id) != 0) continue;
    VotersInDoubt voters;
    for (const auto& voter : partition.replicas()) {
      const HostId host = HostOf(voter.node());
      voters.Add(host == 0 ? nullptr : machine(host).runtime(), id, voter.id());
    }
    if (!voters.MayStandStill()) continue;
    ++happened_["stands still: voters in doubt or lost"];
    return true;
  }
  return false;
}

// A coordinator that is paused or deposed answers no request for the status.
void ClusterWorld::CheckTolerance(ClusterMachine& leader) {
  const Duration now = simulation_.now();
  const coordinator::MetadataStore& store = leader.coordinator->store();
  if (now < tolerance_checked_ + std::chrono::milliseconds(200) || leader.threads->paused() ||
      !store.replica()->LeaseRead().ok())
    return;
  tolerance_checked_ = now;
  const uint32_t tolerated =
      leader.coordinator->cluster_service().director().DescribeHealth().tolerance().nodes();
  if (tolerated > 0) ++happened_["status: a failure is tolerated"];
  if (const std::string wrong = tolerance_.Judge(store.metadata(), tolerated, now); !wrong.empty())
    Violation(wrong);
}

bool ClusterWorld::Healthy(std::string* why_not) {
  if (!invariants_.IsNewest(MetadataTerm())) {
    *why_not = "nobody leads the metadata in the newest term that was seen";
    return false;
  }
  for (const auto& [host, machine] : machines_) {
    if (machine->starts > 0 && !machine->up()) {
      *why_not = absl::StrCat("host ", host, " is down: ", machine->refused.ToString());
      return false;
    }
  }
  const auto status = administration().Administer<coordinator::v1::StatusResponse>(
      "Status", coordinator::v1::StatusRequest());
  if (!status.ok()) {
    *why_not = absl::StrCat("no health: ", status.status().ToString());
    return false;
  }
  std::vector<std::string> alarms(status->alarms().begin(), status->alarms().end());
  // The alarm about clock rates is correct, and lasts, only in a run that exceeds the bound.
  if (!options_.gate_ends_run)
    std::erase_if(alarms,
                  [](const std::string& alarm) { return alarm.starts_with("The clock of"); });
  if (!alarms.empty()) {
    *why_not = absl::StrJoin(alarms, " ");
    return false;
  }
  for (const auto& partition : status->partitions()) {
    if (partition.moving().empty()) continue;
    *why_not = absl::StrCat("partition ", partition.partition(), " moves ", partition.moving());
    return false;
  }
  return true;
}

// By the word of who leads it and of its members, not of the coordinators: a wiped node counts as
// alive for a while.
bool ClusterWorld::HasItsMembers(const coordinator::v1::Partition& planned, size_t nodes_alive,
                                 std::string* why_not) const {
  const HostId leader = LeaderOf(planned.id());
  const auto replica = leader == 0 ? nullptr : machines_.at(leader)->runtime()->Find(planned.id());
  if (replica == nullptr) {
    *why_not = absl::StrCat("nobody leads partition ", planned.id());
    return false;
  }
  std::set<std::pair<uint64_t, uint64_t>> plan, members;
  std::set<uint64_t> on;
  for (const auto& each : planned.replicas()) plan.insert({each.id(), each.node()});
  const replication::Configuration configuration = replica->view().configuration;
  for (const replication::Member& voter : configuration.voters) {
    members.insert({voter.replica, voter.node});
    on.insert(voter.node);
    const HostId host = HostOf(voter.node);
    const auto* const runtime = host == 0 ? nullptr : machines_.at(host)->runtime();
    const auto there = runtime == nullptr ? nullptr : runtime->Find(planned.id());
    if (there != nullptr && there->id() == voter.replica) continue;
    *why_not = absl::StrCat("partition ", planned.id(), " counts on a replica on node ", voter.node,
                            " that is not there");
    return false;
  }
  const size_t wanted = std::min<size_t>(options_.replicas, nodes_alive);
  if (plan == members && on.size() == wanted && configuration.voters.size() == wanted &&
      configuration.outgoing.empty() && configuration.learners.empty()) {
    return true;
  }
  *why_not = absl::StrCat("partition ", planned.id(), " has the members ",
                          MembersText(configuration), ", planned ", planned.ShortDebugString());
  return false;
}

// The least that the node with the most leaderships can have, by trying all.
size_t LeastMost(const coordinator::Assignment& on, std::map<uint64_t, size_t>& led,
                 size_t partition = 0) {
  size_t least = on.size();
  if (partition == on.size()) {
    least = 0;
    for (const auto& [node, count] : led) least = std::max(least, count);
    return least;
  }
  for (const uint64_t node : on[partition]) {
    ++led[node];
    least = std::min(least, LeastMost(on, led, partition + 1));
    --led[node];
  }
  return least;
}

size_t Most(const std::map<uint64_t, size_t>& counts) {
  size_t most = 0;
  for (const auto& [node, count] : counts) most = std::max(most, count);
  return most;
}

// What the balancer would still do, by what the nodes themselves say of who leads; and whether that
// is even, whatever the balancer thinks.
bool ClusterWorld::Balanced(const std::vector<coordinator::PlacementNode>& nodes,
                            std::string* why_not) const {
  std::vector<uint64_t> leaders;
  coordinator::Assignment assignment;
  for (const auto& [id, record] : Partitions()) {
    const HostId leader = LeaderOf(id);
    leaders.push_back(0);
    std::vector<uint64_t>& on = assignment.emplace_back();
    for (const auto& replica : record.partition().replicas()) {
      on.push_back(replica.node());
      if (HostOf(replica.node()) == leader) leaders.back() = replica.node();
    }
  }
  std::map<uint64_t, size_t> holds, leads, tried;
  for (const coordinator::PlacementNode& node : nodes) holds[node.id] = 0;
  for (const auto& on : assignment) {
    for (const uint64_t node : on) ++holds[node];
  }
  for (const uint64_t node : leaders) ++leads[node];
  const auto by_count = [](const auto& a, const auto& b) { return a.second < b.second; };
  const size_t least = std::min_element(holds.begin(), holds.end(), by_count)->second;
  if (options_.zones == 1 && Most(holds) > least + 1) {
    *why_not = "replicas are not even";
    return false;
  }
  if (Most(leads) > LeastMost(assignment, tried)) {
    *why_not = absl::StrCat("leaders are not even: ", absl::StrJoin(leaders, ", "));
    return false;
  }
  if (!coordinator::Rebalance(nodes, assignment, options_.replicas).empty()) {
    *why_not = "some nodes have more replicas than need be";
    return false;
  }
  if (!coordinator::SpreadLeaders(leaders, assignment).empty()) {
    *why_not = absl::StrCat("some nodes lead more than need be: ", absl::StrJoin(leaders, ", "));
    return false;
  }
  return true;
}

bool ClusterWorld::Placed(std::string* why_not) const {
  const HostId leader = MetadataLeader();
  if (leader == 0) {
    *why_not = "nobody leads the metadata";
    return false;
  }
  const coordinator::Metadata& metadata = machines_.at(leader)->coordinator->store().metadata();
  std::vector<coordinator::PlacementNode> nodes;
  std::map<uint64_t, std::string> zone_of;
  for (const auto& [id, record] : metadata.nodes()) {
    zone_of[id] = record.node().zone();
    // It may run yet: who removed it did not learn that, and left its machine alone.
    if (record.node().state() == coordinator::v1::NODE_STATE_REMOVED) continue;
    if (record.node().alive()) nodes.push_back({id, record.node().zone()});
  }
  const size_t cap = FewestInFullestZone(nodes, options_.replicas);
  for (const auto& [id, record] : metadata.partitions()) {
    if (!HasItsMembers(record.partition(), nodes.size(), why_not)) return false;
    std::map<std::string, size_t> in_zone;
    for (const auto& replica : record.partition().replicas()) ++in_zone[zone_of[replica.node()]];
    for (const auto& [zone, count] : in_zone) {
      if (count <= cap) continue;
      *why_not = absl::StrCat("partition ", id, " has ", count, " replicas in ", zone, " of zones ",
                              "that need hold no more than ", cap);
      return false;
    }
  }
  return Balanced(nodes, why_not);
}

absl::StatusOr<data::v1::Response> ClusterWorld::Ask(HostId host,
                                                     const data::v1::Request& request) {
  auto answer = std::make_shared<OneAnswer::Answer>();
  const auto call =
      observer_->Start(machine(host).address, absl::StrCat(kDataServicePrefix, "Execute"),
                       {.timeout = kAnswerWithin}, std::make_unique<OneAnswer>(answer));
  call->Send(request.SerializeAsString());
  call->Finish(absl::OkStatus());
  while (!answer->end.has_value()) CHECK(simulation_.Step());
  RETURN_IF_ERROR(*answer->end);
  data::v1::Response response;
  if (!response.ParseFromString(answer->message)) return absl::DataLossError("a broken answer");
  return response;
}

absl::StatusOr<std::string> ClusterWorld::Dump(HostId host, absl::string_view table,
                                               uint64_t partition) {
  data::v1::Request request;
  request.mutable_route()->set_partition(partition);
  request.set_table_name(std::string(table));
  request.mutable_scan()->set_consistency(data::v1::CONSISTENCY_EVENTUAL);
  std::string dump;
  while (true) {
    ASSIGN_OR_RETURN(const data::v1::Response response, Ask(host, request));
    if (response.error() != data::v1::ERROR_NONE) return absl::UnavailableError(response.message());
    for (const std::string& item : response.page().items()) absl::StrAppend(&dump, item, "\n");
    if (response.page().last_evaluated_key().empty()) return dump;
    request.mutable_scan()->set_exclusive_start_key(response.page().last_evaluated_key());
  }
}

bool ClusterWorld::ReplicasAgree(absl::string_view table, std::string* why_not) {
  for (const auto& [id, record] : Partitions()) {
    std::set<std::string> dumps;
    std::string found;
    for (const auto& replica : record.partition().replicas()) {
      const HostId host = HostOf(replica.node());
      if (host == 0) {
        *why_not = absl::StrCat("partition ", id, ": node ", replica.node(), " is not known");
        return false;
      }
      const auto dump = Dump(host, table, id);
      const auto open = machine(host).runtime() ? machine(host).runtime()->Find(id) : nullptr;
      absl::StrAppend(&found, " replica ", replica.id(), " on host ", host,
                      open == nullptr ? "" : absl::StrCat(", applied ", open->view().applied), ": ",
                      dump.ok() ? absl::StrCat(dump->size(), " bytes of items, CRC-32C ",
                                               absl::Hex(crc32c::Value(*dump)))
                                : dump.status().ToString(),
                      ";");
      dumps.insert(dump.ok() ? *dump : absl::StrCat("host ", host));
    }
    if (dumps.size() == 1) continue;
    *why_not = absl::StrCat("partition ", id, ":", found);
    return false;
  }
  return true;
}

bool ClusterWorld::CoordinatorsAgree(std::string* why_not, SeenImages* seen) const {
  SeenImages own;
  SeenImages& copies = seen != nullptr ? *seen : own;
  std::map<HostId, uint64_t> versions;
  for (const auto& [host, machine] : machines_) {
    if (machine->coordinator == nullptr) continue;
    const coordinator::Metadata& metadata = machine->coordinator->store().metadata();
    copies[metadata.Image().SerializeAsString()].insert(host);
    versions[host] = metadata.version();
  }
  // Who begins anew leaves nothing behind.
  size_t watchers = 0, processes = 0;
  for (const auto& [host, machine] : machines_) {
    if (machine->coordinator != nullptr) watchers += machine->coordinator->watchers();
    processes += machine->node != nullptr || machine->connection != nullptr;
    // The backups and the triggers each have a router.
    if (machine->coordinator != nullptr && options_.jobs.has_value()) processes += 2;
  }
  if (watchers > processes) {
    *why_not = absl::StrCat(watchers, " follow the map, and there are ", processes, " processes");
    return false;
  }
  const auto is_of_all = [&](const auto& copy) { return copy.second.size() == versions.size(); };
  if (copies.empty() || std::ranges::any_of(copies, is_of_all)) return true;
  *why_not = "versions of their metadata:";
  for (const auto& [host, version] : versions) absl::StrAppend(why_not, " ", host, ": ", version);
  return false;
}

std::vector<HostId> ClusterWorld::Hosts(MachineKind kind) const {
  std::vector<HostId> hosts;
  for (const auto& [host, machine] : machines_) {
    if (machine->kind == kind) hosts.push_back(host);
  }
  return hosts;
}

}  // namespace ringleader::simulation
