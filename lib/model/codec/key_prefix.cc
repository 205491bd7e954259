#include "model/codec/key_prefix.h"

#include "model/bucket_keys.h"

namespace ringleader::model {

BucketKind BucketKindOf(const KeySchema& key) {
  const auto is_text = [](const auto& attribute, absl::string_view name) {
    return attribute.name == name && attribute.type == AttributeType::kString;
  };
  if (!key.sort.has_value())
    return is_text(key.partition, key_value::kBucketKey) ? BucketKind::kHashed : BucketKind::kNone;
  return is_text(key.partition, key_value::kBucketPartition) &&
                 is_text(*key.sort, key_value::kBucketKey)
             ? BucketKind::kOrdered
             : BucketKind::kNone;
}

KeyPrefix KeyPrefix::Of(const TableSchema& table, absl::string_view text) {
  KeyPrefix prefix{.table = table.id};
  const BucketKind kind = BucketKindOf(table.key);
  if (kind == BucketKind::kNone) return prefix;
  if (kind == BucketKind::kOrdered)
    AppendKeyComponent(AttributeValue::String(key_value::kBucketPartitionValue), &prefix.head);
  const SortCondition begins{.op = SortCondition::Operator::kBeginsWith,
                             .low = AttributeValue::String(std::string(text))};
  prefix.head = SortKeyRange(prefix.head, begins).start;
  return prefix;
}

std::string LeaseKeyOf(KeySpace space, const KeyPrefix& prefix, uint64_t partition) {
  const Token hash = Xxh64(prefix.head, partition);
  std::string key = TableRange(prefix.table, {hash, hash}).start;
  key.front() = static_cast<char>(space);
  return key;
}

KeyRange LeaseKeysOfTable(KeySpace space, TableId table) {
  KeyRange keys = TableRange(table, {});
  keys.start.front() = keys.limit.front() = static_cast<char>(space);
  return keys;
}

}  // namespace ringleader::model
