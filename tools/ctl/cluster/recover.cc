// ringctl recover: shows which groups have lost their quorum, and rebuilds them on confirmation.
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/count_text.h"
#include "common/base/status.h"
#include "ctl/cluster/names.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::GroupRecovery;
using coordinator::v1::RecoverRequest;
using coordinator::v1::RecoverResponse;

constexpr int kRecoveryPollsMax = 240;
constexpr Duration kRecoveryPollPause = std::chrono::milliseconds(500);

struct RecoverOptions {
  bool yes = false;
  bool discard_lost = false;
  std::string keep_node = "0";  // no node has this id
};

bool ConcernsCoordinators(const RecoverResponse& plan) {
  return plan.groups_size() == 1 && plan.groups(0).partition() == 0;
}

// Operators count coordinators from 0.
std::string MemberName(const RecoverResponse& plan, const coordinator::v1::StatusResponse& names,
                       uint64_t id) {
  return ConcernsCoordinators(plan) ? absl::StrCat("coordinator ", id - 1) : NodeLabel(names, id);
}

std::string LossText(const GroupRecovery& group) {
  if (group.unreadable()) return "-";
  if (group.forked()) return "the writes of the other history";
  if (group.loss() == GroupRecovery::LOSS_NONE) return "nothing";
  if (group.loss() == GroupRecovery::LOSS_ALL) return "all of its data";
  const auto chosen =
      std::ranges::find(group.survivors(), group.chosen_node(), &coordinator::v1::Survivor::node);
  const uint64_t last = chosen == group.survivors().end() ? 0 : chosen->last_index();
  std::string text = absl::StrCat("writes after entry ", last);
  if (group.doubtful_through() > last)
    absl::StrAppend(&text, " (entries through ", group.doubtful_through(), " are in doubt)");
  return text;
}

std::string RestorePlanText(const coordinator::v1::MetadataRestore& restore) {
  const int64_t age_s = (SystemClock().WallMicros() / 1000 - restore.time_ms()) / 1000;
  std::string text = absl::StrCat(
      "The metadata of cluster ", restore.formation(),
      " is restored from the nodes' newest copy: ", CountText(restore.tables(), "table", "tables"),
      ", ", CountText(restore.partitions(), "partition", "partitions"), ", ",
      restore.access_records(), " access records.\nThe copy is ", std::max<int64_t>(age_s, 0),
      " s old. Later changes of the metadata are lost, so a key that was revoked later is valid "
      "again.\nMake sure that none of the former coordinators is running.\n");
  if (!restore.missing_nodes().empty()) {
    absl::StrAppend(&text, "\nThese nodes have not answered, and may have a newer copy: ",
                    absl::StrJoin(restore.missing_nodes(), ", "),
                    ".\nIf one of them can still be started, start it first.\n");
  }
  return text;
}

std::string UnreadableText(const RecoverResponse& plan,
                           const coordinator::v1::StatusResponse& names) {
  std::string text;
  for (const GroupRecovery& group : plan.groups()) {
    for (const coordinator::v1::Survivor& survivor : group.survivors()) {
      if (!group.unreadable() || survivor.cure().empty()) continue;
      absl::StrAppend(
          &text, "\n",
          group.partition() == 0 ? "The metadata" : absl::StrCat("Partition ", group.partition()),
          " is left as it is, because ", MemberName(plan, names, survivor.node()),
          " has data that it cannot open.\n  Cause: ", survivor.trouble(),
          "\n  Cure: ", survivor.cure(), "\n");
    }
  }
  return text;
}

std::string RecoveryPlanText(const RecoverResponse& plan,
                             const coordinator::v1::StatusResponse& names) {
  if (plan.founds_group()) {
    return "No coordinator has the metadata. This one starts a new group, and then plans the "
           "restore from the nodes' copy.\n";
  }
  if (plan.has_restore()) return RestorePlanText(plan.restore());
  Table table({"partition", "survivors", "rebuilt from", "may be lost"});
  bool leaves_some = false;
  for (const GroupRecovery& group : plan.groups()) {
    std::vector<std::string> survivors;
    for (const coordinator::v1::Survivor& survivor : group.survivors()) {
      if (!survivor.cure().empty()) {
        survivors.push_back(MemberName(plan, names, survivor.node()) + " (cannot be opened)");
        continue;
      }
      survivors.push_back(absl::StrCat(
          MemberName(plan, names, survivor.node()), " (entry ", survivor.last_index(), ", term ",
          survivor.last_term(), survivor.trouble().empty() ? "" : "; ", survivor.trouble(), ")"));
    }
    leaves_some |= group.chosen_node() == 0 && !group.forked() && !group.unreadable();
    std::string source =
        group.chosen_node() == 0 ? "-" : MemberName(plan, names, group.chosen_node());
    if (group.chosen_node() != 0 && group.loss() == GroupRecovery::LOSS_ALL)
      source = "nothing, on " + source;
    table.Add({group.partition() == 0 ? "metadata" : absl::StrCat(group.partition()),
               survivors.empty() ? "none" : absl::StrJoin(survivors, ", "), source,
               LossText(group)});
  }
  std::string text = table.Text() + UnreadableText(plan, names);
  if (leaves_some && !ConcernsCoordinators(plan)) {
    text +=
        "\nPartitions without a usable survivor are left as they are. --discard-lost recreates "
        "them empty.\n";
  }
  if (absl::c_any_of(plan.groups(), std::mem_fn(&GroupRecovery::forked))) {
    text +=
        "\nA history has forked. Stop the applications and export the tables. Then choose the "
        "replica to keep with --keep-node.\n";
  }
  std::vector<std::string> lost;
  for (const uint64_t id : plan.lost_nodes()) lost.push_back(MemberName(plan, names, id));
  if (!lost.empty()) {
    absl::StrAppend(&text, "\nDeclared lost: ", absl::StrJoin(lost, ", "),
                    ". They can return only with an empty directory.\nIf one of them can still be "
                    "started, start it instead. Make sure that none is running.\n");
  }
  return text;
}

