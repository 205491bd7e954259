// ringctl audit: searches the audit trails of all processes, and selects tables for data events.
#include <algorithm>
#include <memory>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/status.h"
#include "ctl/access/access_call.h"
#include "ctl/access/audit_search.h"
#include "ctl/frame/durations.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

struct AuditQuery {
  audit::v1::SearchRequest request;
  std::string since;
  std::string until;
  std::string key;
};

absl::StatusOr<int64_t> ParseAuditTime(absl::string_view option, const std::string& text) {
  if (text.empty()) return 0;
  ASSIGN_OR_RETURN(const absl::Time time, ParseMoment(option, text, SystemClock().WallMicros()));
  return absl::ToUnixSeconds(time);
}

std::string EventTable(const audit::v1::SearchResponse& response) {
  Table table({"time", "caller", "source", "event", "resource", "error", "key"});
  for (const audit::v1::Event& each : response.events()) {
    const AuditEventView event = ViewOfEvent(each);
    table.Add({absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMicros(each.time_us()),
                                absl::UTCTimeZone()),
               event.caller, event.source, event.name, event.resource,
               event.is_item_write ? "(not recorded)" : event.error,
               event.key.empty() ? "" : ItemText(event.key, /*is_dynamodb_json=*/false)});
  }
  table.DropIfEmpty("key");
  return table.Text();
}

// A bare value matches any attribute of a key.
absl::StatusOr<audit::v1::SearchResponse> FindAuditEvents(const Context& context,
                                                          const AuditQuery& query) {
  if (query.key.empty()) return SearchAuditTrail(context, query.request);
  const auto has_value = [&query](const model::Attribute& part) {
    return query.key ==
           (part.value.is_number() ? part.value.number().ToString() : part.value.bytes());
  };
  const absl::StatusOr<Item> whole = query.key.starts_with('{') ? ParseItem(query.key) : Item();
  if (!whole.ok())
    return MakeError(ErrorKind::kValidation, absl::StrCat("--key: ", whole.status().message()));
  return SearchAuditTrailByKey(context, query.request, [&](const Item& key) {
    return whole->empty() ? std::ranges::any_of(key, has_value) : key == *whole;
  });
}

absl::Status SearchAudit(const Context& context, AuditQuery query) {
  ASSIGN_OR_RETURN(const int64_t since_s, ParseAuditTime("--since", query.since));
  ASSIGN_OR_RETURN(const int64_t until_s, ParseAuditTime("--until", query.until));
  query.request.set_since_s(since_s);
  query.request.set_until_s(until_s);
  ASSIGN_OR_RETURN(const audit::v1::SearchResponse response, FindAuditEvents(context, query));
  model::JsonWriter json;
  json.Array("Records");
  for (const auto& event : response.events()) json.Raw(event.json());
  Print(context.is_json() ? json.Line() : EventTable(response));
  if (response.unreachable().empty()) return absl::OkStatus();
  return MakeError(
      ErrorKind::kUnavailable,
      absl::StrCat("these events are missing: ", absl::StrJoin(response.unreachable(), "; ")));
}

void AddDataEventCommand(CLI::App& group, Context& context, const std::string& name,
                         const std::string& action, const std::string& help) {
  CLI::App& command = *group.add_subcommand(name, help);
  const auto request = std::make_shared<access::v1::CallRequest>();
  request->set_action(action);
  if (name != "tables") {
    access::v1::Parameter& table = *request->add_parameters();
    table.set_name("TableName");
    command
        .add_option("table", *table.mutable_value(),
                    "The table's name, or a Redis database such as redis/0")
        ->required();
  }
  command.callback([&context, request] {
    context.run = [&context, request] { return RunAccessAction(context, *request); };
  });
}

}  // namespace

void AddAuditCommands(CLI::App& app, Context& context) {
  CLI::App& group = *app.add_subcommand("audit", "Search the audit trail of all processes");
  group.require_subcommand(0, 1);
  const auto query = std::make_shared<AuditQuery>();
  audit::v1::SearchRequest& request = query->request;
  group.add_option("--since", query->since, "The oldest event, as an age such as 2h or a UTC time");
  group.add_option("--until", query->until, "Only events before this age or time");
  group.add_option("--user", *request.mutable_user(),
                   "A user with the roles that it assumed, a role, an access key id, the subject "
                   "of a web identity, or root");
  group.add_option("--event", *request.mutable_event_name(), "An event name, such as DeleteTable");
  group.add_option("--table", *request.mutable_table(), "Only events of this table");
  group.add_option("--key", query->key,
                   "Only events of this item: its key as JSON, or the value of one key attribute");
  group.add_option("--source-ip", *request.mutable_source_ip(), "Only events from this address");
  group.add_flag_callback(
      "--errors", [query] { query->request.set_errors_only(true); }, "Only refusals and failures");
  group
      .add_option_function<uint32_t>(
          "--limit", [query](uint32_t limit) { query->request.set_limit(limit); },
          "Show this many of the newest matches; 100 by default")
      ->check(CLI::Range(1, 1000));
  AddDataEventCommand(group, context, "start", "StartDataEvents",
                      "Record every request for the items of a table");
  AddDataEventCommand(group, context, "stop", "StopDataEvents", "Stop recording those requests");
  AddDataEventCommand(group, context, "tables", "ListDataEventTables",
                      "List the tables whose requests are recorded");
  group.callback([&context, &group, query] {
    if (!group.get_subcommands().empty()) return;
    context.run = [&context, query] { return SearchAudit(context, *query); };
  });
}

}  // namespace ringleader::ctl
