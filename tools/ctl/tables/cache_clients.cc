#include "ctl/tables/cache_clients.h"

#include <memory>
#include <string>

#include "absl/strings/str_join.h"
#include "common/net/coordinator_calls.h"
#include "ctl/frame/durations.h"
#include "ctl/frame/output.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::CacheClientsResponse;

struct CacheClientArguments {
  uint32_t limit = 20;
  std::string client;
  std::string span = "1d";
};

std::string HolderState(const cache::v1::Holder& row) {
  if (row.sessions() == 0) return "disconnected";
  if (row.blocked_sessions() > 0)
    return row.blocked_sessions() == row.sessions() ? "blocked" : "partly blocked";
  return row.probation_seconds() == 0 ? "ok"
                                      : absl::StrCat("probation, ", row.probation_seconds(), " s");
}

std::string CacheClientsText(const CacheClientsResponse& response, bool is_of_one_name) {
  Table table({"name", "id", "state", "leases", "waits", "delay ms", "principal", "address"});
  for (const cache::v1::Holder& row : response.clients()) {
    table.Add({row.name().empty() ? "-" : row.name(), row.id(), HolderState(row),
               absl::StrCat(row.leases()), absl::StrCat(row.waits()),
               absl::StrCat(row.waited_us() / 1000), row.principal(), row.peer()});
  }
  table.DropIfEmpty("principal");
  const std::string none = absl::StrCat("No caching client was found",
                                        is_of_one_name ? " with that name or id" : "", ".\n");
  std::string text = response.clients().empty() ? none : table.Text();
  if (const uint32_t more = response.total() - response.clients_size(); more > 0)
    absl::StrAppend(&text, more, " more; `ringctl cache clients --limit` shows them.\n");
  for (const auto& blocked : response.blocks()) {
    absl::StrAppend(&text, blocked.block().client(), " is blocked on ", blocked.nodes(), " of ",
                    response.nodes(), " nodes for ",
                    absl::FormatDuration(absl::Seconds(blocked.block().seconds())), ".\n");
  }
  return text;
}

// `consequence` describes what a node's failure means for this call.
absl::Status CallCacheClients(const Context& context, const char* method,
                              const google::protobuf::MessageLite& request,
                              const char* consequence) {
  ASSIGN_OR_RETURN(const auto response,
                   context.Connect()->Administer<CacheClientsResponse>(method, request));
  const bool is_block = absl::string_view(method) == kBlockCacheClientMethod;
  Print(context.is_json() ? MessageJson(response) : CacheClientsText(response, is_block));
  if (response.failures().empty()) return absl::OkStatus();
  return MakeError(ErrorKind::kUnavailable,
                   absl::StrCat(consequence, absl::StrJoin(response.failures(), "; ")));
}

absl::Status ChangeBlock(const Context& context, const std::string& name, uint32_t seconds) {
  cache::v1::Block block;
  block.set_client(name);
  block.set_seconds(seconds);
  return CallCacheClients(context, kBlockCacheClientMethod, block,
                          "repeat the command, because it may not have reached ");
}

}  // namespace

void AddCacheClientCommands(CLI::App& parent, Context& context) {
  const auto arguments = std::make_shared<CacheClientArguments>();
  const auto add = [&](const char* name, const char* help, auto run) {
    return parent.add_subcommand(name, help)->callback([&context, run] { context.run = run; });
  };
  CLI::App* const list =
      add("clients", "List the caching clients, by the delay that they have caused",
          [&context, arguments] {
            coordinator::v1::ListCacheClientsRequest request;
            request.set_limit(arguments->limit);
            return CallCacheClients(context, kListCacheClientsMethod, request, "the list lacks ");
          });
  list->add_option("--limit", arguments->limit, "The number of clients to show")
      ->check(CLI::Range(1, 5000))
      ->capture_default_str();
  CLI::App* const block =
      add("block", "Stop granting leases to a client for a time",
          [&context, arguments]() -> absl::Status {
            ASSIGN_OR_RETURN(const uint32_t seconds, ParseSeconds("--for", arguments->span));
            return ChangeBlock(context, arguments->client, seconds);
          });
  block->add_option("--for", arguments->span, "How long, such as 30m or 7d")->capture_default_str();
  CLI::App* const unblock = add("unblock", "Lift a block", [&context, arguments] {
    return ChangeBlock(context, arguments->client, 0);
  });
  for (CLI::App* const command : {block, unblock})
    command->add_option("client", arguments->client, "The client's name or id")->required();
}

}  // namespace ringleader::ctl
