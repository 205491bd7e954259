// Exports to a bucket and imports from one, with their Describe and List operations.
#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/tables/table_definition.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/operations/backup_errors.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/table_description.h"
#include "gateway/dynamodb/operations/table_encryption.h"
#include "model/backup_arn.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

constexpr int64_t kListedTransfersMax = 25;

absl::string_view TransferStatusOf(const meta::Transfer& transfer) {
  if (transfer.state() == meta::Transfer::STATE_RUNNING) return "IN_PROGRESS";
  return transfer.state() == meta::Transfer::STATE_COMPLETED ? "COMPLETED" : "FAILED";
}

// The failure quotes the status and the code of the S3 server.
absl::string_view FailureCodeOf(const meta::Transfer& transfer) {
  if (transfer.errors() > 0) return "ItemValidationError";
  if (absl::StrContains(transfer.failure(), ": status 404 NoSuchBucket")) return "S3NoSuchBucket";
  return absl::StrContains(transfer.failure(), ": status 403") ? "S3AccessDenied" : "TransferError";
}

void WriteBucket(const meta::Transfer& transfer, JsonWriter& json) {
  json.Text("S3Bucket", transfer.bucket());
  json.Text(transfer.imports() ? "S3KeyPrefix" : "S3Prefix", transfer.prefix());
  if (!transfer.bucket_owner().empty()) json.Text("S3BucketOwner", transfer.bucket_owner());
  if (!transfer.encryption().empty())
    json.Text("S3SseAlgorithm", transfer.encryption() == "AES256" ? "AES256" : "KMS");
  if (!transfer.kms_key().empty()) json.Text("S3SseKmsKeyId", transfer.kms_key());
}

void WriteTransferSummary(const meta::Transfer& transfer, absl::string_view region,
                          JsonWriter& json) {
  const std::string arn = model::BackupArn{transfer.table().name(), transfer.id(),
                                           transfer.imports() ? "import" : "export"}
                              .Text(region);
  json.Text("TableArn", TableArn(region, transfer.table().name()))
      .Time("StartTime", transfer.start_us() / 1000);
  if (transfer.state() != meta::Transfer::STATE_RUNNING && transfer.end_us() != 0)
    json.Time("EndTime", transfer.end_us() / 1000);
  if (!transfer.imports()) {
    json.Text("ExportArn", arn)
        .Text("ExportStatus", TransferStatusOf(transfer))
        .Text("ExportType", transfer.from_us() != 0 ? "INCREMENTAL_EXPORT" : "FULL_EXPORT");
    return;
  }
  json.Text("ImportArn", arn)
      .Text("ImportStatus", TransferStatusOf(transfer))
      .Text("InputFormat", transfer.format());
  WriteBucket(transfer, json.Object("S3BucketSource"));
  json.End();
}

void WriteExportScope(const meta::Transfer& transfer, JsonWriter& json) {
  if (transfer.from_us() != 0) {
    json.Object("IncrementalExportSpecification")
        .Time("ExportFromTime", transfer.from_us() / 1000)
        .Time("ExportToTime", (transfer.time_us() + 1) / 1000)
        .Text("ExportViewType", transfer.old_images() ? "NEW_AND_OLD_IMAGES" : "NEW_IMAGE")
        .End();
  } else {
    json.Time("ExportTime", transfer.time_us() / 1000);
  }
  data::v1::Expressions given;
  if (transfer.expressions().empty() || !given.ParseFromString(transfer.expressions())) return;
  json.Object("FilterSpecification");
  if (!given.filter().empty()) json.Text("FilterExpression", given.filter());
  if (!given.projection().empty()) json.Text("ProjectionExpression", given.projection());
  if (!given.key_condition().empty()) json.Text("KeyConditionExpression", given.key_condition());
  if (!given.names().empty()) {
    json.Object("ExpressionAttributeNames");
    for (const auto& [placeholder, name] : given.names()) json.Text(placeholder, name);
    json.End();
  }
  if (const auto values = model::DecodeItem(given.values()); values.ok() && !values->empty())
    json.Item("ExpressionAttributeValues", *values);
  json.End();
}

// The period includes its beginning and excludes its end.
absl::Status ReadExportPeriod(const Field& given, meta::Transfer& transfer) {
  const Field& period = given["IncrementalExportSpecification"];
  if (given["ExportType"].text != "INCREMENTAL_EXPORT") {
    if (!period) return absl::OkStatus();
    return ValidationError(
        "IncrementalExportSpecification needs the ExportType INCREMENTAL_EXPORT");
  }
  if (!period || !period["ExportFromTime"])
    return ValidationError("An incremental export needs an ExportFromTime");
  if (given["ExportTime"]) return ValidationError("An incremental export takes no ExportTime");
  transfer.set_from_us(std::max<int64_t>(period["ExportFromTime"].number, 1));
  if (const Field& end = period["ExportToTime"])
    transfer.set_time_us(std::max<int64_t>(end.number, 2) - 1);
  transfer.set_old_images(period["ExportViewType"].text != "NEW_IMAGE");
  return absl::OkStatus();
}

