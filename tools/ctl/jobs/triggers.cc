// ringctl trigger create|update|list|pause|resume|replay|delete.
#include "ctl/jobs/triggers.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "common/env/text_file.h"
#include "ctl/frame/output.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::ctl {
namespace {

struct TriggerArguments {
  coordinator::v1::TriggerRequest request;
  std::string from = "latest";
  std::string secret_file;
};

absl::Status CompleteTriggerRequest(TriggerArguments& arguments) {
  coordinator::v1::TriggerRequest& request = arguments.request;
  request.set_request_id(Random(SystemEntropy()).Next());
  absl::Time time;
  if (absl::ParseTime(absl::RFC3339_full, arguments.from, &time, nullptr)) {
    request.mutable_start()->set_time_us(absl::ToUnixMicros(time));
  } else if (arguments.from != "latest" && arguments.from != "oldest") {
    return MakeError(ErrorKind::kValidation,
                     "--from must be latest, oldest or a time such as 2026-01-31T12:00:00Z");
  }
  request.mutable_start()->set_oldest(arguments.from != "latest");
  if (arguments.secret_file.empty()) return absl::OkStatus();
  constexpr uint64_t kTriggerSecretFileBytesMax = 1 << 20;
  const absl::StatusOr<std::string> text =
      ReadTextStream(arguments.secret_file, kTriggerSecretFileBytesMax);
  if (!text.ok()) return MakeError(ErrorKind::kValidation, text.status().message());
  request.mutable_trigger()->set_secret(text->substr(0, text->find('\n')));
  if (!request.trigger().secret().empty()) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(arguments.secret_file, " has no secret in its first line"));
}

absl::Status RunTriggerCall(const Context& context, absl::string_view method,
                            TriggerArguments& arguments) {
  RETURN_IF_ERROR(CompleteTriggerRequest(arguments));
  ASSIGN_OR_RETURN(
      const auto response,
      context.Connect()->Administer<coordinator::v1::TriggerResponse>(
          absl::StrCat("/ringleader.coordinator.v1.Triggers/", method), arguments.request));
  if (!response.denial().empty()) return MakeError(ErrorKind::kPermissionDenied, response.denial());
  if (method == "DeleteTrigger" && !context.is_json()) return absl::OkStatus();
  Table rows({"trigger", "table", "target", "state", "lag", "delivered", "errors", "discarded",
              "gaps", "alarm", "error"});
  rows.SetHeading("error", "last error");
  for (const coordinator::v1::TriggerInfo& info : response.triggers()) {
    const auto& trigger = info.definition();
    const auto& progress = info.progress();
    const double lag_s = static_cast<double>(info.lag_ms()) / 1000;
    rows.Add({trigger.name(), trigger.table(),
              trigger.url() + trigger.function() + trigger.kinesis_stream(), info.state(),
              info.has_lag_ms() ? absl::StrFormat("%.1fs", lag_s) : "-",
              absl::StrCat(progress.delivered()), absl::StrCat(progress.errors()),
              absl::StrCat(progress.discarded()), absl::StrCat(progress.gaps()), info.alarm(),
              progress.last_error()});
  }
  Print(context.is_json() ? rows.Json() : rows.Text());
  return absl::OkStatus();
}

