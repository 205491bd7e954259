// The operations on a table's Kinesis destination, which is a trigger (docs/triggers.md).
#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/crypto/digest.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/trigger_calls.h"

namespace ringleader::dynamodb {
namespace {

constexpr const char* kKinesisPrecision = "ApproximateCreationDateTimePrecision";
constexpr const char* kEnableConfiguration = "EnableKinesisStreamingConfiguration";
constexpr const char* kUpdateConfiguration = "UpdateKinesisStreamingConfiguration";
constexpr uint32_t kKinesisBatchSize = 500;

struct KinesisDestination {
  meta::Table table;
  std::optional<meta::TriggerInfo> trigger = {};  // may be left from a deleted table of this name

  bool is_enabled() const { return trigger && !trigger->paused() && trigger->state() != "ended"; }
};

absl::string_view PrecisionOf(const meta::TriggerDefinition& trigger) {
  return trigger.kinesis_microseconds() ? "MICROSECOND" : "MILLISECOND";
}

absl::string_view DestinationStatusOf(const meta::TriggerInfo& info) {
  if (info.state() == "retrying" && info.progress().delivered() == 0) return "ENABLE_FAILED";
  if (info.paused() || info.state() == "ended" || info.state() == "denied") return "DISABLED";
  return "ACTIVE";
}

// The trigger's name follows from the table's, so a table has at most one destination.
TriggerCall DestinationCall(const Call& call, const char* method) {
  TriggerCall made{.method = method};
  const std::string digest = crypto::Sha256(TableNameOf(call.request["TableName"].text));
  made.request.mutable_trigger()->set_name("kinesis-" +
                                           absl::BytesToHexString(digest.substr(0, 12)));
  made.request.set_request_id(call.backend.NewRequestId());
  // The operation's own permission covers reading.
  if (call.backend.access() != nullptr && made.method != "GetTrigger") {
    made.caller = call.backend.access()->caller();
    made.authorizer = &call.backend.access()->authorizer();
  }
  return made;
}

absl::Status FindDestination(const CallPtr& call,
                             const std::function<void(const KinesisDestination&)>& then) {
  call->backend.DescribeTable(
      TableNameOf(call->request["TableName"].text),
      [call, then](const absl::StatusOr<meta::TableResponse>& described) {
        if (!described.ok()) return call->reply(described.status());
        const auto take = [call, then, table = described->table()](
                              const absl::StatusOr<meta::TriggerResponse>& found) {
          if (!found.ok() && TypeOf(found.status()) != ErrorType::kResourceNotFound)
            return call->reply(found.status());
          if (!found.ok() || found->triggers().empty() ||
              found->triggers(0).definition().kinesis_stream().empty())
            return then({table});
          then({table, found->triggers(0)});
        };
        CallTriggers(call->backend.path(), DestinationCall(*call, "GetTrigger"), take);
      });
  return absl::OkStatus();
}

void ChangeDestination(const CallPtr& call, TriggerCall change, const char* status,
                       const char* configuration) {
  const auto take = [call, status,
                     configuration](const absl::StatusOr<meta::TriggerResponse>& changed) {
    if (!changed.ok()) return call->reply(changed.status());
    JsonWriter json;
    json.Text("TableName", TableNameOf(call->request["TableName"].text));
    json.Text("StreamArn", call->request["StreamArn"].text).Text("DestinationStatus", status);
    if (!changed->triggers().empty())
      json.Object(configuration)
          .Text(kKinesisPrecision, PrecisionOf(changed->triggers(0).definition()));
    call->reply(json.Finish());
  };
  CallTriggers(call->backend.path(), std::move(change), take);
}

void CreateDestination(const CallPtr& call) {
  TriggerCall create = DestinationCall(*call, "CreateTrigger");
  meta::TriggerDefinition& trigger = *create.request.mutable_trigger();
  trigger.set_table(TableNameOf(call->request["TableName"].text));
  trigger.set_kinesis_stream(call->request["StreamArn"].text);
  trigger.set_kinesis_microseconds(call->request[kEnableConfiguration][kKinesisPrecision].text ==
                                   "MICROSECOND");
  trigger.set_batch_size(kKinesisBatchSize);
  ChangeDestination(call, std::move(create), "ENABLING", kEnableConfiguration);
}

absl::Status ChangeEnabledDestination(const CallPtr& call, const TriggerCall& change,
                                      const char* status, const char* configuration) {
  return FindDestination(call, [=](const KinesisDestination& found) {
    const std::string& arn = call->request["StreamArn"].text;
    if (found.trigger && !found.trigger->paused() &&
        found.trigger->definition().kinesis_stream() == arn)
      return ChangeDestination(call, change, status, configuration);
    call->reply(ValidationError(
        absl::StrCat("Table ", found.table.name(), " has no enabled Kinesis destination ", arn)));
  });
}

}  // namespace

absl::Status DescribeKinesisStreamingDestination(const CallPtr& call) {
  return FindDestination(call, [call](const KinesisDestination& found) {
    JsonWriter json;
    json.Text("TableName", found.table.name()).Array("KinesisDataStreamDestinations");
    if (found.trigger && found.trigger->stream().table_id() == found.table.id()) {
      const meta::TriggerInfo& info = *found.trigger;
      json.Object().Text("StreamArn", info.definition().kinesis_stream());
      json.Text("DestinationStatus", DestinationStatusOf(info));
      json.Text(kKinesisPrecision, PrecisionOf(info.definition()));
      const std::string& problem =
          info.state() == "retrying" ? info.progress().last_error() : info.alarm();
      if (!problem.empty()) json.Text("DestinationStatusDescription", problem);
    }
    call->reply(json.Finish());
  });
}

absl::Status EnableKinesisStreamingDestination(const CallPtr& call) {
  return FindDestination(call, [call](const KinesisDestination& found) {
    const std::string& table = found.table.name();
    if (found.is_enabled()) {
      return call->reply(ValidationError(absl::StrCat("Table ", table, " already streams to ",
                                                      found.trigger->definition().kinesis_stream(),
                                                      "; disable that destination first")));
    }
    if (found.table.schema().stream().view() != meta::STREAM_VIEW_NEW_AND_OLD_IMAGES) {
      return call->reply(
          ValidationError(absl::StrCat("A Kinesis destination reads the table's stream, which "
                                       "needs both images: `ringctl table update ",
                                       table, " --stream new-and-old-images`")));
    }
    if (!found.trigger) return CreateDestination(call);
    CallTriggers(call->backend.path(), DestinationCall(*call, "DeleteTrigger"),
                 [call](const absl::StatusOr<meta::TriggerResponse>& deleted) {
                   deleted.ok() ? CreateDestination(call) : call->reply(deleted.status());
                 });
  });
}

absl::Status DisableKinesisStreamingDestination(const CallPtr& call) {
  return ChangeEnabledDestination(call, DestinationCall(*call, "PauseTrigger"), "DISABLING",
                                  kEnableConfiguration);
}

absl::Status UpdateKinesisStreamingDestination(const CallPtr& call) {
  const Field& precision = call->request[kUpdateConfiguration][kKinesisPrecision];
  if (!precision)
    return ValidationError(absl::StrCat(kUpdateConfiguration, " needs ", kKinesisPrecision));
  TriggerCall update = DestinationCall(*call, "UpdateTrigger");
  update.request.add_fields("kinesis_microseconds");
  update.request.mutable_trigger()->set_kinesis_microseconds(precision.text == "MICROSECOND");
  return ChangeEnabledDestination(call, update, "UPDATING", kUpdateConfiguration);
}

}  // namespace ringleader::dynamodb
