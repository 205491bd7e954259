#include "coordinator/health/process_checks.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kProcessesNamedMax = 6;

using ProcessNames = std::vector<std::string>;

void AddSettingWarnings(const Metadata& metadata, const Observations& seen,
                        const std::map<uint64_t, v1::ProcessState>& coordinators,
                        v1::StatusResponse& status) {
  std::map<std::string, std::map<std::string, ProcessNames>> holders;  // by option and value
  for (const auto& [id, state] : coordinators) {
    const std::string name = CoordinatorLabel(metadata, id);
    for (const auto& setting : state.shared_settings())
      holders[setting.option()][setting.value()].push_back(name);
  }
  for (const auto& [id, node] : seen) {
    if (node.complete && !node.hung_up && holders.contains("--master-keys"))
      holders["--master-keys"][node.encrypted ? "set" : ""].push_back(NodeLabel(metadata, id));
  }
  for (const auto& [option, values] : holders) {
    if (values.size() < 2) continue;
    std::vector<std::string> parts;
    for (const auto& [value, names] : values)
      parts.push_back(absl::StrCat(value.empty() ? "not set" : value, " on ", ProcessList(names)));
    status.add_warnings(absl::StrCat("The option ", option, " differs: it is ",
                                     absl::StrJoin(parts, "; "),
                                     ". Restart the processes that have the wrong value."));
  }
}

// A new metadata leader takes a node for alive until it has been silent for a while.
void AddUnreportedAlarm(const Metadata& metadata, const Observations& seen,
                        v1::StatusResponse& status) {
  ProcessNames names;
  for (const auto& [id, record] : metadata.nodes()) {
    const auto found = seen.find(id);
    if (record.node().alive() && record.node().state() != v1::NODE_STATE_REMOVED &&
        (found == seen.end() || !found->second.complete)) {
      names.push_back(NodeLabel(metadata, id));
    }
  }
  if (names.empty()) return;
  status.add_alarms(absl::StrCat("The metadata leader has no report yet from ", ProcessList(names),
                                 ". A node that runs reports within seconds."));
}

void AddReceiptWarning(const Metadata& metadata, const Observations& seen,
                       v1::StatusResponse& status) {
  ProcessNames names;
  for (const auto& [id, node] : seen) {
    if (node.forgets_receipts && !node.hung_up) names.push_back(NodeLabel(metadata, id));
  }
  if (names.empty()) return;
  status.add_warnings(absl::StrCat("Receipts end early on ", ProcessList(names),
                                   ", so a late retry of a write can apply twice. Raise --memory "
                                   "there, or add nodes."));
}

// Only the metadata leader's own link decides whether a coordinator counts as unresponsive.
void AddCoordinatorLinkWarnings(const Metadata& metadata,
                                const std::map<uint64_t, v1::ProcessState>& coordinators,
                                v1::StatusResponse& status) {
  for (const v1::Coordinator& missed : status.coordinators()) {
    const auto reaches = [&missed](const v1::Link& link) {
      return link.address() == missed.address() && link.round_trip_us() != 0 && !link.is_broken() &&
             !link.has_failed_lately();
    };
    for (const auto& [id, state] : coordinators) {
      if (missed.alive() || id == status.coordinator_leader() ||
          std::ranges::none_of(state.links(), reaches))
        continue;
      status.add_warnings(absl::StrCat(
          Capitalized(CoordinatorLabel(metadata, missed.id())), " has answered the last probe of ",
          CoordinatorLabel(metadata, id), ". Check its link to the metadata leader, which is ",
          CoordinatorLabel(metadata, status.coordinator_leader()), "."));
      break;
    }
  }
}

}  // namespace

std::string ProcessList(ProcessNames names) {
  if (const size_t count = names.size(); count > kProcessesNamedMax) {
    names.resize(kProcessesNamedMax);
    names.push_back(absl::StrCat("and ", count - kProcessesNamedMax, " more"));
  }
  return absl::StrJoin(names, ", ");
}

void AddProcessChecks(const Metadata& metadata, const Observations& seen,
                      const std::map<uint64_t, v1::ProcessState>& coordinators,
                      v1::StatusResponse& status) {
  const auto check = [&status](const std::string& name, const v1::ProcessState& state) {
    if (!state.overloaded_by().empty()) {
      status.add_warnings(absl::StrCat("The table ", state.overloaded_by(),
                                       " causes an overload at ", name,
                                       ", where its requests wait or are throttled. Reduce that "
                                       "load or add capacity; see `ringctl top`."));
    }
    if (!state.out_of_files()) return;
    status.add_alarms(absl::StrCat("The file descriptors of ", name,
                                   " are used up, so it refuses new connections. Close idle "
                                   "clients, or raise its limit of open files."));
  };
  for (const auto& [id, node] : seen) {
    if (!node.hung_up) check(NodeLabel(metadata, id), node.process);
  }
  for (const auto& [id, state] : coordinators) check(CoordinatorLabel(metadata, id), state);
  // A gateway that is not ready gets no requests.
  for (const v1::Gateway& gateway : status.gateways()) {
    if (gateway.state() == v1::Gateway::STATE_READY)
      check("gateway " + gateway.name(), gateway.process());
  }
  AddUnreportedAlarm(metadata, seen, status);
  AddReceiptWarning(metadata, seen, status);
  AddSettingWarnings(metadata, seen, coordinators, status);
  AddCoordinatorLinkWarnings(metadata, coordinators, status);
}

}  // namespace ringleader::coordinator
