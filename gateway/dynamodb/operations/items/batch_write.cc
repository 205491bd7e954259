// BatchWriteItem.
#include <algorithm>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "gateway/dynamodb/operations/items/batch.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

constexpr size_t kBatchWritesMax = 25;

// Returns the Item of a put or the Key of a delete.
const Field& KeyedPartOf(const Field& write) { return write.children.front().children.front(); }

absl::StatusOr<model::KeyView> ValidateBatchKeys(const model::TableSchema& schema,
                                                 const Field& write) {
  const model::Item& item = KeyedPartOf(write).item;
  if (write["DeleteRequest"]) return schema.ValidateKey(item);
  // A batch reports a missing or mistyped key attribute of an item as it does that of a key.
  model::Item key;
  for (const model::Attribute& attribute : item) {
    if (schema.key.Contains(attribute.name)) key.Set(attribute.name, attribute.value);
  }
  RETURN_IF_ERROR(schema.ValidateKey(key).status());
  return schema.ValidateItemKeys(item);
}

class WriteBatch : public Batch {
 public:
  explicit WriteBatch(CallPtr call) : Batch(std::move(call)), collections_(tables().size()) {}

 private:
  struct Collection {
    model::Item key;
    uint64_t bytes = 0;
  };

  absl::Status AddEntries(size_t table, const client::MapTable& found) override {
    for (const Field& write : tables()[table].children) {
      ASSIGN_OR_RETURN(const model::KeyView key, ValidateBatchKeys(found.schema, write));
      const model::Item& item = KeyedPartOf(write).item;
      Entry entry{.table = table, .given = &write};
      if (write["PutRequest"]) {
        entry.request.mutable_put()->set_item(model::EncodeItem(item));
      } else {
        entry.request.mutable_delete_()->set_key(model::EncodeItem(item));
      }
      if (request()["ReturnItemCollectionMetrics"].text == "SIZE") {
        entry.collection = CollectionKeyOf(found.description.schema(), item);
      }
      entry.request.set_wants_capacity(WantsCapacity(request()));
      entry.request.set_wants_collection_bytes(!entry.collection.empty());
      RETURN_IF_ERROR(Add(std::move(entry), found.schema.CopyKey(key)));
    }
    return absl::OkStatus();
  }

  absl::Status Take(Entry& entry, const data::v1::Response& response) override {
    entry.is_processed = true;
    capacity(entry.table).Add(response.capacity());
    if (entry.collection.empty()) return absl::OkStatus();
    std::vector<Collection>& collections = collections_[entry.table];
    std::erase_if(collections,
                  [&](const Collection& other) { return other.key == entry.collection; });
    collections.push_back({entry.collection, response.collection_bytes()});
    return absl::OkStatus();
  }

  void WriteResults(JsonWriter& json) override {
    json.Object("UnprocessedItems");
    for (size_t table = 0; table < tables().size(); ++table) {
      const std::vector<const Field*> writes = Unprocessed(table);
      if (writes.empty()) continue;
      json.Array(tables()[table].name);
      for (const Field* write : writes) {
        const Field& keyed = KeyedPartOf(*write);
        json.Object().Object(write->children.front().name).Item(keyed.name, keyed.item).End().End();
      }
      json.End();
    }
    json.End();
    if (std::all_of(collections_.begin(), collections_.end(),
                    [](const auto& each) { return each.empty(); }))
      return;
    json.Object("ItemCollectionMetrics");
    for (size_t table = 0; table < tables().size(); ++table) {
      if (collections_[table].empty()) continue;
      json.Array(tables()[table].name);
      for (const Collection& collection : collections_[table]) {
        WriteCollectionMetrics(collection.key, collection.bytes, json.Object());
        json.End();
      }
      json.End();
    }
    json.End();
  }

  std::vector<std::vector<Collection>> collections_;  // by table
};

}  // namespace

absl::Status BatchWriteItem(const CallPtr& call) {
  const std::vector<Field>& tables = call->request["RequestItems"].children;
  if (tables.empty())
    return ValidationError("The requestItems parameter is required for BatchWriteItem");
  size_t writes = 0;
  for (const Field& table : tables) {
    writes += table.children.size();
    if (writes > kBatchWritesMax)
      return ValidationError("Too many items requested for the BatchWriteItem call");
    for (const Field& write : table.children) {
      if (write.children.size() != 1) {
        return ValidationError(
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of "
            "the supported datatypes");
      }
      if (write["PutRequest"]) RETURN_IF_ERROR(model::ValidateItem(KeyedPartOf(write).item));
    }
  }
  std::make_shared<WriteBatch>(call)->Start();
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