bool OperatorConfirms() {
  if (isatty(STDIN_FILENO) == 0) return false;
  std::cerr << "\nType \"recover\" to continue: ";
  std::string answer;
  return std::getline(std::cin, answer) && answer == "recover";
}

bool IsRecovered(const RecoverResponse& plan, const coordinator::v1::StatusResponse& status) {
  // Until a node has reported, it could still return to a former coordinator. Only a node that has
  // reported has a commit here.
  const auto is_awaited = [](const coordinator::v1::Node& node) {
    return node.alive() && node.commit().empty();
  };
  if (plan.has_restore()) return absl::c_none_of(status.nodes(), is_awaited);
  return std::ranges::all_of(plan.groups(), [&status](const GroupRecovery& group) {
    const auto health = std::ranges::find(status.partitions(), group.partition(),
                                          &coordinator::v1::PartitionHealth::partition);
    return group.chosen_node() == 0 || health == status.partitions().end() ||
           (health->has_quorum() && !health->moving().starts_with("being recovered"));
  });
}

absl::Status AwaitRecovery(client::Connection& connection, const RecoverResponse& plan) {
  for (int poll = 0; poll < kRecoveryPollsMax; ++poll) {
    const auto status = connection.Administer<coordinator::v1::StatusResponse>(
        "Status", coordinator::v1::StatusRequest());
    if (status.ok() && IsRecovered(plan, *status)) return absl::OkStatus();
    if (!status.ok() && poll > 2) return status.status();
    connection.AwaitMapWhere(kRecoveryPollPause, [](const client::ClusterMap&) { return false; });
  }
  return MakeError(
      ErrorKind::kDeadline,
      "the recovery has started and is not complete yet; `ringctl health` shows its progress");
}

std::string StepsAfterRecovery(const RecoverResponse& plan) {
  if (plan.has_restore()) {
    return "The metadata is restored. Run `ringctl health`, and `ringctl recover` again if "
           "partitions have no quorum.\n";
  }
  if (ConcernsCoordinators(plan)) {
    return "The metadata has a leader again. Start the other coordinators with empty directories. "
           "Run `ringctl recover` again if partitions have no quorum.\n";
  }
  std::string text =
      "The partitions serve again, with one replica each. Add nodes with empty directories until "
      "`ringctl health` is satisfied.\n";
  if (std::ranges::any_of(plan.groups(), [](const GroupRecovery& group) {
        return group.loss() != GroupRecovery::LOSS_NONE;
      })) {
    text +=
        "Writes may have been lost. Drop and recreate global indexes, and disable and enable "
        "streams. A continuous backup may hold the lost writes.\n";
  }
  return text;
}

// Fails if a partition has no quorum.
absl::Status AwaitDataReachable(client::Connection& connection) {
  constexpr int kQuorumPollsMax = 6;
  constexpr int kReportPollsMax = 40;
  for (int poll = 0;; ++poll) {
    ASSIGN_OR_RETURN(const auto status, connection.Administer<coordinator::v1::StatusResponse>(
                                            "Status", coordinator::v1::StatusRequest()));
    const auto lost = std::ranges::count(status.partitions(), false,
                                         &coordinator::v1::PartitionHealth::has_quorum);
    // A node counts as alive until it has been unresponsive for a while, and has a usage only once
    // it has reported.
    const bool is_known =
        std::ranges::count_if(status.nodes(), [](const auto& node) {
          return node.alive() && node.state() != coordinator::v1::NODE_STATE_REMOVED;
        }) <= status.node_usage_size();
    if (lost == 0 && (is_known || poll >= kReportPollsMax)) return absl::OkStatus();
    if (lost > 0 && poll >= kQuorumPollsMax) {
      return MakeError(ErrorKind::kUnavailable,
                       absl::StrCat(CountText(lost, "partition still has", "partitions still have"),
                                    " no quorum. Start the missing nodes, or run "
                                    "`ringctl recover` again"));
    }
    BlockFor(kRecoveryPollPause);
  }
}

