#include "access/item_keys.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "model/bucket_keys.h"
#include "model/expression/condition.h"
#include "model/expression/projection.h"
#include "model/expression/update.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::access {
namespace {

using data::v1::Request;
using policy::Key;
using AttributeNames = std::set<std::string>;

// More names count as all attributes. This bounds the work of matching them against patterns.
constexpr size_t kAttributeNamesBytesMax = 32 << 10;

// The parts of a request that policies can test, whatever its operation.
struct RequestParts {
  const std::string* item = nullptr;  // a key or a whole item; null for a query or a scan
  const data::v1::Expressions* expressions = &data::v1::Expressions::default_instance();
  absl::string_view select = {};  // empty for writes
  data::v1::ReturnValues returned = data::v1::RETURN_VALUES_NONE;
  bool returns_item_on_failure = false;

  bool returns_whole_items() const {
    if (returns_item_on_failure) return true;
    if (!select.empty()) return select != "SPECIFIC_ATTRIBUTES" && select != "COUNT";
    return returned != data::v1::RETURN_VALUES_NONE &&
           returned != data::v1::RETURN_VALUES_UPDATED_OLD &&
           returned != data::v1::RETURN_VALUES_UPDATED_NEW;
  }
};

template <typename Read>
RequestParts PageParts(const Read& read) {
  const bool is_projected = !read.expressions().projection().empty();
  const bool is_whole = read.all_attributes() || (!is_projected && read.index_name().empty());
  return {.expressions = &read.expressions(),
          .select = read.count_only() ? "COUNT"
                    : is_whole        ? "ALL_ATTRIBUTES"
                    : is_projected    ? "SPECIFIC_ATTRIBUTES"
                                      : "ALL_PROJECTED_ATTRIBUTES"};
}

template <typename Write>
RequestParts WriteParts(const Write& write, const std::string& item,
                        data::v1::ReturnValues returned) {
  return {.item = &item,
          .expressions = &write.expressions(),
          .returned = returned,
          .returns_item_on_failure = write.return_item_on_condition_failure()};
}

RequestParts PartsOf(const Request& request) {
  switch (request.operation_case()) {
    case Request::kGet:
      return {.item = &request.get().key(),
              .expressions = &request.get().expressions(),
              .select = request.get().expressions().projection().empty() ? "ALL_ATTRIBUTES"
                                                                         : "SPECIFIC_ATTRIBUTES"};
    case Request::kPut:
      return WriteParts(request.put(), request.put().item(), request.put().return_values());
    case Request::kDelete:
      return WriteParts(request.delete_(), request.delete_().key(),
                        request.delete_().return_values());
    case Request::kUpdate:
      return WriteParts(request.update(), request.update().key(), request.update().return_values());
    case Request::kCheck:
      return WriteParts(request.check(), request.check().key(), data::v1::RETURN_VALUES_NONE);
    case Request::kQuery:
      return PageParts(request.query());
    case Request::kScan:
      return PageParts(request.scan());
    case Request::kSearch:
      return {.expressions = &request.search().expressions(),
              .select = request.search().expressions().projection().empty()
                            ? "ALL_PROJECTED_ATTRIBUTES"
                            : "SPECIFIC_ATTRIBUTES"};
    default:
      return {.select = "ALL_ATTRIBUTES"};
  }
}

void AddLeadingKey(const model::AttributeValue& value, policy::Context& context) {
  if (value.is_string() && value.string().size() <= model::kPartitionKeyBytesMax) {
    context.Add(Key::kLeadingKeys, value.string());
  } else if (value.is_number()) {
    context.Add(Key::kLeadingKeys, value.number().ToString());
  } else if (value.is_binary() && value.binary().size() <= model::kPartitionKeyBytesMax) {
    context.Add(Key::kLeadingKeys, absl::Base64Escape(value.binary()));
  } else {
    context.SetAll(Key::kLeadingKeys);
  }
}

bool IsOnlyName(const auto& names, absl::string_view name) {
  return names.size() == 1 && names[0] == name;
}

bool HasBucketKey(const v1::Catalog::Keys& keys, bool is_ordered) {
  if (!keys.index().empty()) return false;
  return is_ordered ? IsOnlyName(keys.partition(), key_value::kBucketPartition) &&
                          IsOnlyName(keys.sort(), key_value::kBucketKey)
                    : IsOnlyName(keys.partition(), key_value::kBucketKey) && keys.sort().empty();
}

// All keys of an ordered bucket share this partition key, so their own keys are the leading ones.
// A local index has that partition key too.
bool NamesOrderedBucket(const model::AttributeValue& partition, const v1::Catalog::Keys& keys) {
  return partition.is_string() && partition.string() == key_value::kBucketPartitionValue &&
         (keys.index().empty() ? HasBucketKey(keys, /*is_ordered=*/true)
                               : IsOnlyName(keys.partition(), key_value::kBucketPartition));
}

// Returns false if the key condition does not select keys by their beginning.
bool AddQueriedBucketKeys(const model::ConditionNode& node, policy::Context& context) {
  using enum model::ConditionNode::Operator;
  for (const model::ConditionNode& child : node.conditions) {
    if (AddQueriedBucketKeys(child, context)) return true;
  }
  if ((node.op != kEqual && node.op != kBeginsWith) || !node.operands[0].is_path() ||
      node.operands[0].path.front().name != key_value::kBucketKey)
    return false;
  const auto& value = node.operands[1].value;
  if (value == nullptr || !value->is_string() ||
      value->string().size() > model::kPartitionKeyBytesMax)
    return false;
  node.op == kEqual ? context.Add(Key::kLeadingKeys, value->string())
                    : context.AddPrefix(Key::kLeadingKeys, value->string());
  return true;
}

// A valid key or search condition is a conjunction with one equality for each partition key
// attribute.
void AddQueriedKeys(const model::ConditionNode& root, const model::ConditionNode& node,
                    const v1::Catalog::Keys& keys, policy::Context& context) {
  for (const model::ConditionNode& child : node.conditions)
    AddQueriedKeys(root, child, keys, context);
  const auto is_partition_key = [&](const model::Operand& operand) {
    return operand.is_path() && std::find(keys.partition().begin(), keys.partition().end(),
                                          operand.path.front().name) != keys.partition().end();
  };
  if (std::none_of(node.operands.begin(), node.operands.end(), is_partition_key)) return;
  if (node.op != model::ConditionNode::Operator::kEqual) return context.SetAll(Key::kLeadingKeys);
  for (const model::Operand& operand : node.operands) {
    if (operand.value == nullptr) continue;
    if (!NamesOrderedBucket(*operand.value, keys)) {
      AddLeadingKey(*operand.value, context);
    } else if (!AddQueriedBucketKeys(root, context)) {
      context.AddPrefix(Key::kLeadingKeys, "");
    }
  }
}

void AddPrefixOfBucket(const std::string& prefix, const v1::Catalog::Keys& keys,
                       policy::Context& context) {
  const bool is_bucket =
      HasBucketKey(keys, /*is_ordered=*/false) || HasBucketKey(keys, /*is_ordered=*/true);
  if (!is_bucket || prefix.size() > model::kPartitionKeyBytesMax)
    return context.SetAll(Key::kLeadingKeys);
  context.AddPrefix(Key::kLeadingKeys, prefix);
}

void AddValueNames(const model::UpdateValue& value, AttributeNames& names) {
  if (!value.path.empty()) names.insert(value.path.front().name);
  for (const model::UpdateValue& operand : value.operands) AddValueNames(operand, names);
}

// `context` is null unless the key condition selects the items.
absl::Status AddExpressions(const data::v1::Expressions& expressions, const v1::Catalog::Keys& keys,
                            AttributeNames& names, policy::Context* context) {
  using model::ExpressionKind;
  ASSIGN_OR_RETURN(model::Item values, model::DecodeItem(expressions.values()));
  ASSIGN_OR_RETURN(
      model::Placeholders placeholders,
      model::Placeholders::Make({expressions.names().begin(), expressions.names().end()},
                                std::move(values)));
  for (const auto& [text, kind] :
       {std::pair(&expressions.condition(), ExpressionKind::kCondition),
        std::pair(&expressions.filter(), ExpressionKind::kFilter),
        std::pair(&expressions.key_condition(), ExpressionKind::kKeyCondition)}) {
    if (text->empty()) continue;
    ASSIGN_OR_RETURN(const auto condition, model::Condition::Parse(*text, kind, &placeholders));
    for (const model::Path* path : condition.Paths()) names.insert(path->front().name);
    if (kind == ExpressionKind::kKeyCondition && context != nullptr) {
      AddQueriedKeys(condition.root(), condition.root(), keys, *context);
    }
  }
  if (!expressions.projection().empty()) {
    ASSIGN_OR_RETURN(const auto projection,
                     model::Projection::Parse(expressions.projection(), &placeholders));
    for (const model::Path& path : projection.paths()) names.insert(path.front().name);
  }
  if (!expressions.update().empty()) {
    ASSIGN_OR_RETURN(const auto update, model::Update::Parse(expressions.update(), &placeholders));
    for (const model::UpdateAction& action : update.actions()) {
      names.insert(action.path.front().name);
      AddValueNames(action.value, names);
    }
  }
  return absl::OkStatus();
}

}  // namespace