// Each option that is given names its field in the request, for UpdateTrigger.
void DefineTriggerOptions(CLI::App& command, TriggerArguments& arguments) {
  using Definition = coordinator::v1::TriggerDefinition;
  coordinator::v1::TriggerRequest* const request = &arguments.request;
  Definition* const trigger = request->mutable_trigger();
  const auto text = [&](const char* name, const char* field, std::string& value, const char* help) {
    command.add_option(name, value, help)->each([request, field](const std::string& /*given*/) {
      request->add_fields(field);
    });
  };
  text("--url", "url", *trigger->mutable_url(), "A webhook under --trigger-targets");
  text("--function", "function", *trigger->mutable_function(), "A function at --lambda-endpoint");
  text("--secret-file", "secret", arguments.secret_file,
       "A file whose first line signs the webhook's calls");
  text("--role", "role", *trigger->mutable_role(), "The name or ARN of a role to run as");
  text("--dead-letter-table", "dead_letter_table", *trigger->mutable_dead_letter_table(),
       "A table that gets an item for each discarded record");
  command
      .add_option_function<std::vector<std::string>>(
          "--filter",
          [request, trigger](const std::vector<std::string>& patterns) {
            request->add_fields("filters");
            for (const std::string& pattern : patterns) {
              if (!pattern.empty()) trigger->add_filters(pattern);
            }
          },
          "A filter pattern of Lambda; repeat it for alternatives")
      ->allow_extra_args(false);
  const auto number = [&](const char* name, const char* field, void (Definition::*set)(uint32_t),
                          const char* help) {
    const auto take = [request, trigger, field, set](uint32_t value) {
      request->add_fields(field);
      (trigger->*set)(value);
    };
    command.add_option_function<uint32_t>(name, take, help);
  };
  number("--batch-size", "batch_size", &Definition::set_batch_size,
         "Most records in a call; default 100");
  number("--batch-window-s", "batch_window_s", &Definition::set_batch_window_s,
         "Wait this long for a full batch");
  number("--parallel-batches", "parallel_batches", &Definition::set_parallel_batches,
         "Calls at a time for one shard, up to 10; default 1");
  number("--max-concurrent-calls", "calls_max", &Definition::set_calls_max,
         "Calls at a time for all shards together, up to 64");
  number("--call-timeout-s", "timeout_s", &Definition::set_timeout_s,
         "A longer call has failed; default 30");
  number("--max-record-age-s", "record_age_max_s", &Definition::set_record_age_max_s,
         "Discard older records; default 0, never");
  const auto take_retries = [request, trigger](int retries) {
    request->add_fields("retries_max");
    if (retries >= 0) trigger->set_retries_max(static_cast<uint32_t>(retries));
  };
  command.add_option_function<int>("--max-retries", take_retries,
                                   "Discard a batch after this many retries; default -1, never");
  const auto flag = [&](const char* name, const char* field, void (Definition::*set)(bool),
                        const char* help) {
    const auto take = [request, trigger, field, set](int64_t count) {
      request->add_fields(field);
      (trigger->*set)(count > 0);
    };
    command.add_flag_function(name, take, help);
  };
  flag("--bisect", "bisects", &Definition::set_bisects, "Retry a failed batch in halves");
  flag("--report-item-failures", "reports_item_failures", &Definition::set_reports_item_failures,
       "Read batchItemFailures from the handler's answer");
}

}  // namespace

void AddTriggerCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("trigger", "Call a function when items change");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<TriggerArguments>();
  const auto add = [&](const char* name, const char* help, absl::string_view method) {
    CLI::App* command = group->add_subcommand(name, help)->callback([&context, arguments, method] {
      context.run = [&context, arguments, method] {
        return RunTriggerCall(context, method, *arguments);
      };
    });
    std::string& trigger = *arguments->request.mutable_trigger()->mutable_name();
    if (method != "ListTriggers")
      command->add_option("name", trigger, "The trigger's name")->required();
    return command;
  };
  CLI::App* create = add("create", "Create a trigger", "CreateTrigger");
  create
      ->add_option("--table", *arguments->request.mutable_trigger()->mutable_table(),
                   "A table with a stream")
      ->required();
  DefineTriggerOptions(*create, *arguments);
  create->add_option("--from", arguments->from, "latest (the default), oldest or an RFC 3339 time");
  DefineTriggerOptions(
      *add("update", "Change the given options and keep the position", "UpdateTrigger"),
      *arguments);
  add("list", "List the triggers with their lag and errors", "ListTriggers");
  add("pause", "Stop the calls and keep the position", "PauseTrigger");
  add("resume", "Continue with your rights, and clear the warning about lost records",
      "ResumeTrigger");
  add("replay", "Move a trigger to another position", "ReplayTrigger")
      ->add_option("--from", arguments->from, "latest, oldest or an RFC 3339 time")
      ->required();
  add("delete", "Delete a trigger", "DeleteTrigger");
}

}  // namespace ringleader::ctl
