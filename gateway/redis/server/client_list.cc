// CLIENT LIST and CLIENT KILL. They reach the connections of this process that belong to the
// caller's principal, or that have selected a database which the caller may configure.
#include <algorithm>
#include <bitset>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "gateway/redis/server/client_commands.h"
#include "gateway/redis/server/server_commands.h"

namespace ringleader::redis {
namespace {

struct ClientFilter {
  std::set<uint64_t> ids;  // empty: any
  std::optional<std::string> address;
  std::optional<std::string> type;
  std::string principal;
  std::bitset<kDatabases> configured;
  uint64_t spared_id = 0;

  bool Matches(const ClientState& client) const {
    return (ids.empty() || ids.contains(client.id)) && client.id != spared_id &&
           address.value_or(client.address) == client.address &&
           (!type.has_value() || *type == (client.is_subscribed() ? "pubsub" : "normal")) &&
           (configured[client.database] || principal == client.login.principal());
  }
};

absl::StatusOr<ClientFilter> ClientFilterOf(const ServerCall& call, bool kills) {
  const Arguments& arguments = call.arguments;
  ClientFilter filter;
  filter.principal = call.client.login.principal();
  for (int database = 0; database < kDatabases; ++database)
    filter.configured[database] = call.client.login.Allows(Action::kConfigure, database, nullptr);
  if (kills && arguments.size() == 2) return WrongArity("client|kill");
  if (kills && arguments.size() == 3) {
    filter.address = arguments[2];
    return filter;
  }
  if (kills) filter.spared_id = call.client.id;
  for (size_t at = 2; at < arguments.size(); at += 2) {
    if (at + 1 == arguments.size()) return SyntaxError();
    const std::string value = absl::AsciiStrToLower(arguments[at + 1]);
    if (IsWord(arguments[at], "id")) {
      // In CLIENT LIST, all remaining arguments are ids.
      for (const size_t end = kills ? at + 2 : arguments.size(); at + 1 < end; ++at) {
        ASSIGN_OR_RETURN(const int64_t id,
                         IntegerFrom(1, arguments[at + 1], "client-id should be greater than 0"));
        filter.ids.insert(id);
      }
      --at;
    } else if (IsWord(arguments[at], "type")) {
      if (!std::set<std::string>{"normal", "pubsub", "master", "replica", "slave"}.contains(value))
        return Refusal("Unknown client type");
      filter.type = value;
    } else if (kills && IsWord(arguments[at], "addr")) {
      filter.address = value;
    } else if (kills && IsWord(arguments[at], "skipme") && (value == "yes" || value == "no")) {
      filter.spared_id = value == "yes" ? call.client.id : 0;
    } else {
      return SyntaxError();
    }
  }
  return filter;
}

}  // namespace

absl::Status RunClientList(const ServerCallPtr& call) {
  const bool kills = IsWord(call->arguments[1], "kill");
  ASSIGN_OR_RETURN(ClientFilter filter, ClientFilterOf(*call, kills));
  const auto lines = std::make_shared<std::map<uint64_t, std::string>>();
  const Instant now = call->server.engine.clock.Now();
  const auto visit = [lines, kills, now, wanted = std::move(filter)](const ClientState& client) {
    if (!wanted.Matches(client)) return false;
    (*lines)[client.id] = DescribeClient(client, now);
    return kills;
  };
  call->server.visit_clients(call->client.id, visit, [call, lines, kills] {
    if (kills && call->arguments.size() == 3)
      return call->FinishWithOk(lines->empty() ? Refusal("No such client") : absl::OkStatus());
    std::string text;
    for (const auto& [id, line] : *lines) text += line;
    kills ? call->reply.Count(lines->size()) : call->reply.Verbatim(text);
    call->Finish();
  });
  return absl::OkStatus();
}

}  // namespace ringleader::redis
