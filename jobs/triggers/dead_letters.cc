#include "jobs/triggers/dead_letters.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::triggers {
namespace {

// The rest of an item's size is for the other attributes.
constexpr size_t kDeadRecordBytesMax = model::kItemBytesMax - (16 << 10);

absl::StatusOr<std::vector<model::Item>> DeadLetterItems(const client::ClusterMap& map,
                                                         const v1::TriggerDefinition& trigger,
                                                         const Loss& loss) {
  using model::AttributeValue;
  const client::MapTable* const table = map.FindTable(trigger.dead_letter_table());
  if (table == nullptr) return absl::NotFoundError("it does not exist");
  if (!table->description.restore().empty()) return absl::UnavailableError("it is being restored");
  RETURN_IF_ERROR(CheckDeadLetterTable(table->description));
  std::vector<model::Item> items;
  const auto add = [&](uint64_t sequence, model::Item item) {
    const std::string number = dynamodb::SequenceNumberText(sequence);
    item.Set("trigger", AttributeValue::String(trigger.name()));
    item.Set("stream", AttributeValue::String(loss.origin.lambda_source_arn));
    item.Set("sequenceNumber", AttributeValue::String(number));
    item.Set("reason", AttributeValue::String(loss.reason));
    item.Set("time", AttributeValue::Number(model::Decimal(loss.time_us / 1'000'000)));
    item.Set(table->schema.key.partition.name,
             AttributeValue::String(absl::StrCat(trigger.name(), "/", loss.origin.stream, "/",
                                                 loss.origin.shard, "/", number,
                                                 loss.records.empty() ? "/gap" : "")));
    items.push_back(std::move(item));
  };
  if (loss.records.empty()) add(loss.next, {});
  for (const data::v1::ChangeRecord& record : loss.records) {
    model::Item item;
    ASSIGN_OR_RETURN(model::Item key, model::DecodeItem(record.key()));
    item.Set("keys", AttributeValue::FromMap(std::move(key)));
    std::string json;
    RETURN_IF_ERROR(dynamodb::AppendRecordJson(loss.origin, record, json));
    if (json.size() <= kDeadRecordBytesMax)
      item.Set("record", AttributeValue::String(std::move(json)));
    add(record.sequence(), std::move(item));
  }
  return items;
}

}  // namespace

absl::Status CheckDeadLetterTable(const v1::Table& table) {
  const model::TableSchema schema = client::SchemaOf(table);
  if (schema.key.partition.type == model::AttributeType::kString && !schema.key.sort.has_value())
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the dead-letter table ", table.name(),
                                                 " needs a string partition key and no sort key"));
}

async::Task<absl::Status> NoteDeadLetters(jobs::Runtime& runtime,
                                          const v1::TriggerDefinition& trigger, const Loss& loss) {
  CO_ASSIGN_OR_RETURN(const std::vector<model::Item> items,
                      DeadLetterItems(runtime.Map(), trigger, loss));
  std::vector<data::v1::Request> puts;
  for (const model::Item& item : items) {
    data::v1::Request& put = puts.emplace_back();
    put.set_table_name(trigger.dead_letter_table());
    put.mutable_put()->set_item(model::EncodeItem(item));
  }
  const std::vector<data::v1::Response> responses = co_await runtime.ExecuteAll(std::move(puts));
  co_return jobs::FirstError(responses);
}

}  // namespace ringleader::triggers
