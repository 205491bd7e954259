// BatchGetItem.
#include <algorithm>
#include <optional>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/wording.h"
#include "gateway/dynamodb/operations/items/batch.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::dynamodb {
namespace {

constexpr size_t kBatchKeysMax = 100;
constexpr size_t kBatchResponseBytesMax = 16 << 20;

// Writes the options of one table again, so that UnprocessedKeys can be sent as the next request.
void WriteReadOptions(const Field& table, JsonWriter& json) {
  if (const Field& consistent = table["ConsistentRead"])
    json.Boolean(consistent.name, consistent.flag);
  if (const Field& projection = table["ProjectionExpression"])
    json.Text(projection.name, projection.text);
  if (const Field& attributes = table["AttributesToGet"]) {
    json.Array(attributes.name);
    for (const Field& attribute : attributes.children) json.Text(attribute.text);
    json.End();
  }
  if (const Field& names = table["ExpressionAttributeNames"]) {
    json.Object(names.name);
    for (const Field& name : names.children) json.Text(name.name, name.text);
    json.End();
  }
}

class GetBatch : public Batch {
 public:
  // `projections` is by table.
  GetBatch(const CallPtr& call, std::vector<RequestExpressions> projections)
      : Batch(call),
        backend_(call->backend),
        projections_(std::move(projections)),
        items_(projections_.size()) {}

 private:
  absl::Status AddEntries(size_t table, const client::MapTable& found) override {
    for (const Field& key : tables()[table]["Keys"].children) {
      RETURN_IF_ERROR(found.schema.ValidateKey(key.item).status());
      Entry entry{.table = table, .given = &key};
      entry.request.mutable_get()->set_key(model::EncodeItem(key.item));
      if (const auto& wire = projections_[table].wire) {
        *entry.request.mutable_get()->mutable_expressions() = *wire;
      }
      RETURN_IF_ERROR(Add(std::move(entry), key.item));
    }
    return absl::OkStatus();
  }

  absl::Status Take(Entry& entry, const data::v1::Response& response) override {
    size_t stored_bytes = 0;
    if (response.found()) {
      ASSIGN_OR_RETURN(model::Item item, model::DecodeItem(response.item()));
      stored_bytes = model::ItemBytes(item);
      if (const auto& projection = projections_[entry.table].projection)
        item = projection->Apply(item);
      const size_t bytes = model::ItemBytes(item);
      // An item is held as JSON, and again in the response. Without room for it, the batch returns
      // the items that it has, or else this one.
      is_full_ = response_bytes_ + bytes > kBatchResponseBytesMax || !backend_.Hold(2 * bytes);
      if (is_full_ && response_bytes_ != 0) return absl::OkStatus();
      response_bytes_ += bytes;
      model::AppendJson(item, &items_[entry.table].emplace_back());
    }
    capacity(entry.table).table +=
        ReadUnits(stored_bytes, tables()[entry.table]["ConsistentRead"].flag);
    entry.is_processed = true;
    return absl::OkStatus();
  }

  bool IsFull() const override { return is_full_; }

  void WriteResults(JsonWriter& json) override {
    json.Object("Responses");
    for (size_t table = 0; table < tables().size(); ++table) {
      json.Array(tables()[table].name);
      for (const std::string& item : std::exchange(items_[table], {})) json.Raw(item);
      json.End();
    }
    json.End().Object("UnprocessedKeys");
    for (size_t table = 0; table < tables().size(); ++table) {
      const std::vector<const Field*> keys = Unprocessed(table);
      if (keys.empty()) continue;
      WriteReadOptions(tables()[table], json.Object(tables()[table].name));
      json.Array("Keys");
      for (const Field* key : keys) json.Item(key->item);
      json.End().End();
    }
    json.End();
  }

  Backend& backend_;
  const std::vector<RequestExpressions> projections_;
  std::vector<std::vector<std::string>> items_;  // as JSON, by table
  size_t response_bytes_ = 0;
  bool is_full_ = false;
};

}  // namespace

absl::Status BatchGetItem(const CallPtr& call) {
  const std::vector<Field>& tables = call->request["RequestItems"].children;
  if (tables.empty()) {
    return InValidationEnvelope(
        ValidationError("Value at 'RequestItems' failed to satisfy constraint: Member must have "
                        "length greater than or equal to 1"));
  }
  const auto some_table_has = [&tables](absl::string_view member) {
    return std::ranges::any_of(
        tables, [member](const Field& table) { return static_cast<bool>(table[member]); });
  };
  if (some_table_has("AttributesToGet") && some_table_has("ProjectionExpression"))
    return MixedParameters({"AttributesToGet"}, {"ProjectionExpression"});
  std::vector<RequestExpressions> projections;
  size_t keys = 0;
  for (const Field& table : tables) {
    keys += table["Keys"].children.size();
    if (keys > kBatchKeysMax)
      return ValidationError("Too many items requested for the BatchGetItem call");
    ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(table));
    projections.push_back(std::move(expressions));
  }
  std::make_shared<GetBatch>(call, std::move(projections))->Start();
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
