#include "gateway/dynamodb/call_access.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/stream_names.h"
#include "model/backup_arn.h"

namespace ringleader::dynamodb {
namespace {

// Reads the parameter with the functions that the operation itself uses.
absl::StatusOr<policy::Resource> ResourceNamedBy(const Field& request,
                                                 absl::string_view parameter) {
  if (parameter.empty()) return policy::Resource();
  const bool is_by_arn = parameter == "SourceTableName" && !request[parameter];
  const std::string& text = request[is_by_arn ? "SourceTableArn" : parameter].text;
  if (parameter == "TableCreationParameters")
    return ResourceNamedBy(request[parameter], "TableName");
  if (parameter == "BackupArn" || parameter == "ExportArn" || parameter == "ImportArn") {
    const std::string kind = absl::AsciiStrToLower(absl::StripSuffix(parameter, "Arn"));
    ASSIGN_OR_RETURN(const model::BackupArn backup, model::BackupArn::Parse(text, kind));
    return policy::Resource{"dynamodb", backup.Resource()};
  }
  const bool is_stream = parameter == "StreamArn" ||
                         (parameter == "ResourceArn" && absl::StrContains(text, "/stream/"));
  if (!is_stream) return access::TableResource(TableNameOf(text));
  ASSIGN_OR_RETURN(const StreamName stream, StreamName::FromArn(text));
  return policy::Resource{"dynamodb",
                          absl::StrCat("table/", stream.table, "/stream/", stream.label)};
}

// RestoreTableFromBackup checks again when it knows the kind of its backup.
absl::StatusOr<std::optional<access::Copy>> CopyOf(absl::string_view operation,
                                                   const Field& request) {
  const auto table = [&](absl::string_view parameter) {
    return TableNameOf(request[parameter].text);
  };
  const std::string& target = request["TargetTableName"].text;
  if (operation == "CreateBackup" || operation == "UpdateContinuousBackups") {
    return access::BackupCopy(absl::StrCat("dynamodb:", operation), table("TableName"));
  }
  if (operation == "RestoreTableFromBackup") {
    ASSIGN_OR_RETURN(const model::BackupArn backup,
                     model::BackupArn::Parse(request["BackupArn"].text));
    return access::RestoreCopy(backup.table, backup.id, /*is_continuous=*/false, target);
  }
  if (operation == "RestoreTableToPointInTime") {
    return access::RestoreCopy(
        table(request["SourceTableName"] ? "SourceTableName" : "SourceTableArn"), "",
        /*is_continuous=*/true, target);
  }
  if (operation == "ExportTableToPointInTime") {
    return access::ExportCopy(table("TableArn"), request["S3Bucket"].text,
                              request["S3Prefix"].text);
  }
  if (operation != "ImportTable") return std::nullopt;
  const Field& source = request["S3BucketSource"];
  return access::ImportCopy(source["S3Bucket"].text, source["S3KeyPrefix"].text,
                            TableNameOf(request["TableCreationParameters"]["TableName"].text));
}

std::vector<std::string> ActionsOf(const std::string& own, const Field& request) {
  std::vector<std::string> actions = {own};
  if (own != "dynamodb:CreateTable") return actions;
  if (!request["Tags"].children.empty()) actions.emplace_back("dynamodb:TagResource");
  if (request["ResourcePolicy"]) actions.emplace_back("dynamodb:PutResourcePolicy");
  return actions;
}

// A stream's tags replace those of its table, so a Deny that protects the table's tags covers them.
std::optional<policy::Resource> TableOfRetaggedStream(absl::string_view operation,
                                                      const Field& request) {
  if (operation != "TagResource" && operation != "UntagResource") return std::nullopt;
  const absl::StatusOr<StreamName> stream = StreamName::FromArn(request["ResourceArn"].text);
  if (!stream.ok()) return std::nullopt;
  return access::TableResource(stream->table);
}

policy::Context TagContextOf(const Field& request) {
  policy::Context context;
  for (const Field& tag : request["Tags"].children)
    context.AddRequestTag(tag["Key"].text, tag["Value"].text);
  for (const Field& key : request["TagKeys"].children) context.Add(policy::Key::kTagKeys, key.text);
  return context;
}

// Tags and policies decide about access, so the audit trail keeps their changes.
access::AuditFields AuditedParametersOf(const Field& request) {
  const auto append_tag = [](std::string* out, const Field& tag) {
    absl::StrAppend(out, tag["Key"].text, "=", tag["Value"].text);
  };
  const auto append_key = [](std::string* out, const Field& key) { *out += key.text; };
  const auto append_replica = [](std::string* out, const Field& update) {
    for (const Field& action : update.children)
      absl::StrAppend(out, action.name, " ", action["RegionName"].text);
  };
  return {{"replicas", absl::StrJoin(request["ReplicaUpdates"].children, ",", append_replica)},
          {"policy", request[request["Policy"] ? "Policy" : "ResourcePolicy"].text},
          {"tags", absl::StrJoin(request["Tags"].children, ",", append_tag)},
          {"tagKeys", absl::StrJoin(request["TagKeys"].children, ",", append_key)}};
}

ErrorType ErrorTypeOf(access::Code code) {
  switch (code) {
    case access::Code::kMissingCredentials:
      return ErrorType::kMissingAuthenticationToken;
    case access::Code::kIncompleteSignature:
      return ErrorType::kIncompleteSignature;
    case access::Code::kWrongSignature:
      return ErrorType::kInvalidSignature;
    case access::Code::kUnknownKey:
      return ErrorType::kUnrecognizedClient;
    case access::Code::kExpiredToken:
      return ErrorType::kExpiredToken;
    case access::Code::kUnavailable:
      return ErrorType::kServiceUnavailable;
    case access::Code::kValidation:
    case access::Code::kMalformedPolicy:
      return ErrorType::kValidation;
    case access::Code::kNoSuchEntity:
      return ErrorType::kResourceNotFound;
    default:
      return ErrorType::kAccessDenied;
  }
}

}  // namespace

absl::Status AccessError(const absl::Status& status) {
  if (status.ok()) return status;
  return ApiError(ErrorTypeOf(access::CodeOf(status)), status.message());
}

void RecordOutcome(access::Authorizer* authorizer, access::AuditEvent event,
                   const absl::Status& outcome, Task reply) {
  if (event.caller == nullptr) return reply();
  if (!outcome.ok()) {
    event.error_code = std::string(ErrorName(TypeOf(outcome)));
    event.error_message = std::string(outcome.message());
  }
  if (!event.is_read_only) return authorizer->trail().RecordChange(event, std::move(reply));
  authorizer->trail().RecordUsage(event);
  reply();
}

CallAccess::CallAccess(access::Authorizer& authorizer, access::CallerPtr caller,
                       const Operation& operation)
    : authorizer_(authorizer),
      caller_(std::move(caller)),
      operation_(operation.name),
      permission_(operation.permission) {}

absl::StatusOr<std::optional<access::AuditEvent>> CallAccess::AuthorizeOperation(
    const Field& request) const {
  if (permission_.is_by_requests) return std::nullopt;
  access::AuditEvent event{.caller = caller_, .action = absl::StrCat("dynamodb:", operation_)};
  ASSIGN_OR_RETURN(event.resource, ResourceNamedBy(request, permission_.resource_parameter));
  event.is_read_only = access::IsReadOnlyAction(event.action);
  ASSIGN_OR_RETURN(const std::optional<access::Copy> copy, CopyOf(operation_, request));
  if (copy.has_value()) {
    event.parameters = copy->parameters;
    RETURN_IF_ERROR(AccessError(access::AuthorizeCopy(authorizer_, caller_, *copy)));
  } else {
    const policy::Context context = TagContextOf(request);
    for (const std::string& action : ActionsOf(event.action, request)) {
      RETURN_IF_ERROR(AccessError(authorizer_.Authorize(caller_, action, event.resource, context)));
    }
    if (const std::optional<policy::Resource> table = TableOfRetaggedStream(operation_, request)) {
      RETURN_IF_ERROR(
          AccessError(authorizer_.CheckNotDenied(caller_, event.action, *table, context)));
    }
    event.parameters = AuditedParametersOf(request);
  }
  if (!event.is_read_only)
    RETURN_IF_ERROR(AccessError(authorizer_.trail().CheckMayChange(*caller_)));
  return event;
}

absl::Status CallAccess::AuthorizeCopy(const access::Copy& copy) const {
  return AccessError(access::AuthorizeCopy(authorizer_, caller_, copy));
}

}  // namespace ringleader::dynamodb
