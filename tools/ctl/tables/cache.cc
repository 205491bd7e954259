// ringctl cache: who holds what of the cluster's items in memory.
#include "ctl/tables/cache.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/calls/client_request.h"
#include "common/base/status.h"
#include "common/net/credential_keys.h"
#include "common/process/server_name.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/tables/cache_clients.h"
#include "model/json/writer.h"
#include "ringleader/coordinator/v1/node_caches.pb.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr absl::string_view kMethod = "/ringleader.cache.v1.Cache/Status";
constexpr absl::string_view kRelayedMethod = "/ringleader.coordinator.v1.NodeCaches/Describe";
constexpr uint32_t kPageMax = 1000;

std::vector<std::string> HoldingRow(const std::string& name, const cache::v1::HoldingStatus& held) {
  return {name,
          absl::StrCat(held.sessions()),
          absl::StrCat(held.items()),
          absl::StrCat(held.grants()),
          absl::StrCat(held.waits()),
          absl::StrCat(held.blocked_items())};
}

std::string CellOf(const NodeCache& node, bool is_json) {
  return is_json || node.name.empty() ? absl::StrCat(node.node) : node.name;
}

Table HoldingTable(const std::vector<NodeCache>& nodes, bool is_json) {
  Table table({"node", "sessions", "items", "grants", "waits", "blocked"});
  cache::v1::HoldingStatus sum;
  for (const NodeCache& node : nodes) {
    if (!node.reached.ok()) continue;
    const cache::v1::HoldingStatus& held = node.status.total();
    table.Add(HoldingRow(CellOf(node, is_json), held));
    sum.set_sessions(sum.sessions() + held.sessions());
    sum.set_items(sum.items() + held.items());
    sum.set_grants(sum.grants() + held.grants());
    sum.set_waits(sum.waits() + held.waits());
    sum.set_blocked_items(sum.blocked_items() + held.blocked_items());
  }
  table.Add(HoldingRow("all", sum));
  return table;
}

std::string Seconds(uint64_t ms) { return absl::StrFormat("%.1f", static_cast<double>(ms) / 1000); }

Table SessionTable(const std::vector<NodeCache>& nodes, bool is_json) {
  Table table({"node", "session", "client", "peer", "age s", "silent s", "partitions", "items",
               "invalidations"});
  for (const NodeCache& node : nodes) {
    for (const cache::v1::SessionStatus& session : node.status.sessions()) {
      table.Add({CellOf(node, is_json), absl::StrCat(session.session()),
                 absl::StrFormat("%016x", session.client()), session.peer(),
                 Seconds(session.age_ms()), Seconds(session.silent_ms()),
                 absl::StrCat(session.partitions()), absl::StrCat(session.items()),
                 absl::StrCat(session.invalidations())});
    }
  }
  return table;
}

// Calls nodes directly, or through a coordinator if --route says so or a direct call has failed.
class CacheCaller {
 public:
  CacheCaller(const Context& context, client::Connection& connection)
      : context_(context), connection_(connection), relays_(context.route == "coordinators") {}

  absl::StatusOr<std::string> Call(const meta::Node& node,
                                   const cache::v1::StatusRequest& request) {
    if (relays_) {
      auto relayed = Relay(node, request);
      if (relayed.ok() || absl::IsAborted(relayed.status())) return relayed;
    }
    auto direct = connection_.CallNode(node.address(), kMethod, request.SerializeAsString());
    if (direct.ok() || ringleader::IsRefusal(direct.status()) || context_.route == "direct")
      return direct;
    auto relayed = Relay(node, request);
    relays_ = relays_ || relayed.ok();
    return relayed.ok() || ringleader::IsRefusal(relayed.status()) ? relayed : direct;
  }

 private:
  absl::StatusOr<std::string> Relay(const meta::Node& node,
                                    const cache::v1::StatusRequest& request) {
    meta::NodeCacheRequest relayed;
    relayed.set_node(node.id());
    *relayed.mutable_status() = request;
    absl::StatusOr<std::string> answer;
    for (const std::string& address : context_.coordinators) {
      answer = connection_.CallNode(address, kRelayedMethod, relayed.SerializeAsString());
      if (!absl::IsUnavailable(answer.status())) break;
    }
    return answer;
  }

  const Context& context_;
  client::Connection& connection_;
  bool relays_;
};