void WriteCsvOptions(const meta::Transfer& transfer, JsonWriter& json) {
  if (transfer.csv_delimiter().empty() && transfer.csv_header().empty()) return;
  json.Object("InputFormatOptions").Object("Csv");
  if (!transfer.csv_delimiter().empty()) json.Text("Delimiter", transfer.csv_delimiter());
  if (!transfer.csv_header().empty()) {
    json.Array("HeaderList");
    for (const std::string& column : transfer.csv_header()) json.Text(column);
    json.End();
  }
  json.End().End();
}

void WriteCreationParameters(const meta::Table& table, JsonWriter& json) {
  const v1::TableSettings settings = SettingsOf(table).value_or(v1::TableSettings());
  json.Object("TableCreationParameters").Text("TableName", table.name());
  WriteAttributeDefinitions(table.schema(), json);
  WriteKeySchema(table.schema().partition_key(), table.schema().sort_key(), json);
  json.Text("BillingMode", settings.provisioned() ? "PROVISIONED" : "PAY_PER_REQUEST");
  WriteCapacity(settings.throughput(), json);
  WriteEncryptionSpecification(settings, json);
  WriteIndexDefinitions(table.schema(), settings, json);
  json.End();
}

std::string TransferBody(const meta::Transfer& transfer, absl::string_view region) {
  JsonWriter json;
  WriteTransferSummary(
      transfer, region,
      json.Object(transfer.imports() ? "ImportTableDescription" : "ExportDescription"));
  if (!transfer.client_token().empty()) json.Text("ClientToken", transfer.client_token());
  if (transfer.state() == meta::Transfer::STATE_FAILED) {
    json.Text("FailureCode", FailureCodeOf(transfer)).Text("FailureMessage", transfer.failure());
  }
  const auto items = static_cast<int64_t>(transfer.items());
  const auto errors = static_cast<int64_t>(transfer.errors());
  const auto bytes = static_cast<int64_t>(transfer.bytes());
  if (transfer.imports()) {
    json.Integer("ImportedItemCount", items)
        .Integer("ErrorCount", errors)
        .Integer("ProcessedItemCount", items + errors);
    json.Integer("ProcessedSizeBytes", bytes).Text("InputCompressionType", transfer.compression());
    WriteCsvOptions(transfer, json);
    WriteCreationParameters(transfer.table(), json);
    return json.Finish();
  }
  json.Text("TableId", TableUuid(transfer.table())).Text("ExportFormat", transfer.format());
  WriteExportScope(transfer, json);
  WriteBucket(transfer, json);
  json.Integer("ItemCount", items).Integer("BilledSizeBytes", bytes);
  if (transfer.state() == meta::Transfer::STATE_COMPLETED)
    json.Text("ExportManifest", transfer.manifest());
  return json.Finish();
}

absl::Status TransferError(const absl::Status& status, ErrorType missing) {
  if (model::CauseOf(status) == model::ErrorCause::kRestoreTime)
    return ApiError(ErrorType::kInvalidExportTime, status.message());
  if (KindOf(status) == ErrorKind::kTableExists)
    return ApiError(ErrorType::kResourceInUse, status.message());
  return BackupError(status, missing, ErrorType::kPointInTimeRecoveryUnavailable);
}

absl::Status StartTransfer(const CallPtr& call, meta::BackupRequest request) {
  meta::Transfer& transfer = *request.mutable_transfer();
  // With a token, the call to the metadata leader can be repeated.
  const Field& token = call->request["ClientToken"];
  transfer.set_client_token(token ? token.text : std::to_string(SystemEntropy()));
  call->backend.CallBackups(
      "StartTransfer", std::move(request),
      [call](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok())
          return call->reply(TransferError(response.status(), ErrorType::kTableNotFound));
        call->reply(TransferBody(response->transfers(0), call->region));
      });
  return absl::OkStatus();
}

absl::Status DescribeTransfer(const CallPtr& call, bool imports) {
  ASSIGN_OR_RETURN(const model::BackupArn arn,
                   model::BackupArn::Parse(call->request[imports ? "ImportArn" : "ExportArn"].text,
                                           imports ? "import" : "export"));
  meta::BackupRequest request;
  request.mutable_transfer()->set_id(arn.id);
  request.mutable_transfer()->set_imports(imports);
  const ErrorType missing = imports ? ErrorType::kImportNotFound : ErrorType::kExportNotFound;
  call->backend.CallBackups(
      "DescribeTransfer", std::move(request),
      [call, arn, missing](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok()) return call->reply(TransferError(response.status(), missing));
        if (response->transfers(0).table().name() != arn.table)
          return call->reply(ApiError(missing, "Not found: " + arn.id));
        call->reply(TransferBody(response->transfers(0), call->region));
      });
  return absl::OkStatus();
}

