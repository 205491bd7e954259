// Query and Scan.
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/wording.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "gateway/dynamodb/operations/operations.h"
#include "model/error_cause.h"
#include "model/item_codec.h"
#include "model/vector.h"

namespace ringleader::dynamodb {
namespace {

enum class Source : uint8_t { kTable, kLocalIndex, kGlobalIndex };

constexpr absl::string_view kStartKeyMismatch =
    "The provided starting key is invalid: The provided key element does not match the schema";

absl::Status InvalidStartKey(const Field& request) {
  return ValidationError(request.shape->name == "Query" ? "The provided starting key is invalid"
                                                        : kStartKeyMismatch);
}

absl::Status CheckSelect(const Field& request) {
  const std::string& select = request["Select"].text;
  const Field& projection =
      request["AttributesToGet"] ? request["AttributesToGet"] : request["ProjectionExpression"];
  if (select == "SPECIFIC_ATTRIBUTES") {
    if (projection) return absl::OkStatus();
    const absl::Status missing = ValidationError(
        "Must specify the AttributesToGet or ProjectionExpression when choosing to get "
        "SPECIFIC_ATTRIBUTES");
    return request.shape->name == "Query" ? InValidationEnvelope(missing) : missing;
  }
  if (!select.empty() && projection) {
    return ValidationError(absl::StrCat("Cannot specify the ", projection.name,
                                        " when choosing to get ",
                                        select == "COUNT" ? "only the Count" : select));
  }
  if (select == "ALL_PROJECTED_ATTRIBUTES" && !request["IndexName"]) {
    return ValidationError(
        "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
  }
  return absl::OkStatus();
}

absl::Status CheckSegments(const Field& segment, const Field& total) {
  if (segment && !total) {
    return ValidationError(
        "The TotalSegments parameter is required but was not present in the request when Segment "
        "parameter is present");
  }
  if (total && !segment) {
    return ValidationError(
        "The Segment parameter is required but was not present in the request when parameter "
        "TotalSegments is present");
  }
  if (total && segment.number >= total.number) {
    return ValidationError(
        absl::StrCat("The Segment parameter is zero-based and must be less than parameter "
                     "TotalSegments: Segment: ",
                     segment.number, " is not less than TotalSegments: ", total.number));
  }
  return absl::OkStatus();
}

// Fills the fields that Query and Scan have in common.
template <typename Read>
absl::Status ReadPageOptions(const Field& request, Read& read) {
  ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(request));
  RETURN_IF_ERROR(CheckSelect(request));
  if (expressions.wire.has_value()) *read.mutable_expressions() = *std::move(expressions.wire);
  if (const Field& start = request["ExclusiveStartKey"]) {
    // On the wire an empty key means the first page.
    if (start.item.empty()) return InvalidStartKey(request);
    read.set_exclusive_start_key(model::EncodeItem(start.item));
  }
  read.set_limit(static_cast<uint32_t>(
      std::min<int64_t>(request["Limit"].number, std::numeric_limits<int32_t>::max())));
  read.set_count_only(request["Select"].text == "COUNT");
  read.set_index_name(request["IndexName"].text);
  read.set_all_attributes(request["IndexName"] && request["Select"].text == "ALL_ATTRIBUTES");
  return absl::OkStatus();
}

absl::StatusOr<Source> CheckIndexRead(const Field& request, const meta::TableSchema& schema) {
  const std::string& name = request["IndexName"].text;
  const meta::Index* index = FindIndex(schema, name);
  if (index == nullptr || index->state() == meta::INDEX_STATE_DELETING) {
    return ValidationError(absl::StrCat("The table does not have the specified index: ", name));
  }
  RETURN_IF_ERROR(model::CheckIndexKind(index->has_vector(), request.shape->name));
  if (!index->global()) return Source::kLocalIndex;
  if (request["ConsistentRead"].flag) {
    return ValidationError("Consistent reads are not supported on global secondary indexes");
  }
  if (index->state() == meta::INDEX_STATE_BACKFILLING) {
    return ValidationError(
        absl::StrCat("Cannot read from backfilling global secondary index: ", name));
  }
  if (request["Select"].text == "ALL_ATTRIBUTES" && index->projection() != meta::PROJECTION_ALL) {
    return InvalidParameter(
        absl::StrCat("Select type ALL_ATTRIBUTES is not supported for global secondary index ",
                     name, " because its projection type is not ALL"));
  }
  return Source::kGlobalIndex;
}

ConsumedCapacity CapacityOfPage(const Field& request, Source source, const data::v1::Page& page) {
  ConsumedCapacity capacity;
  capacity.AddPage(page, request["IndexName"].text, source == Source::kGlobalIndex,
                   request["ConsistentRead"].flag);
  return capacity;
}

absl::StatusOr<std::string> PageBody(const Field& request, Source source,
                                     const absl::StatusOr<data::v1::Response>& response) {
  const model::ErrorCause cause = model::CauseOf(response.status());
  if (cause == model::ErrorCause::kKeyInFilter && request["QueryFilter"]) {
    return ValidationError(
        absl::StrReplaceAll(response.status().message(), {{"Filter Expression", "QueryFilter"}}));
  }
  // The start key is the only key of a Query or Scan.
  if (cause == model::ErrorCause::kKeyMismatch || response.status().message() == kStartKeyMismatch)
    return InvalidStartKey(request);
  RETURN_IF_ERROR(response.status());
  const data::v1::Page& page = response->page();
  JsonWriter json;
  json.Integer("Count", static_cast<int64_t>(page.count()));
  if (request["Select"].text != "COUNT") {
    json.Array("Items");
    for (const std::string& bytes : page.items()) {
      ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
      json.Item(item);
    }
    json.End();
  }
  if (!page.last_evaluated_key().empty()) {
    ASSIGN_OR_RETURN(const model::Item key, model::DecodeItem(page.last_evaluated_key()));
    json.Item("LastEvaluatedKey", key);
  }
  json.Integer("ScannedCount", static_cast<int64_t>(page.scanned_count()));
  if (WantsCapacity(request)) {
    CapacityOfPage(request, source, page)
        .Write(request, request["TableName"].text, json.Object("ConsumedCapacity"));
  }
  return json.Finish();
}

void SendPageRead(const CallPtr& call, data::v1::Request read, Source source) {
  call->backend.Read(std::move(read), call->request["ConsistentRead"].flag,
                     [call, source](const absl::StatusOr<data::v1::Response>& response) {
                       call->reply(PageBody(call->request, source, response));
                     });
}

void StartPageRead(const CallPtr& call, data::v1::Request read) {
  const std::string name = TableNameOf(call->request["TableName"].text);
  read.set_table_name(name);
  const Field& index = call->request["IndexName"];
  if (!index) return SendPageRead(call, std::move(read), Source::kTable);
  call->backend.FindTable(
      name, index.text,
      [call, read = std::move(read)](const absl::StatusOr<const client::MapTable*>& table) mutable {
        if (!table.ok()) return call->reply(table.status());
        const absl::StatusOr<Source> source =
            CheckIndexRead(call->request, (*table)->description.schema());
        if (!source.ok()) return call->reply(source.status());
        SendPageRead(call, std::move(read), *source);
      });
}

}  // namespace

absl::Status Query(const CallPtr& call) {
  const Field& request = call->request;
  data::v1::Request read;
  if (!request["KeyConditions"] && !request["KeyConditionExpression"]) {
    return ValidationError(
        "Either the KeyConditions or KeyConditionExpression parameter must be specified in the "
        "request.");
  }
  RETURN_IF_ERROR(ReadPageOptions(request, *read.mutable_query()));
  read.mutable_query()->set_backward(request["ScanIndexForward"] &&
                                     !request["ScanIndexForward"].flag);
  StartPageRead(call, std::move(read));
  return absl::OkStatus();
}

absl::Status Scan(const CallPtr& call) {
  const Field& request = call->request;
  data::v1::Request read;
  RETURN_IF_ERROR(CheckSegments(request["Segment"], request["TotalSegments"]));
  RETURN_IF_ERROR(ReadPageOptions(request, *read.mutable_scan()));
  read.mutable_scan()->set_segment(static_cast<uint32_t>(request["Segment"].number));
  read.mutable_scan()->set_segments(static_cast<uint32_t>(request["TotalSegments"].number));
  StartPageRead(call, std::move(read));
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
