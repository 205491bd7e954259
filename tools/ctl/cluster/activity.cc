// ringctl top and ringctl slow.
#include <algorithm>
#include <iostream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "ctl/cluster/inspect.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;

std::string SubjectTable(const data::v1::Subject& subject) {
  if (subject.table().empty()) return "-";
  return subject.index().empty() ? subject.table() : subject.table() + "/index/" + subject.index();
}

std::string SubjectKey(const data::v1::Subject& subject) {
  if (subject.key().empty()) return subject.key_is_hidden() ? "(hidden)" : "-";
  return absl::StrCat("\"", subject.key(), subject.key_is_partial() ? "\"..." : "\"");
}

std::string OneDecimal(double number) { return absl::StrFormat("%.1f", number); }

std::string TopText(const meta::InspectRequest& request, const meta::ActivityReport& report) {
  if (report.tables().empty())
    return absl::StrCat("No ", request.by_throttled() ? "throttled " : "",
                        "requests in the last 30 seconds.\n");
  Table tables({"table", "reads/s", "cached/s", "writes/s", "throttled/s", "node ms/s"});
  for (const meta::Contributor& row : report.tables())
    tables.Add({SubjectTable(row.subject()), OneDecimal(row.reads()), OneDecimal(row.cached()),
                OneDecimal(row.writes()), OneDecimal(row.throttled()),
                OneDecimal(1000 * row.busy())});
  Table keys({"table", "reads/s", "cached/s", "writes/s", "throttled/s", "key"});
  for (const meta::Contributor& row : report.keys())
    keys.Add({SubjectTable(row.subject()), OneDecimal(row.reads()), OneDecimal(row.cached()),
              OneDecimal(row.writes()), OneDecimal(row.throttled()), SubjectKey(row.subject())});
  return absl::StrCat(tables.Text(), "\n", keys.Text());
}

// Lists the stages of at least a millisecond, the longest first.
std::string StagesText(const meta::SlowRequest& slow) {
  const data::v1::Timing& timing = slow.timing();
  std::vector<std::pair<int64_t, std::string>> stages = {
      {timing.queue_us(), "queue"}, {timing.lease_us(), "lease"},
      {timing.lock_us(), "lock"},   {timing.replication_us(), "replication"},
      {timing.disk_us(), "disk"},   {timing.retries_us(), "retries"}};
  int64_t other_us = slow.duration_us();
  for (const auto& [spent_us, name] : stages) other_us -= spent_us;
  stages.emplace_back(other_us, "other");
  std::ranges::sort(stages, std::greater());
  std::vector<std::string> parts;
  for (const auto& [spent_us, name] : stages) {
    if (spent_us >= 1000) parts.push_back(absl::StrCat(name, " ", spent_us / 1000, " ms"));
  }
  std::string text = absl::StrJoin(parts, ", ");
  if (timing.attempts() > 1) absl::StrAppend(&text, "; ", timing.attempts(), " attempts");
  if (!timing.node().empty()) absl::StrAppend(&text, "; node at ", timing.node());
  if (!timing.lease_holder().empty())
    absl::StrAppend(&text, "; lease held by ", timing.lease_holder());
  if (!slow.overloaded_by().empty()) {
    absl::StrAppend(&text, "; ", timing.overloaded_by() == 0 ? slow.process() : "the node",
                    " was overloaded by the table ", slow.overloaded_by());
  }
  return text;
}

std::string SlowText(const meta::ActivityReport& report) {
  if (report.slow().empty()) return "No slow requests were found in the last 15 minutes.\n";
  std::vector<std::string> entries;
  for (const meta::SlowRequest& slow : report.slow()) {
    const data::v1::Subject& subject = slow.timing().subject();
    entries.push_back(
        absl::StrCat(slow.duration_us() / 1000, " ms  ", slow.protocol(), " ", slow.operation(),
                     "  ", SubjectTable(subject), "  ", SubjectKey(subject),
                     slow.error().empty() ? "" : "  ", slow.error(), "\n  ",
                     absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMicros(slow.time_us()),
                                      absl::UTCTimeZone()),
                     " at ", slow.process(), slow.request_id().empty() ? "" : ", request ",
                     slow.request_id(), "\n  ", StagesText(slow), "\n"));
  }
  return absl::StrJoin(entries, "\n");
}

absl::Status ShowActivity(const Context& context, const meta::InspectRequest& request) {
  ASSIGN_OR_RETURN(const meta::InspectResponse response, Inspect(*context.Connect(), request));
  if (context.is_json()) {
    Print(MessageJson(response));
    return absl::OkStatus();
  }
  Print(request.top() ? TopText(request, response.activity()) : SlowText(response.activity()));
  if (!request.request_id().empty() && response.activity().slow_size() > 1) {
    std::cerr
        << "warning: several entries have this id. They are attempts or parts of one request, "
           "unless their gRPC clients send no trace_id.\n";
  }
  for (const auto& process : response.processes()) {
    if (!process.error().empty())
      std::cerr << "warning: " << process.name() << " is not included: " << process.error() << "\n";
  }
  return absl::OkStatus();
}

void AddActivityOptions(CLI::App& command, Context& context,
                        const std::shared_ptr<meta::InspectRequest>& request) {
  command.add_option("--table", *request->mutable_table(),
                     "Only this table, or redis/N for a Redis database");
  command
      .add_option_function<uint32_t>(
          "--limit", [request](uint32_t limit) { request->set_limit(limit); },
          "The number of rows, up to 100; by default 20")
      ->check(CLI::Range(1, 100));
  command.callback([&context, request] {
    context.run = [&context, request] { return ShowActivity(context, *request); };
  });
}

}  // namespace

void AddActivityCommands(CLI::App& app, Context& context) {
  const auto top = std::make_shared<meta::InspectRequest>();
  top->set_top(true);
  CLI::App* command =
      app.add_subcommand("top", "Show the busiest tables, indexes and keys of the last 30 seconds");
  command->add_flag_callback(
      "--throttled", [top] { top->set_by_throttled(true); },
      "Show the most throttled ones instead");
  AddActivityOptions(*command, context, top);

  const auto slow = std::make_shared<meta::InspectRequest>();
  slow->set_slow(true);
  command = app.add_subcommand(
      "slow", "Show the slowest requests of the last 15 minutes, and where their time went");
  command->add_option("--request-id", *slow->mutable_request_id(), "Only the request with this id");
  AddActivityOptions(*command, context, slow);
}

}  // namespace ringleader::ctl
