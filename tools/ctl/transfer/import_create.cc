#include "ctl/transfer/import_create.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/key_value/bucket_format.h"
#include "common/base/status.h"
#include "ctl/frame/bucket_text.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/table_writer.h"
#include "model/item_codec.h"
#include "model/kept_key.h"

namespace ringleader::ctl {
namespace {

constexpr int kSampledRecordsMax = 100;
constexpr size_t kListedNamesBytesMax = 200;
constexpr size_t kSampledBytesMax = 64 << 20;

// Keeps the bytes that are read for the sample, so that standard input can be imported too.
struct SampledInput {
  records::ReadBytes rest;
  std::deque<std::string> chunks = {};
  size_t bytes = 0;
};

// Returns a reader of the input from its start.
absl::StatusOr<std::unique_ptr<records::RecordReader>> OpenSample(
    const records::ReadOptions& options, SampledInput& input) {
  return records::OpenRecords(
      [&input, read = size_t{0}]() mutable -> absl::StatusOr<std::string> {
        if (read < input.chunks.size()) return input.chunks[read++];
        ASSIGN_OR_RETURN(std::string chunk, input.rest());
        input.bytes += chunk.size();
        ++read;
        return input.chunks.emplace_back(std::move(chunk));
      },
      options);
}

// Expiry deletes items, so a key like a bucket's is not enough. The items must have no other
// attributes than a bucket's, and one must have a binary value, as a bucket's puts write it.
absl::StatusOr<bool> HasBucketItems(const records::ReadOptions& options, SampledInput& input) {
  ASSIGN_OR_RETURN(const auto reader, OpenSample(options, input));
  const auto is_of_bucket = [](const model::Attribute& attribute) {
    const std::string& name = attribute.name;
    return name == key_value::kBucketKey || name == key_value::kBucketPartition ||
           name == key_value::kBucketValue || name == key_value::kBucketExpiry ||
           name == model::kKeptAttribute;
  };
  for (int i = 0; i < kSampledRecordsMax && input.bytes < kSampledBytesMax; ++i) {
    const std::optional<records::Record> record = reader->Next().value_or(std::nullopt);
    if (!record.has_value()) break;
    if (!record->item.ok()) continue;
    if (!std::ranges::all_of(*record->item, is_of_bucket)) break;
    const AttributeValue* const value = record->item->Find(key_value::kBucketValue);
    if (value != nullptr && value->is_binary()) return true;
  }
  return false;
}

absl::StatusOr<Item> FirstItemWith(const std::vector<model::KeyAttribute*>& keys,
                                   const records::ReadOptions& options, SampledInput& input) {
  ASSIGN_OR_RETURN(const auto reader, OpenSample(options, input));
  std::string why = "it has no items";
  for (int i = 0; i < kSampledRecordsMax && input.bytes < kSampledBytesMax; ++i) {
    ASSIGN_OR_RETURN(const std::optional<records::Record> record, reader->Next());
    if (!record.has_value()) break;
    if (!record->item.ok()) {
      why = absl::StrCat("line ", record->line, ": ", record->item.status().message());
      continue;
    }
    const auto missing = std::ranges::find_if(keys, [&record](const model::KeyAttribute* key) {
      return record->item->Find(key->name) == nullptr;
    });
    if (missing == keys.end()) return record->item;
    const std::string names =
        absl::StrJoin(*record->item, ", ",
                      [](std::string* out, const model::Attribute& each) { *out += each.name; });
    why = absl::StrCat("its first items have no attribute '", (*missing)->name, "'; one has ",
                       model::Readable(names.substr(0, kListedNamesBytesMax)));
  }
  return absl::InvalidArgumentError(why);
}

}  // namespace

absl::Status CreateTableForImport(Client& client, const std::string& key, const std::string& sort,
                                  records::ReadOptions options, records::ReadBytes& input) {
  KeySchema schema;
  std::vector<model::KeyAttribute*> keys = {&schema.partition};
  if (!sort.empty()) keys.push_back(&schema.sort.emplace());
  std::vector<model::KeyAttribute*> untyped;
  for (model::KeyAttribute* attribute : keys) {
    const std::string& text = attribute == &schema.partition ? key : sort;
    ASSIGN_OR_RETURN(*attribute, ParseKeyAttribute(text));
    if (attribute->name == text) {
      untyped.push_back(attribute);
    } else {
      options.column_types[attribute->name] = attribute->type;
    }
  }
  options.partition_key = schema.partition.name;
  options.trusts_base64 = true;  // Otherwise the sample could be the whole file.
  const auto sampled = std::make_shared<SampledInput>(SampledInput{std::move(input)});
  const absl::StatusOr<Item> item = FirstItemWith(keys, options, *sampled);
  input = [sampled]() -> absl::StatusOr<std::string> {
    if (sampled->chunks.empty()) return sampled->rest();
    std::string chunk = std::move(sampled->chunks.front());
    sampled->chunks.pop_front();
    return chunk;
  };
  if (!item.ok()) {
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat("no table was created from the first file: ", item.status().message()));
  }
  for (model::KeyAttribute* attribute : untyped)
    attribute->type = item->Find(attribute->name)->type();
  TableOptions settings;
  if (IsBucket({.key = schema, .expiry_attribute = key_value::kBucketExpiry})) {
    ASSIGN_OR_RETURN(const bool is_bucket, HasBucketItems(options, *sampled));
    if (is_bucket) settings.expiry_attribute = key_value::kBucketExpiry;
  }
  return CreateUnlessPresent(client, options.table, schema, settings).status();
}

}  // namespace ringleader::ctl
