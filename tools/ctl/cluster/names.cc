#include "ctl/cluster/names.h"

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "common/process/server_name.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

std::string NameOfNode(const meta::StatusResponse& status, uint64_t id) {
  const auto found = std::ranges::find(status.nodes(), id, &meta::Node::id);
  return found == status.nodes().end() ? "" : found->name();
}

absl::Status UnknownServer(absl::string_view kind, const std::string& word) {
  return MakeError(ErrorKind::kNotFound, absl::StrCat("there is no ", kind, " ", word,
                                                      "; `ringctl ", kind, " list` shows them"));
}

absl::Status AmbiguousServer(absl::string_view kind, const std::string& word,
                             const std::vector<uint64_t>& numbers) {
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(word, " names the ", kind, "s ", absl::StrJoin(numbers, " and "),
                                ". Give the id that `ringctl ", kind, " list` shows"));
}

}  // namespace

std::string NodeLabel(const meta::StatusResponse& status, uint64_t id) {
  return ServerLabel("node", id, NameOfNode(status, id));
}

std::string NodeCell(const meta::StatusResponse& status, uint64_t id) {
  const std::string name = NameOfNode(status, id);
  const bool is_shared = std::ranges::any_of(status.nodes(), [&](const meta::Node& other) {
    return other.id() != id && other.name() == name && other.state() != meta::NODE_STATE_REMOVED;
  });
  return name.empty() || is_shared ? absl::StrCat(id) : name;
}

absl::StatusOr<uint64_t> FindNode(const meta::StatusResponse& status, const std::string& word) {
  std::vector<uint64_t> members;
  uint64_t removed = 0;
  for (const meta::Node& node : status.nodes()) {
    const bool has_name = !word.empty() && node.name() == word;
    if (!has_name && node.address() != word && absl::StrCat(node.id()) != word) continue;
    if (node.state() == meta::NODE_STATE_REMOVED) {
      removed = node.id();
    } else {
      members.push_back(node.id());
    }
  }
  if (members.size() > 1) return AmbiguousServer("node", word, members);
  if (!members.empty()) return members.front();
  if (removed != 0) return removed;
  return UnknownServer("node", word);
}

absl::StatusOr<uint64_t> FindNode(client::Connection& connection, const std::string& word) {
  if (uint64_t id = 0; absl::SimpleAtoi(word, &id)) return id;
  ASSIGN_OR_RETURN(const auto status,
                   connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  return FindNode(status, word);
}

absl::StatusOr<uint64_t> FindCoordinator(const meta::StatusResponse& status,
                                         const std::string& name) {
  std::vector<uint64_t> numbers;
  for (const meta::Coordinator& each : status.coordinators()) {
    if (each.name() == name) numbers.push_back(each.id() - 1);
  }
  if (numbers.empty()) return UnknownServer("coordinator", name);
  if (numbers.size() > 1) return AmbiguousServer("coordinator", name, numbers);
  return numbers.front() + 1;
}

meta::StatusResponse StatusForNames(client::Connection& connection) {
  return connection.Administer<meta::StatusResponse>("Status", meta::StatusRequest())
      .value_or(meta::StatusResponse());
}

}  // namespace ringleader::ctl
