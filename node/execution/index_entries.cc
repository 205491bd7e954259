#include "node/execution/index_entries.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/error.h"
#include "model/error_cause.h"
#include "model/item_codec.h"
#include "model/vector.h"
#include "node/storage/index_records.h"

namespace ringleader {
namespace {

struct IndexEntry {
  std::string key;
  model::Item item;
};

std::optional<IndexEntry> EntryIn(const model::IndexCodec& index, const model::Item* item) {
  if (item == nullptr) return std::nullopt;
  std::optional<std::string> key = index.KeyOf(*item);
  if (!key.has_value()) return std::nullopt;
  return IndexEntry{*std::move(key), index.EntryOf(*item)};
}

constexpr size_t kWriteUnitBytes = 1024;

uint32_t WriteUnits(size_t bytes) {
  return static_cast<uint32_t>((bytes + kWriteUnitBytes - 1) / kWriteUnitBytes);
}

// A vector index is charged in bytes, and any other in write units.
uint32_t CostOfEntry(const model::IndexCodec& index, const std::optional<IndexEntry>& entry) {
  if (!entry.has_value()) return 0;
  const size_t bytes = model::ItemBytes(entry->item);
  return index.schema().vector.has_value() ? static_cast<uint32_t>(std::max(bytes, kWriteUnitBytes))
                                           : WriteUnits(bytes);
}

bool HasSameIndexedValues(const model::IndexCodec& index, const model::Item& a,
                          const model::Item& b) {
  if (index.KeyAttributesOf(a) != index.KeyAttributesOf(b)) return false;
  const auto is_same = [&](const std::string& name) {
    const model::AttributeValue* const in_a = a.Find(name);
    const model::AttributeValue* const in_b = b.Find(name);
    return in_a == nullptr || in_b == nullptr ? in_a == in_b : *in_a == *in_b;
  };
  const std::optional<model::VectorDefinition>& vector = index.schema().vector;
  return !vector.has_value() ||
         (is_same(vector->attribute) &&
          std::ranges::all_of(vector->filters, is_same, &model::KeyAttribute::name));
}

// `entry` is null for a delete.
Mutation EntryMutation(uint64_t table, const model::IndexCodec& index, const std::string& key,
                       const model::Item* entry) {
  std::optional<std::string> value;
  if (entry != nullptr) value = model::EncodeItem(*entry);
  if (!index.is_global()) return {Mutation::Kind::kIndexEntry, key, std::move(value)};
  return {Mutation::Kind::kIndexChange, "", EncodeIndexChange({table, key, value.value_or("")})};
}

// Returns the capacity that the change consumes in this index.
uint32_t AddEntryMutations(uint64_t table, const model::IndexCodec& index,
                           const model::Item* before, const model::Item* after,
                           Evaluation* evaluation) {
  const std::optional<IndexEntry> old_entry = EntryIn(index, before);
  const std::optional<IndexEntry> new_entry = EntryIn(index, after);
  const uint32_t old_units = CostOfEntry(index, old_entry);
  const uint32_t new_units = CostOfEntry(index, new_entry);
  const bool same_key =
      old_entry.has_value() && new_entry.has_value() && old_entry->key == new_entry->key;
  if (same_key && old_entry->item == new_entry->item) return 0;
  if (old_entry.has_value() && !same_key && !MUTANT("index-keeps-old-entry")) {
    evaluation->mutations.push_back(EntryMutation(table, index, old_entry->key, nullptr));
  }
  if (new_entry.has_value())
    evaluation->mutations.push_back(EntryMutation(table, index, new_entry->key, &new_entry->item));
  return same_key ? std::max(old_units, new_units) : old_units + new_units;
}

absl::Status EmptyKeyInUpdate(const model::IndexCodec& index, const model::Item& item) {
  const bool is_string =
      std::ranges::any_of(index.KeyAttributesOf(item), [](const model::Attribute& key) {
        return key.value.is_string() && key.value.bytes().empty();
      });
  return model::WithCause(
      model::ErrorCause::kEmptyKey,
      model::ValidationError(absl::StrCat(
          "One or more parameter values are not valid. The update expression attempted to update a "
          "secondary index key to a value that is not supported. The AttributeValue for a key "
          "attribute cannot contain an empty ",
          is_string ? "string" : "binary", " value.")));
}

}  // namespace

bool AddIndexMutations(const model::TableSchema& table, const model::Item* before,
                       const model::Item* after, size_t bytes_max, Evaluation* evaluation,
                       data::v1::Capacity* capacity) {
  const auto units_of = [&table](const model::Item* item) {
    return item == nullptr ? 0 : WriteUnits(model::BilledBytes(table, *item));
  };
  if (capacity != nullptr)
    capacity->set_table_units(std::max({1u, units_of(before), units_of(after)}));
  for (const model::IndexCodec& index : model::IndexCodec::AllOf(table)) {
    const uint32_t units = AddEntryMutations(table.id, index, before, after, evaluation);
    if (evaluation->MutationBytes() > bytes_max) return false;
    if (capacity == nullptr || units == 0) continue;
    data::v1::Capacity::Index& consumed = *capacity->add_indexes();
    consumed.set_name(index.schema().name);
    consumed.set_global(index.is_global());
    index.schema().vector.has_value() ? consumed.set_vector_bytes(units)
                                      : consumed.set_units(units);
  }
  return evaluation->MutationBytes() <= bytes_max;
}

absl::Status ValidateChangedIndexKeys(const model::TableSchema& table, const model::Item* before,
                                      const model::Item& after) {
  // As for a put, an error names a global index rather than a local one.
  const auto indexes = model::IndexCodec::AllOf(table);
  for (const bool is_global : {true, false}) {
    for (const model::IndexCodec& index : indexes) {
      if (index.is_global() != is_global) continue;
      if (before != nullptr && HasSameIndexedValues(index, *before, after)) continue;
      const absl::Status status = index.schema().ValidateKeys(after);
      if (model::CauseOf(status) == model::ErrorCause::kEmptyKey)
        return EmptyKeyInUpdate(index, after);
      RETURN_IF_ERROR(status);
    }
  }
  return absl::OkStatus();
}

}  // namespace ringleader
