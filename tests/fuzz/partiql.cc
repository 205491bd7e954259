// PartiQL statements. The first byte is the number of parameters. Any text is refused with a
// readable validation error, or becomes a plan whose expressions and keys a node will accept.
#include <string>
#include <vector>

#include "model/expression/key_condition.h"
#include "model/item_codec.h"
#include "model/partiql/plan.h"
#include "model/partiql/token_reader.h"
#include "tests/fuzz/fuzz.h"

namespace ringleader::model::partiql {
namespace {

TableSchema SampleSchema() {
  const KeyAttribute id{"id", AttributeType::kString};
  const KeyAttribute at{"at", AttributeType::kNumber};
  const KeyAttribute tag{"tag", AttributeType::kString};
  TableSchema schema{.id = 1, .name = "things", .key = {id, at}};
  schema.local_indexes.push_back(
      {.id = 2, .name = "local", .key = {id, tag}, .projection = ProjectionType::kKeysOnly});
  schema.global_indexes.push_back({.id = 3, .name = "global", .key = {tag, at}, .more_sort = {id}});
  return schema;
}

void CheckRefusal(const absl::Status& status) {
  CHECK(absl::IsInvalidArgument(status) && IsUtf8(status.message())) << status;
}

void CheckQuery(const Plan& plan, size_t read, const TableSchema& schema) {
  Expressions all = plan.expressions;
  for (const Attribute& attribute : plan.keys[read])
    all.values.Set(attribute.name, attribute.value);
  if (const std::string& own = plan.bounds.at(read).sort_condition; !own.empty()) {
    all.key_condition += " AND " + own;
    all.names.emplace_back(kSortPlaceholder, plan.sort_attribute);
  }
  Placeholders placeholders = Placeholders::Make(all.names, all.values).value();
  CHECK_OK(KeyCondition::Parse(all.key_condition, schema.key, &placeholders));
}

void FuzzStatement(absl::string_view text, size_t parameters) {
  CHECK(FirstStatementLength(text).value_or(0) <= text.size());
  const auto statement =
      ParseStatement(text, std::vector<AttributeValue>(parameters, AttributeValue::String("p")));
  if (!statement.ok()) return CheckRefusal(statement.status());
  const TableSchema schema = SampleSchema();
  if (const absl::Status allowed = CheckDynamoDbRestrictions(*statement, schema); !allowed.ok())
    CheckRefusal(allowed);
  const auto plan = PlanStatement(*statement, schema);
  if (!plan.ok()) return CheckRefusal(plan.status());
  CHECK(!plan->keys.empty() && plan->keys.size() <= kReadsMax);
  CHECK_OK(DecodeItem(EncodeItem(plan->expressions.values)));
  CHECK_OK(DecodeItem(EncodeItem(plan->item)));
  for (size_t read = 0; read < plan->keys.size(); ++read) {
    const Item& key = plan->keys[read];
    plan->rows.Select(key);
    if (plan->operation == Plan::Operation::kQuery) {
      if (plan->index.empty()) CheckQuery(*plan, read, schema);
    } else if (plan->operation != Plan::Operation::kScan) {
      CHECK_OK(schema.ValidateKey(key));
    }
  }
}

}  // namespace
}  // namespace ringleader::model::partiql

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ringleader::fuzz::Input input(ringleader::fuzz::View(data, size));
  const size_t parameters = input.Byte() % 4;
  ringleader::model::partiql::FuzzStatement(input.Rest(), parameters);
  return 0;
}