// The cluster repairs damaged replicas by itself, so this only shows them, or waits for the repair.
absl::Status FollowRepairs(const Context& context, client::Connection& connection, bool waits) {
  for (int poll = 0; poll < kRecoveryPollsMax; ++poll) {
    ASSIGN_OR_RETURN(const auto status, connection.Administer<coordinator::v1::StatusResponse>(
                                            "Status", coordinator::v1::StatusRequest()));
    std::string text;
    for (const coordinator::v1::PartitionHealth& health : status.partitions()) {
      if (health.replicas_damaged() == 0) continue;
      absl::StrAppend(&text, "Partition ", health.partition(), " has damage in ",
                      health.replicas_damaged(), " of its ", health.voters(),
                      " replicas. The cluster repairs the keys that have a readable copy.\n");
    }
    const bool is_done = text.empty();
    if (is_done)
      text =
          poll == 0 ? "No partition needs recovery.\n" : "No damaged replica is in use any more.\n";
    if (!context.is_json() && (poll == 0 || is_done)) Print(text);
    if (is_done || !waits) return absl::OkStatus();
    BlockFor(kRecoveryPollPause);
  }
  return MakeError(ErrorKind::kDeadline,
                   "some replicas are still damaged; `ringctl health` names them, and their nodes "
                   "log the attempts to repair them");
}

absl::Status RunRecover(const Context& context, const RecoverOptions& options) {
  const std::unique_ptr<client::Connection> connection = context.Connect();
  RecoverRequest request;
  request.set_discard_lost(options.discard_lost);
  ASSIGN_OR_RETURN(const uint64_t keep_node, FindNode(*connection, options.keep_node));
  request.set_keep_node(keep_node);
  ASSIGN_OR_RETURN(RecoverResponse plan,
                   connection->Administer<RecoverResponse>("Recover", request));
  if (plan.groups().empty() && !plan.founds_group() && !plan.has_restore()) {
    RETURN_IF_ERROR(FollowRepairs(context, *connection, options.yes));
  } else if (!context.is_json()) {
    // Only a metadata leader can report the names.
    const bool has_leader = !plan.groups().empty() && !ConcernsCoordinators(plan);
    Print(RecoveryPlanText(
        plan, has_leader ? StatusForNames(*connection) : coordinator::v1::StatusResponse()));
  }
  const bool goes_on =
      !plan.fingerprint().empty() && (options.yes || (!context.is_json() && OperatorConfirms()));
  if (goes_on) {
    request.set_confirm(plan.fingerprint());
    ASSIGN_OR_RETURN(plan, connection->Administer<RecoverResponse>("Recover", request));
    if (plan.founds_group()) return RunRecover(context, options);
    RETURN_IF_ERROR(AwaitRecovery(*connection, plan));
  }
  if (context.is_json()) {
    Print(MessageJson(plan));
  } else if (!plan.fingerprint().empty()) {
    Print("\n" + (goes_on ? StepsAfterRecovery(plan)
                          : "Nothing was changed. `ringctl recover --yes` executes this plan.\n"));
  }
  if (!goes_on && !options.yes) return absl::OkStatus();
  if (absl::c_any_of(plan.groups(), [](const GroupRecovery& group) {
        return group.forked() && group.chosen_node() == 0;
      })) {
    return MakeError(ErrorKind::kUnavailable,
                     "a partition stays forked; name one of its nodes with --keep-node");
  }
  if (absl::c_any_of(plan.groups(), std::mem_fn(&GroupRecovery::unreadable))) {
    return MakeError(
        ErrorKind::kUnavailable,
        "some data cannot be opened now, and was not discarded; the plan has the cure");
  }
  if (absl::c_any_of(plan.groups(),
                     [](const GroupRecovery& group) { return group.chosen_node() == 0; })) {
    return MakeError(ErrorKind::kUnavailable,
                     "some data has no usable survivor, and stays unreachable");
  }
  return AwaitDataReachable(*connection);
}

}  // namespace

void AddRecoverCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "recover", "Rebuild partitions or the metadata after most or all of their replicas are lost");
  const auto options = std::make_shared<RecoverOptions>();
  command->add_flag("--yes", options->yes, "Execute the plan without asking");
  command->add_flag("--discard-lost", options->discard_lost,
                    "Recreate the partitions that have no surviving replica, empty");
  command->add_option(
      "--keep-node", options->keep_node,
      "Rebuild the partitions whose history has forked from the node of this name or id");
  command->callback([&context, options] {
    context.run = [&context, options] { return RunRecover(context, *options); };
  });
}

}  // namespace ringleader::ctl
