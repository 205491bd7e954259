#include "gateway/dynamodb/call_access.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "access/request_authorization.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "gateway/dynamodb/errors.h"
#include "gateway/dynamodb/request/arn.h"
#include "gateway/dynamodb/request/stream_names.h"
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
  if (parameter != "StreamArn") return access::TableResource(TableNameOf(text));
  ASSIGN_OR_RETURN(const StreamName stream, StreamName::FromArn(text));
  return policy::Resource{"dynamodb",
                          absl::StrCat("table/", stream.table, "/stream/", stream.label)};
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

CallAccess::CallAccess(access::Authorizer& authorizer, access::CallerPtr caller,
                       const Operation& operation, const Field& request)
    : authorizer_(authorizer),
      caller_(std::move(caller)),
      operation_(operation.name),
      permission_(operation.permission),
      consumed_capacity_(request["ReturnConsumedCapacity"].text) {}

absl::StatusOr<std::optional<access::AuditEvent>> CallAccess::AuthorizeOperation(
    const Field& request) const {
  if (permission_.is_by_requests) return std::nullopt;
  access::AuditEvent event{.caller = caller_, .action = absl::StrCat("dynamodb:", operation_)};
  ASSIGN_OR_RETURN(event.resource, ResourceNamedBy(request, permission_.resource_parameter));
  event.is_read_only = access::IsReadOnlyAction(event.action);
  absl::Status status = authorizer_.Authorize(caller_, event.action, event.resource);
  if (status.ok() && operation_ == "CreateTable" && !request["Tags"].children.empty()) {
    status = authorizer_.Authorize(caller_, "dynamodb:TagResource", event.resource);
  }
  if (const Field& target = request["TargetTableName"]) {
    event.parameters = {{"targetTableName", target.text}};
    for (const policy::Resource& table : {event.resource, access::TableResource(target.text)}) {
      if (status.ok())
        status = access::AuthorizeWholeTable(authorizer_, caller_, event.action, table);
    }
  }
  // The coordinators reach the bucket with their own keys, so the caller's policy must allow it.
  if (const Field& bucket = operation_ == "ImportTable" ? request["S3BucketSource"]["S3Bucket"]
                                                        : request["S3Bucket"]) {
    event.parameters = {{"s3Bucket", bucket.text}};
    if (status.ok())
      status = access::AuthorizeWholeTable(authorizer_, caller_, event.action, event.resource);
    const char* const action = operation_ == "ImportTable" ? "s3:GetObject" : "s3:PutObject";
    if (status.ok()) status = authorizer_.Authorize(caller_, action, {"s3", bucket.text + "/*"});
  }
  if (status.ok() && !event.is_read_only) status = authorizer_.trail().CheckMayChange(*caller_);
  if (!status.ok()) return AccessError(status);
  return event;
}

absl::Status CallAccess::AuthorizeRequest(data::v1::Request& request) const {
  // The operation may have waited for a table that the caller's snapshot lacks.
  const absl::StatusOr<access::CallerPtr> caller = authorizer_.Refresh(caller_);
  if (!caller.ok()) return AccessError(caller.status());
  return AccessError(
      access::AuthorizeRequest(authorizer_, *caller, request, {operation_, consumed_capacity_}));
}

}  // namespace ringleader::dynamodb
