// GetItem, PutItem, DeleteItem and UpdateItem.
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/wording.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "gateway/dynamodb/operations/items/update_size.h"
#include "gateway/dynamodb/operations/operations.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

absl::StatusOr<std::string> GetItemBody(const Field& request,
                                        const std::optional<model::Projection>& projection,
                                        const absl::StatusOr<data::v1::Response>& response) {
  RETURN_IF_ERROR(response.status());
  JsonWriter json;
  model::Item item;
  if (response->found()) {
    ASSIGN_OR_RETURN(item, model::DecodeItem(response->item()));
    projection.has_value() ? json.Item("Item", projection->Apply(item)) : json.Item("Item", item);
  }
  if (WantsCapacity(request)) {
    const ConsumedCapacity capacity{
        .table = ReadUnits(model::ItemBytes(item), request["ConsistentRead"].flag)};
    capacity.Write(request, request["TableName"].text, json.Object("ConsumedCapacity"));
  }
  return json.Finish();
}

// `collection` is the item's partition key if ItemCollectionMetrics are to be returned.
absl::StatusOr<std::string> WriteBody(const Field& request, const model::Item& collection,
                                      const absl::StatusOr<data::v1::Response>& response) {
  if (request["AttributeUpdates"] &&
      model::CauseOf(response.status()) == model::ErrorCause::kOperandType) {
    return ValidationError("Type mismatch for attribute to update");
  }
  RETURN_IF_ERROR(response.status());
  JsonWriter json;
  if (!response->item().empty()) {
    ASSIGN_OR_RETURN(const model::Item attributes, model::DecodeItem(response->item()));
    json.Item("Attributes", attributes);
  }
  if (WantsCapacity(request)) {
    ConsumedCapacity capacity;
    capacity.Add(response->capacity());
    capacity.Write(request, request["TableName"].text, json.Object("ConsumedCapacity"));
    json.End();
  }
  if (!collection.empty()) {
    WriteCollectionMetrics(collection, response->collection_bytes(),
                           json.Object("ItemCollectionMetrics"));
  }
  return json.Finish();
}

void SendWrite(const CallPtr& call, data::v1::Request write, model::Item collection) {
  write.set_wants_collection_bytes(!collection.empty());
  call->backend.Execute(std::move(write), [call, collection = std::move(collection)](
                                              const absl::StatusOr<data::v1::Response>& response) {
    call->reply(WriteBody(call->request, collection, response));
  });
}

// `keyed` is the Item or the Key of the request.
void StartWrite(const CallPtr& call, const Field& keyed, data::v1::Request write) {
  const std::string name = TableNameOf(call->request["TableName"].text);
  write.set_table_name(name);
  write.set_wants_capacity(WantsCapacity(call->request));
  call->sdk.Name(write);
  if (call->request["ReturnItemCollectionMetrics"].text != "SIZE")
    return SendWrite(call, std::move(write), {});
  call->backend.FindTable(name, "",
                          [call, &keyed, write = std::move(write)](
                              const absl::StatusOr<const client::MapTable*>& table) mutable {
                            if (!table.ok()) return call->reply(table.status());
                            SendWrite(call, std::move(write),
                                      CollectionKeyOf((*table)->description.schema(), keyed.item));
                          });
}

// Fills the fields that Put, Delete and Update have in common.
template <typename Write>
absl::Status ReadWriteOptions(const Field& request, Write& write) {
  data::v1::ReturnValues returned = data::v1::RETURN_VALUES_NONE;
  if (const Field& given = request["ReturnValues"]) {
    data::v1::ReturnValues_Parse("RETURN_VALUES_" + given.text, &returned);
  }
  if (!std::is_same_v<Write, data::v1::Update> && returned > data::v1::RETURN_VALUES_ALL_OLD) {
    return ValidationError("ReturnValues can only be ALL_OLD or NONE");
  }
  write.set_return_values(returned);
  write.set_return_item_on_condition_failure(request["ReturnValuesOnConditionCheckFailure"].text ==
                                             "ALL_OLD");
  ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(request));
  if (expressions.wire.has_value()) *write.mutable_expressions() = *std::move(expressions.wire);
  return absl::OkStatus();
}

}  // namespace

// The whole item is fetched and projected here: only whole items are cached, and the capacity
// depends on the size of the whole item.
absl::Status GetItem(const CallPtr& call) {
  const Field& request = call->request;
  ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(request));
  data::v1::Request read;
  read.set_table_name(TableNameOf(request["TableName"].text));
  read.mutable_get()->set_key(model::EncodeItem(request["Key"].item));
  if (expressions.wire) *read.mutable_get()->mutable_expressions() = *std::move(expressions.wire);
  call->backend.ReadWholeItem(std::move(read), request["ConsistentRead"].flag,
                              [call, projection = std::move(expressions.projection)](
                                  const absl::StatusOr<data::v1::Response>& response) {
                                call->reply(GetItemBody(call->request, projection, response));
                              });
  return absl::OkStatus();
}

absl::Status PutItem(const CallPtr& call) {
  const Field& item = call->request["Item"];
  data::v1::Request write;
  RETURN_IF_ERROR(model::ValidateItem(item.item));
  RETURN_IF_ERROR(InValidationEnvelope(ReadWriteOptions(call->request, *write.mutable_put())));
  write.mutable_put()->set_item(model::EncodeItem(item.item));
  StartWrite(call, item, std::move(write));
  return absl::OkStatus();
}

absl::Status DeleteItem(const CallPtr& call) {
  const Field& key = call->request["Key"];
  data::v1::Request write;
  RETURN_IF_ERROR(InValidationEnvelope(ReadWriteOptions(call->request, *write.mutable_delete_())));
  write.mutable_delete_()->set_key(model::EncodeItem(key.item));
  StartWrite(call, key, std::move(write));
  return absl::OkStatus();
}

absl::Status UpdateItem(const CallPtr& call) {
  const Field& key = call->request["Key"];
  data::v1::Request write;
  RETURN_IF_ERROR(InValidationEnvelope(ReadWriteOptions(call->request, *write.mutable_update())));
  RETURN_IF_ERROR(CheckAssignedBytes(write.update().expressions()));
  write.mutable_update()->set_key(model::EncodeItem(key.item));
  StartWrite(call, key, std::move(write));
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
