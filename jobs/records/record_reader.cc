#include "jobs/records/record_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/records/csv.h"
#include "jobs/records/ion.h"
#include "jobs/records/json_records.h"
#include "jobs/records/workbench.h"

namespace ringleader::records {
namespace {

constexpr auto kOtherFormats = std::to_array<std::pair<absl::string_view, absl::string_view>>({
    {"PK\x03\x04", "it is a ZIP archive or an Excel workbook; unpack it, or save it as CSV"},
    {"\xd0\xcf\x11\xe0", "it is an Excel workbook; save it as CSV"},
    {"BZh", "it is compressed with bzip2; decompress it first"},
    {"\xfd\x37zXZ", "it is compressed with xz; decompress it first"},
    {"PAR1", "it is a Parquet file; convert it to JSON or CSV"},
    {"\xe0\x01", "it is binary Ion; convert it to Ion text"},
    {"```", "it begins with a Markdown code fence; remove the first and the last line"},
    {"//", "it begins with a comment; remove that, or skip it with --skip-lines"},
    {"<", "it is XML or HTML; convert it to JSON or CSV"},
});

absl::Status UnknownFormat(TextInput& text, const ReadOptions& options) {
  const auto* other = std::ranges::find_if(kOtherFormats, [&text](const auto& format) {
    return absl::StartsWith(text.text(), format.first);
  });
  const std::string why =
      other != kOtherFormats.end() ? std::string(other->second) : WhyNoCsvHeader(text, options);
  RETURN_IF_ERROR(text.status());
  return absl::InvalidArgumentError("the format is not known: " + why);
}

// Turns the end of a file that had no record into an error.
class NonEmptyReader : public RecordReader {
 public:
  explicit NonEmptyReader(std::unique_ptr<RecordReader> reader) : reader_(std::move(reader)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    absl::StatusOr<std::optional<Record>> next = reader_->Next();
    if (std::exchange(has_begun_, true) || !next.ok() || next->has_value()) return next;
    return absl::InvalidArgumentError("it has a header or an empty list, but no items");
  }

 private:
  const std::unique_ptr<RecordReader> reader_;
  bool has_begun_ = false;
};

absl::StatusOr<std::unique_ptr<RecordReader>> OpenText(TextInput text, ReadOptions options) {
  if (StartsIon(text)) return NewIonReader(std::move(text), std::move(options));
  if (StartsWorkbenchModel(text, options)) return NewWorkbenchReader(std::move(text), options);
  if (StartsJsonDocument(text, options))
    return NewJsonDocumentReader(std::move(text), std::move(options));
  if (text.text()[0] != '{' && TakeCsvHeader(text, options))
    return NewCsvReader(std::move(text), std::move(options));
  if (HasJsonLines(text, options)) return NewJsonLinesReader(std::move(text), std::move(options));
  return UnknownFormat(text, options);
}

}  // namespace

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
  for (uint32_t i = 0; i < options.skipped_lines; ++i) text.SkipLine();
  const bool has_columns = !options.csv_header.empty();
  const bool has_text = has_columns ? !text.text().empty() || text.Fill() : text.SkipSpace();
  const bool requires_records = options.requires_records && (has_text || options.skipped_lines > 0);
  std::unique_ptr<RecordReader> reader;
  if (has_columns) {
    reader = NewCsvReader(std::move(text), std::move(options));
  } else if (!has_text) {
    reader = NewJsonLinesReader(std::move(text), std::move(options));
  } else {
    ASSIGN_OR_RETURN(reader, OpenText(std::move(text), std::move(options)));
  }
  if (requires_records) return std::make_unique<NonEmptyReader>(std::move(reader));
  return reader;
}

}  // namespace ringleader::records