// Pages until there are `sessions_max` sessions or no more: with an item, of those that hold it.
NodeCache AskNode(CacheCaller& caller, const meta::Node& node, uint32_t sessions_max,
                  const data::v1::Request& item) {
  NodeCache answer{.node = node.id(), .address = node.address(), .name = node.name()};
  cache::v1::StatusRequest request;
  if (item.has_get()) *request.mutable_item() = item;
  do {
    const auto missing = sessions_max - static_cast<uint32_t>(answer.status.sessions_size());
    request.set_sessions_max(std::min(missing, kPageMax));
    const auto bytes = caller.Call(node, request);
    cache::v1::StatusResponse page;
    if (!bytes.ok() || !page.ParseFromString(*bytes)) {
      answer.reached =
          bytes.ok() ? absl::DataLossError("its response is malformed") : bytes.status();
      return answer;
    }
    for (auto& session : *page.mutable_sessions()) {
      if (item.has_get() && !session.holds_item()) continue;
      *answer.status.add_sessions() = std::move(session);
    }
    *answer.status.mutable_total() = page.total();
    answer.status.set_next_after(page.next_after());
    request.set_after(page.next_after());
  } while (request.after() != 0 &&
           static_cast<uint32_t>(answer.status.sessions_size()) < sessions_max);
  return answer;
}

struct CacheArguments {
  uint32_t sessions_max = 100;
  std::string table;
  std::string key;
};

// Of the item that is asked for, if one is. It is read first, which says what is wrong with its
// table or its key.
absl::StatusOr<data::v1::Request> ItemRequest(client::Connection& connection,
                                              const CacheArguments& arguments) {
  if (arguments.table.empty()) return data::v1::Request();
  auto key = ParseItem(arguments.key);
  if (!key.ok()) {
    return MakeError(ErrorKind::kValidation, absl::StrCat("--key: ", key.status().message()));
  }
  const auto read = connection.Get(arguments.table, *key, {});
  if (!read.ok()) return NamingTable(read.status(), arguments.table);
  return client::GetRequest(arguments.table, *key, {});
}

absl::Status ShowCache(const Context& context, const CacheArguments& arguments) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const data::v1::Request item, ItemRequest(*connection, arguments));
  ASSIGN_OR_RETURN(const meta::StatusResponse status,
                   connection->Administer<meta::StatusResponse>("Status", meta::StatusRequest()));
  std::vector<NodeCache> nodes;
  CacheCaller caller(context, *connection);
  for (const meta::Node& node : status.nodes()) {
    if (node.state() == meta::NODE_STATE_REMOVED) continue;
    nodes.push_back(AskNode(caller, node, arguments.sessions_max, item));
  }
  Print(context.is_json() ? CacheJson(nodes) : CacheText(nodes));
  for (const NodeCache& node : nodes) {
    if (node.reached.ok()) continue;
    return MakeError(ErrorKind::kUnavailable,
                     absl::StrCat(ServerLabel("node", node.node, node.name), " did not respond at ",
                                  node.address, ": ", node.reached.message()));
  }
  return absl::OkStatus();
}

}  // namespace

std::string CacheText(const std::vector<NodeCache>& nodes) {
  std::string text = absl::StrCat(HoldingTable(nodes, /*is_json=*/false).Text(), "\n",
                                  SessionTable(nodes, /*is_json=*/false).Text());
  for (const NodeCache& node : nodes) {
    if (node.status.next_after() == 0) continue;
    absl::StrAppend(
        &text, ServerLabel("node", node.node, node.name), " has ",
        node.status.total().sessions() - static_cast<uint64_t>(node.status.sessions_size()),
        " more sessions; --sessions shows more\n");
  }
  return text;
}

std::string CacheJson(const std::vector<NodeCache>& nodes) {
  Table unreachable({"node", "address"});
  for (const NodeCache& node : nodes) {
    if (!node.reached.ok()) unreachable.Add({absl::StrCat(node.node), node.address});
  }
  return model::JsonWriter::Spaced()
      .Raw("nodes", HoldingTable(nodes, /*is_json=*/true).Json())
      .Raw("sessions", SessionTable(nodes, /*is_json=*/true).Json())
      .Raw("unreachable", unreachable.Json())
      .Line();
}

void AddCacheCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("cache", "Show which clients cache items, and how many");
  auto arguments = std::make_shared<CacheArguments>();
  command
      ->add_option("--sessions", arguments->sessions_max,
                   "The number of sessions to show for each node")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  CLI::Option* const table = command->add_option(
      "--table", arguments->table, "With --key, show only the sessions that cache this item");
  CLI::Option* const key = command->add_option("--key", arguments->key, "The item's key as JSON");
  table->needs(key);
  key->needs(table);
  AddCacheClientCommands(*command, context);
  command->callback([&context, arguments, command] {
    if (!command->get_subcommands().empty()) return;
    context.run = [&context, arguments] { return ShowCache(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
