#include "client/key_value/bucket_format.h"

#include <utility>

#include "model/json.h"

namespace ringleader::key_value {
namespace {

// A few maps have no plain form.
std::string JsonOfValue(const AttributeValue& value) {
  std::string json;
  if (model::AppendPlainJson(value, &json).ok()) return json;
  json.clear();
  model::AppendJson(value, &json);
  return json;
}

}  // namespace

// An import or PutItem may have stored any value. One such key must not hide the others.
std::string TakeBucketValue(Item& item) {
  const AttributeValue* const value = item.Find(kBucketValue);
  if (value == nullptr || value->type() == AttributeType::kNull) return "";
  if (value->is_number()) return value->number().ToString();
  if (!value->is_binary() && !value->is_string()) return JsonOfValue(*value);
  // AttributeValue has no other way to give up its bytes without a copy.
  return std::move(const_cast<std::string&>(value->bytes()));
}

}  // namespace ringleader::key_value