// Some SDKs demand that the token of ListImports has at least 112 hexadecimal digits, in groups
// of 16.
std::string TransferPageToken(const std::string& id) {
  return absl::BytesToHexString(id).append(128 - 2 * id.size(), '0');
}

std::string TransferListBody(const Call& call, const meta::BackupResponse& response, bool imports) {
  const Field& limit = call.request[imports ? "PageSize" : "MaxResults"];
  const Field& table = call.request["TableArn"];
  int64_t room = limit ? limit.number : kListedTransfersMax;
  JsonWriter json;
  json.Array(imports ? "ImportSummaryList" : "ExportSummaries");
  for (const meta::Transfer& transfer : response.transfers()) {
    if (TransferPageToken(transfer.id()) < call.request["NextToken"].text ||
        (table && transfer.table().name() != TableNameOf(table.text)))
      continue;
    if (room-- == 0) return json.End().Text("NextToken", TransferPageToken(transfer.id())).Finish();
    WriteTransferSummary(transfer, call.region, json.Object());
    json.End();
  }
  return json.Finish();
}

absl::Status ListTransfers(const CallPtr& call, bool imports) {
  meta::BackupRequest request;
  request.mutable_transfer()->set_imports(imports);
  call->backend.CallBackups(
      "ListTransfers", std::move(request),
      [call, imports](const absl::StatusOr<meta::BackupResponse>& response) {
        if (!response.ok())
          return call->reply(TransferError(response.status(), ErrorType::kInternalServerError));
        call->reply(TransferListBody(*call, *response, imports));
      });
  return absl::OkStatus();
}

}  // namespace

absl::Status ExportTableToPointInTime(const CallPtr& call) {
  const Field& given = call->request;
  meta::BackupRequest request;
  meta::Transfer& transfer = *request.mutable_transfer();
  transfer.mutable_table()->set_name(TableNameOf(given["TableArn"].text));
  transfer.set_bucket(given["S3Bucket"].text);
  transfer.set_prefix(given["S3Prefix"].text);
  transfer.set_bucket_owner(given["S3BucketOwner"].text);
  const std::string& encryption = given["S3SseAlgorithm"].text;
  transfer.set_encryption(encryption == "KMS" ? "aws:kms" : encryption);
  transfer.set_kms_key(given["S3SseKmsKeyId"].text);
  transfer.set_format(given["ExportFormat"] ? given["ExportFormat"].text : "DYNAMODB_JSON");
  transfer.set_time_us(given["ExportTime"] ? std::max<int64_t>(given["ExportTime"].number, 1) : 0);
  RETURN_IF_ERROR(ReadExportPeriod(given, transfer));
  if (const Field& filter = given["FilterSpecification"]) {
    ASSIGN_OR_RETURN(const RequestExpressions expressions, ReadExpressions(filter));
    if (expressions.wire.has_value())
      transfer.set_expressions(expressions.wire->SerializeAsString());
  }
  return StartTransfer(call, std::move(request));
}

absl::Status ImportTable(const CallPtr& call) {
  const Field& given = call->request;
  ASSIGN_OR_RETURN(const meta::CreateTableRequest create,
                   PlanCreateTable(given["TableCreationParameters"]));
  meta::BackupRequest request;
  meta::Transfer& transfer = *request.mutable_transfer();
  transfer.set_imports(true);
  transfer.mutable_table()->set_name(create.name());
  *transfer.mutable_table()->mutable_schema() = create.schema();
  transfer.mutable_table()->set_settings(create.settings());
  transfer.set_bucket(given["S3BucketSource"]["S3Bucket"].text);
  transfer.set_prefix(given["S3BucketSource"]["S3KeyPrefix"].text);
  transfer.set_bucket_owner(given["S3BucketSource"]["S3BucketOwner"].text);
  transfer.set_format(given["InputFormat"].text);
  transfer.set_compression(given["InputCompressionType"] ? given["InputCompressionType"].text
                                                         : "NONE");
  const Field& csv = given["InputFormatOptions"]["Csv"];
  transfer.set_csv_delimiter(csv["Delimiter"].text);
  for (const Field& column : csv["HeaderList"].children) transfer.add_csv_header(column.text);
  return IfEncryptionIsAvailable(call, given["TableCreationParameters"]["SSESpecification"],
                                 [call, request] { return StartTransfer(call, request); });
}

absl::Status DescribeExport(const CallPtr& call) {
  return DescribeTransfer(call, /*imports=*/false);
}

absl::Status DescribeImport(const CallPtr& call) {
  return DescribeTransfer(call, /*imports=*/true);
}

absl::Status ListExports(const CallPtr& call) { return ListTransfers(call, /*imports=*/false); }

absl::Status ListImports(const CallPtr& call) { return ListTransfers(call, /*imports=*/true); }

}  // namespace ringleader::dynamodb
