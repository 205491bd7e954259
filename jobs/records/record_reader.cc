#include "jobs/records/record_reader.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/records/csv.h"
#include "jobs/records/json_records.h"

namespace ringleader::records {

void ReadOptions::UseKeysOf(const model::TableSchema& schema) {
  partition_key = schema.key.partition.name;
  const auto add = [this](const model::KeyAttribute& key) { column_types[key.name] = key.type; };
  add(schema.key.partition);
  if (schema.key.sort.has_value()) add(*schema.key.sort);
  for (const auto* indexes : {&schema.local_indexes, &schema.global_indexes}) {
    for (const model::IndexSchema& index : *indexes) {
      for (const model::KeyAttribute* key : index.PartitionKey()) add(*key);
      for (const model::KeyAttribute* key : index.SortKey()) add(*key);
    }
  }
}

absl::StatusOr<std::unique_ptr<RecordReader>> OpenRecords(ReadBytes input, ReadOptions options) {
  TextInput text(std::move(input));
  if (!options.csv_header.empty()) return NewCsvReader(std::move(text), std::move(options));
  const bool is_empty = !text.SkipSpace();
  if (!is_empty && StartsJsonDocument(text, options))
    return NewJsonDocumentReader(std::move(text), std::move(options));
  if (!is_empty && text.text()[0] != '{' && TakeCsvHeader(text, options))
    return NewCsvReader(std::move(text), std::move(options));
  if (is_empty || HasJsonLines(text, options))
    return NewJsonLinesReader(std::move(text), std::move(options));
  RETURN_IF_ERROR(text.status());
  return absl::InvalidArgumentError(absl::StrCat(
      "the format is not known: it is neither JSON objects nor CSV with a column named '",
      options.partition_key, "'"));
}

}  // namespace ringleader::records
