#include "coordinator/control/relocation.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/net/address.h"
#include "common/probes/mutants.h"
#include "common/process/features.h"
#include "coordinator/control/directory_id.h"
#include "coordinator/metadata/former_addresses.h"
#include "jobs/runner/record_keys.h"
#include "ringleader/backup/v1/job.pb.h"

namespace ringleader::coordinator {
namespace {

// A leader waits this long for the nodes before it marks their addresses. A mark ends when its node
// calls, but keeps the clients from a running node until then.
constexpr Duration kNodesWaitMax = std::chrono::seconds(4);
// A member that has stayed answers a new leader's greeting within this time.
constexpr Duration kMembersWait = std::chrono::milliseconds(1200);
// A restart applies the log as far as the progress record says, which lags by less than this. It
// would otherwise serve a map from before the marks.
constexpr Duration kStoreAddressAfter = std::chrono::seconds(2);
// A leader from a copied directory has made the jobs wait within this time.
constexpr Duration kFollowedLongEnough = std::chrono::seconds(2);

// Returns true if the record makes the cluster call a function, a region or a backup location.
bool ReachesOutside(const v1::JobRecord& record) {
  if (record.key() == jobs::kLocationKey) {
    backup::v1::KnownLocation location;
    return location.ParseFromString(record.value()) && location.writer_sequence() != 0;
  }
  if (!record.key().starts_with(jobs::kJobKeyPrefix)) {
    return record.key().starts_with(jobs::kTriggerKeyPrefix) ||
           record.key().starts_with(jobs::kPeerKeyPrefix);
  }
  backup::v1::Job job;
  if (!job.ParseFromString(record.value())) return true;
  const v1::JobInfo::State state = job.info().state();
  return job.info().kind() != v1::JobInfo::KIND_UPKEEP &&
         job.info().kind() != v1::JobInfo::KIND_SNAPSHOT &&
         (state == v1::JobInfo::STATE_RUNNING || state == v1::JobInfo::STATE_STOPPING);
}

v1::Command MarkNode(const v1::NodeRecord& record, uint32_t cluster_version) {
  const v1::Node& node = record.node();
  v1::Command command;
  v1::RegisterRequest& marked = *command.mutable_register_node();
  marked.set_incarnation(record.incarnation());
  marked.set_address(MarkedAsFormer(node.address()));
  marked.set_zone(node.zone());
  marked.set_name(node.name());
  marked.set_version(node.version());
  if (node.has_versions()) *marked.mutable_versions() = node.versions();
  if (!VersionsOf(node.versions()).Holds(cluster_version))
    *marked.mutable_versions() = VersionsMessage({cluster_version, cluster_version});
  return command;
}

std::string HostOf(const std::string& address) { return address.substr(0, address.rfind(':')); }

// A process that has just started may not have applied the raise of the version yet.
std::string IdToStore(const std::string& id, const MemberList& members, const Metadata& metadata) {
  const std::string& stored = members.identity().directory();
  const bool has_birth_times = HasFeature(metadata.cluster_version(), feature::kBirthTimes) ||
                               WithoutBirthTime(stored) != stored;
  return has_birth_times ? id : std::string(WithoutBirthTime(id));
}

std::string OriginalAnswers(const std::string& address) {
  return absl::StrCat("this coordinator's data directory is a copy of the one that ", address,
                      " runs. ", kCopyAdvice);
}

}  // namespace

Relocation::Relocation(Director& director, Formation& formation, const Clock& clock,
                       std::string directory, std::function<void(const absl::Status&)> failed)
    : director_(director),
      store_(director.store()),
      formation_(formation),
      clock_(clock),
      directory_(std::move(directory)),
      failed_(std::move(failed)) {
  store_.set_settled(!formation_.members().has_moved() || MUTANT("copy-trusts-addresses"));
  // `ringleader start` may choose other ports at each start, and needs no --join then.
  if (!MayBeCopy()) formation_.members().Trust();
  const std::string& last_directory = formation_.members().identity().directory();
  store_.set_may_be_copied(store_.is_settled() && !last_directory.empty() && MayBeCopy() &&
                           !MUTANT("copied-directory-runs-jobs"));
}

void Relocation::Maintain() {
  LookForOriginal();
  if (store_.may_be_copied()) return JudgeDirectory();
  if (store_.is_settled()) {
    if (!settled_.has_value() || WaiterElapsed(*settled_, clock_.Now()) >= kStoreAddressAfter)
      formation_.members().Settle(IdToStore(directory_, formation_.members(), store_.metadata()));
    return;
  }
  if (!store_.leads()) leads_since_.reset();
  if (!has_looked_ || !store_.metadata().formed()) return;
  if (settles_at_version_.has_value()) {
    if (store_.leads() || store_.metadata().version() >= *settles_at_version_) Settle();
  } else if (store_.leads()) {
    SettleAsLeader();
  }
}

void Relocation::JudgeDirectory() {
  if (!store_.leads()) {
    const bool follows =
        store_.leader() != 0 && store_.leader() != formation_.members().identity().coordinator();
    if (!follows) return follows_since_.reset();
    if (!follows_since_.has_value()) follows_since_ = clock_.Now();
    store_.set_may_be_copied(WaiterElapsed(*follows_since_, clock_.Now()) < kFollowedLongEnough);
    return;
  }
  const std::optional<v1::Command> command = CommandToHoldJobs();
  if (!command.has_value()) return store_.set_may_be_copied(false);
  if (commands_under_way_ == 0) Propose(*command);
}

void Relocation::Propose(const v1::Command& command) {
  ++commands_under_way_;
  store_.Propose(command, [this](const CommandOutcome&) {
    --commands_under_way_;
    has_held_jobs_ |= store_.metadata().jobs().records().contains(jobs::kMovedKey);
  });
}

std::optional<v1::Command> Relocation::CommandToHoldJobs() const {
  const auto& records = store_.metadata().jobs().records();
  const auto reaches_outside = [](const auto& each) { return ReachesOutside(each.second); };
  if (!MayBeCopy() || has_held_jobs_ || records.contains(jobs::kMovedKey) ||
      std::ranges::none_of(records, reaches_outside)) {
    return std::nullopt;
  }
  v1::Command command;
  v1::JobRecord& moved = *command.mutable_change_jobs()->add_records();
  moved.set_key(jobs::kMovedKey);
  moved.set_value(formation_.members().former_address());
  return command;
}

void Relocation::Heard(const v1::HelloResponse& said) {
  const v1::CoordinatorIdentity& own = formation_.members().identity();
  if (store_.is_settled() || !has_looked_ || settles_at_version_.has_value() ||
      said.is_unsettled() || !said.has_log() || said.incarnation() == own.incarnation() ||
      said.plan().formation() != own.plan().formation()) {
    return;
  }
  formation_.members().Trust();
  settles_at_version_ = said.map_version();
}

// The roster names another address if this process is the one that a move has left behind.
void Relocation::LookForOriginal() {
  const MemberList& members = formation_.members();
  const uint64_t id = members.identity().coordinator();
  std::string address = store_.is_settled() ? "" : members.former_address();
  for (const v1::Roster::Member& member : members.roster().members()) {
    if (member.id() == id && member.address() != members.own_address() && store_.is_settled())
      address = member.address();
  }
  // The copy of a lone `ringleader start` has no member that could take it for the original. Tests
  // start many such copies side by side, so it becomes a cluster of its own.
  const bool is_lone = members.roster().version() == 0 &&
                       members.identity().plan().incarnations_size() == 1 && !address.empty() &&
                       !formation_.DescribeProcess().node_address().empty();
  if (address.empty() || is_lone) has_looked_ = true;
  if (address.empty() || is_lone || std::exchange(looks_for_original_, true)) return;
  formation_.FindMember(id, address, [this, address](const auto& original) {
    if (original.has_value())
      return failed_(absl::FailedPreconditionError(OriginalAnswers(address)));
    looks_for_original_ = false;
    has_looked_ = true;
  });
}

bool Relocation::HasCalled(uint64_t node) const {
  const auto seen = director_.observations().find(node);
  return seen != director_.observations().end() && seen->second.heard != Instant();
}

void Relocation::SettleAsLeader() {
  const Metadata& metadata = store_.metadata();
  const Instant now = clock_.Now();
  if (!leads_since_.has_value()) leads_since_ = now;
  const Duration waited = WaiterElapsed(*leads_since_, now);
  const bool awaits_node = std::ranges::any_of(metadata.nodes(), [this](const auto& each) {
    return each.second.node().alive() && !HasCalled(each.first) &&
           !IsMarkedAsFormer(each.second.node().address());
  });
  if (commands_under_way_ > 0 || (awaits_node && waited < kNodesWaitMax) ||
      (metadata.coordinators().size() > 1 && waited < kMembersWait)) {
    return;
  }
  const std::vector<v1::Command> commands = CommandsToSettle();
  for (const v1::Command& command : commands) Propose(command);
  // SizeChanges records the coordinators' addresses, with their marks.
  const bool has_roster = std::ranges::all_of(metadata.coordinators(), [&](const auto& each) {
    return metadata.roster_version() == 0 ||
           each.second.address() == formation_.members().AddressOf(each.first);
  });
  if (commands.empty() && has_roster) Settle();
}

// The same directory on the same machine cannot run twice. A machine's loopback address says
// nothing about the machine.
bool Relocation::MayBeCopy() const {
  const MemberList& members = formation_.members();
  const std::string& former = members.former_address();
  const bool is_same_host = IsLoopback(former) || HostOf(former) == HostOf(members.own_address());
  return !former.empty() &&
         (!is_same_host || !IsSameDirectory(members.identity().directory(), directory_));
}

std::vector<v1::Command> Relocation::CommandsToSettle() const {
  const Metadata& metadata = store_.metadata();
  std::vector<v1::Command> commands;
  for (const auto& [id, record] : metadata.nodes()) {
    if (HasCalled(id) || record.node().state() == v1::NODE_STATE_REMOVED ||
        IsMarkedAsFormer(record.node().address())) {
      continue;
    }
    commands.push_back(MarkNode(record, metadata.cluster_version()));
    commands.emplace_back().mutable_set_node_alive()->set_node(id);
  }
  if (std::optional<v1::Command> hold = CommandToHoldJobs()) commands.push_back(*std::move(hold));
  return commands;
}

void Relocation::Settle() {
  MemberList& members = formation_.members();
  if (!members.former_address().empty())
    LogInfo("this coordinator has moved here from ", members.former_address());
  members.Trust();
  store_.set_settled(true);
  settled_ = clock_.Now();
}

std::string UnsettledReason(const MemberList& members) {
  if (members.former_address().empty())
    return "it has not yet confirmed the addresses of the other servers";
  return absl::StrCat("it has moved from ", members.former_address(),
                      " and has not reached its cluster yet. If this lasts, name the current "
                      "addresses of the other coordinators in --coordinators or --join");
}

std::string UnconfirmedMove(const Metadata& metadata) {
  const auto moved = metadata.jobs().records().find(jobs::kMovedKey);
  if (moved == metadata.jobs().records().end()) return "";
  return absl::StrCat(
      "No backup, trigger or replication runs, because this cluster has left its directory or its "
      "address ",
      moved->second.value(),
      ", and may be a copy. If it has moved, and the original will never run again, run "
      "`ringctl cluster confirm-move`.");
}

void ConfirmMove(MetadataStore& store, Formation& formation, const MetadataStore::Proposed& done) {
  if (!store.leads()) return done({v1::ERROR_NOT_LEADER, "not the metadata leader"});
  const auto moved = store.metadata().jobs().records().find(jobs::kMovedKey);
  if (moved == store.metadata().jobs().records().end()) return done({});
  const auto confirm = [&store, done, record = moved->second](bool has_original) {
    if (has_original) {
      return done({v1::ERROR_INVALID, absl::StrCat("this cluster is a copy of the one at ",
                                                   record.value(), ". ", kCopyAdvice)});
    }
    v1::Command command;
    v1::JobRecord& removed = *command.mutable_change_jobs()->add_records() = record;
    removed.clear_value();
    store.Propose(std::move(command), done);
  };
  const std::string& address = moved->second.value();
  if (std::ranges::count(formation.members().AddressList(), address) > 0) return confirm(false);
  formation.FindMember(0, address,
                       [confirm](const auto& original) { confirm(original.has_value()); });
}

}  // namespace ringleader::coordinator