void AddOptionKeys(const Request& request, policy::Context& context) {
  const RequestParts parts = PartsOf(request);
  if (parts.select.empty()) {
    // A write that asks for values in both outcomes has two, and a policy must permit both.
    if (parts.returns_item_on_failure) context.Add(Key::kReturnValues, "ALL_OLD");
    if (parts.returns_item_on_failure && parts.returned == data::v1::RETURN_VALUES_NONE) return;
    const absl::string_view name = data::v1::ReturnValues_Name(parts.returned);
    context.Add(Key::kReturnValues, std::string(absl::StripPrefix(name, "RETURN_VALUES_")));
  } else {
    context.Add(Key::kSelect, std::string(parts.select));
    context.Add(Key::kFullTableScan,
                request.has_scan() || key_value::IsHashedPrefixQuery(request) ? "true" : "false");
  }
}

absl::Status AddItemKeys(const Request& request, const v1::Catalog::Keys* keys,
                         policy::Context& context) {
  if (keys == nullptr) {
    context.SetAll(Key::kLeadingKeys);
    context.SetAll(Key::kAttributes);
    return absl::OkStatus();
  }
  const RequestParts parts = PartsOf(request);
  AttributeNames names(keys->partition().begin(), keys->partition().end());
  names.insert(keys->sort().begin(), keys->sort().end());
  if (!keys->vector().empty()) names.insert(keys->vector());  // scores reveal the vector
  const bool selects_by_key = request.has_query() || request.has_search();
  if (parts.item != nullptr) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(*parts.item));
    for (const auto& [name, value] : item) names.emplace(name);
    for (const std::string& name : keys->partition()) {
      const model::AttributeValue* value = item.Find(name);
      if (value != nullptr && NamesOrderedBucket(*value, *keys))
        value = item.Find(key_value::kBucketKey);
      if (value != nullptr) AddLeadingKey(*value, context);
    }
  }
  if (request.query().has_prefix())
    AddPrefixOfBucket(request.query().prefix().text(), *keys, context);
  if (request.read_changes().has_prefix())
    AddPrefixOfBucket(request.read_changes().prefix(), *keys, context);
  RETURN_IF_ERROR(
      AddExpressions(*parts.expressions, *keys, names, selects_by_key ? &context : nullptr));
  if (context.Find(Key::kLeadingKeys) == nullptr) context.SetAll(Key::kLeadingKeys);
  size_t bytes = 0;
  for (const std::string& name : names) bytes += name.size();
  if (parts.returns_whole_items() || bytes > kAttributeNamesBytesMax) {
    context.SetAll(Key::kAttributes);
  } else {
    for (const std::string& name : names) context.Add(Key::kAttributes, name);
  }
  return absl::OkStatus();
}

std::string KeyJsonOf(const Request& request, const v1::Catalog::Keys& keys) {
  const RequestParts parts = PartsOf(request);
  if (parts.item == nullptr) return "";
  const absl::StatusOr<model::Item> item = model::DecodeItem(*parts.item);
  if (!item.ok()) return "";
  model::Item key;
  for (const auto* names : {&keys.partition(), &keys.sort()}) {
    for (const std::string& name : *names) {
      const model::AttributeValue* value = item->Find(name);
      if (value == nullptr || model::ValueBytes(*value) > model::kPartitionKeyBytesMax) return "";
      key.Set(name, *value);
    }
  }
  std::string json;
  model::AppendJson(key, &json);
  return json;
}

}  // namespace ringleader::access
