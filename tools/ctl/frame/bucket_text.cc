#include "ctl/frame/bucket_text.h"

#include "absl/strings/str_cat.h"
#include "client/key_value/bucket_format.h"
#include "common/base/status.h"
#include "common/options/help_text.h"
#include "ctl/frame/hints.h"
#include "ctl/frame/item_text.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

absl::StatusOr<Item> KeyOfText(const model::TableSchema& schema, const std::string& text) {
  if (text.starts_with('{')) return ParseItem(text);
  const model::KeyAttribute& partition = schema.key.partition;
  Item key;
  if (schema.key.sort.has_value() && IsBucket(schema)) {
    key.Set(key_value::kBucketPartition, AttributeValue::String(key_value::kBucketPartitionValue));
    key.Set(key_value::kBucketKey, AttributeValue::String(text));
  } else if (partition.type == AttributeType::kNumber) {
    ASSIGN_OR_RETURN(const model::Decimal number, model::Decimal::Parse(text));
    key.Set(partition.name, AttributeValue::Number(number));
  } else {
    key.Set(partition.name, AttributeValue::String(text));
  }
  return key;
}

}  // namespace

// Without the expiry attribute, it may be another table with such a key, such as an index of S3.
bool IsBucket(const model::TableSchema& schema) {
  const auto is_text = [](const model::KeyAttribute& key, const char* name) {
    return key.name == name && key.type == AttributeType::kString;
  };
  const KeySchema& key = schema.key;
  return schema.expiry_attribute == key_value::kBucketExpiry &&
         is_text(key.sort.value_or(key.partition), key_value::kBucketKey) &&
         (!key.sort.has_value() || is_text(key.partition, key_value::kBucketPartition));
}

Item WithTextValue(const model::TableSchema& schema, Item item) {
  const AttributeValue* const value = item.Find(key_value::kBucketValue);
  if (value != nullptr && value->is_binary() && IsBucket(schema) && model::IsUtf8(value->binary()))
    item.Set(key_value::kBucketValue, AttributeValue::String(value->binary()));
  return item;
}

absl::StatusOr<Item> ParseKeyOf(const model::TableSchema& schema, const std::string& text) {
  absl::StatusOr<Item> key = KeyOfText(schema, text);
  const absl::Status valid = key.ok() ? schema.ValidateKey(*key).status() : key.status();
  if (valid.ok()) return key;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("the key ", model::Readable(text), ": ", Sentence(valid.message()),
                                " ", KeyHint(schema.key, schema.name)));
}

}  // namespace ringleader::ctl
