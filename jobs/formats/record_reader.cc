#include "jobs/formats/record_reader.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/formats/consul_values.h"
#include "jobs/formats/csv.h"
#include "jobs/formats/ion.h"
#include "jobs/formats/json_outline.h"
#include "jobs/formats/json_records.h"
#include "jobs/formats/key_exports.h"
#include "jobs/formats/workbench.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

constexpr auto kOtherFormats = std::to_array<std::pair<absl::string_view, absl::string_view>>({
    {"PK\x03\x04", "it is a ZIP archive or an Excel workbook; unpack it, or save it as CSV"},
    {"\xd0\xcf\x11\xe0", "it is an Excel workbook; save it as CSV"},
    {"BZh", "it is compressed with bzip2; decompress it first"},
    {"\xfd\x37zX", "it is compressed with xz; decompress it first"},
    {"PAR1", "it is a Parquet file; convert it to JSON or CSV"},
    {"\xe0\x01", "it is binary Ion; convert it to Ion text"},
    {"```", "it begins with a Markdown code fence; remove the first and the last line"},
    {"//", "it begins with a comment; remove that, or skip it with --skip-lines"},
    {"<", "it is XML or HTML; convert it to JSON or CSV"},
});

// Returns OK unless a file that begins with `start` has one of those formats.
absl::Status CheckNoOtherFormat(absl::string_view start) {
  const auto* other = std::ranges::find_if(
      kOtherFormats, [start](const auto& format) { return absl::StartsWith(start, format.first); });
  if (other == kOtherFormats.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the format is not known: ", other->second));
}

// No encoding would help with a file of another format.
absl::Status ErrorOfText(const TextInput& text) {
  if (absl::IsInvalidArgument(text.status())) RETURN_IF_ERROR(CheckNoOtherFormat(text.head()));
  return text.status();
}

absl::Status UnknownFormat(TextInput& text, const ReadOptions& options) {
  RETURN_IF_ERROR(CheckNoOtherFormat(text.text()));
  const std::string why = WhyNoCsvHeader(text, options);
  RETURN_IF_ERROR(ErrorOfText(text));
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

// Warns once of different items with one key, which usually means that the table lacks a sort key.
// It checks only the start of a file, to bound its memory and its cost.
class DuplicateReportingReader : public RecordReader {
 public:
  DuplicateReportingReader(std::unique_ptr<RecordReader> reader, ReadOptions options)
      : reader_(std::move(reader)), options_(std::move(options)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    ASSIGN_OR_RETURN(std::optional<Record> record, reader_->Next());
    if (record.has_value() && !has_warned_ && seen_.size() < kCheckedRecordsMax) Check(*record);
    return record;
  }

 private:
  static constexpr size_t kCheckedRecordsMax = 10'000;

  struct Seen {
    uint64_t line;
    size_t item_hash;
  };

  void Check(const Record& record) {
    if (!record.item.ok() || record.deletes) return;
    std::string key;
    for (const std::string* name : {&options_.partition_key, &options_.sort_key}) {
      if (name->empty()) continue;
      const model::AttributeValue* value = record.item->Find(*name);
      if (value == nullptr) return;
      model::AppendEncoded(*value, &key);
    }
    const std::hash<std::string> hash;
    const Seen current{record.line, hash(model::EncodeItem(*record.item))};
    const Seen& first = seen_.emplace(hash(key), current).first->second;
    if (first.item_hash == current.item_hash) return;
    has_warned_ = true;
    options_.warn(
        record.line,
        absl::StrCat("the item has the same key as one at line ", first.line,
                     ", and the table keeps the last item of each key. Check that the table "
                     "has the right key and sort key"));
  }

  const std::unique_ptr<RecordReader> reader_;
  const ReadOptions options_;
  std::map<size_t, Seen> seen_;  // by the hash of the key
  bool has_warned_ = false;
};

absl::StatusOr<std::unique_ptr<RecordReader>> OpenText(TextInput text, ReadOptions options) {
  if (!options.expected_columns.empty() &&
      (text.text()[0] == '{' || StartsIon(text) || StartsJsonDocument(text, options)))
    options.warn(text.line(), "--type applies only to CSV; these values keep their own types");
  if (StartsIon(text)) return NewIonReader(std::move(text), std::move(options));
  if (StartsWorkbenchModel(text, options)) return NewWorkbenchReader(std::move(text), options);
  if (StartsJsonDocument(text, options))
    return NewJsonDocumentReader(std::move(text), std::move(options));
  std::optional<CsvHeader> header;
  if (text.text()[0] != '{') header = TakeCsvHeader(text, options);
  if (header.has_value()) return NewCsvReader(std::move(text), *header, std::move(options));
  if (options.expects_ion && JsonMembers(text.text()).empty())
    return NewIonReader(std::move(text), std::move(options));
  if (HasJsonLines(text, options)) return NewJsonLinesReader(std::move(text), std::move(options));
  if (SkipCsvTitle(text, options)) header = TakeCsvHeader(text, options);
  if (header.has_value()) return NewCsvReader(std::move(text), *header, std::move(options));
  return UnknownFormat(text, options);
}

}  // namespace

void ReadOptions::UseKeysOf(const model::TableSchema& schema) {
  partition_key = schema.key.partition.name;
  sort_key = schema.key.sort.has_value() ? schema.key.sort->name : "";
  expiry_attribute = schema.expiry_attribute;
  const auto add = [this](const model::KeyAttribute& key) { column_types[key.name] = key.type; };
  add(schema.key.partition);
  if (schema.key.sort.has_value()) add(*schema.key.sort);
  for (const auto* indexes : {&schema.local_indexes, &schema.global_indexes}) {
    for (const model::IndexSchema& index : *indexes) {
      for (const model::KeyAttribute* key : index.PartitionKey()) add(*key);
      for (const model::KeyAttribute* key : index.SortKey()) add(*key);
      if (index.vector.has_value()) std::ranges::for_each(index.vector->filters, add);
    }
  }
}

absl::StatusOr<std::unique_ptr<RecordReader>> OpenRecords(ReadBytes input, ReadOptions options) {
  TextInput text(std::move(input), options.encoding);
  for (uint32_t i = 0; i < options.skipped_lines; ++i) text.SkipLine();
  const bool has_columns = !options.csv_header.empty();
  const bool has_text = has_columns ? !text.text().empty() || text.Fill() : text.SkipSpace();
  const bool requires_records = options.requires_records && (has_text || options.skipped_lines > 0);
  std::unique_ptr<RecordReader> reader;
  if (!has_text) RETURN_IF_ERROR(ErrorOfText(text));
  if (has_columns) {
    const CsvHeader header = GivenCsvHeader(text, options);
    reader = NewCsvReader(std::move(text), header, options);
  } else if (!has_text) {
    reader = NewJsonLinesReader(std::move(text), options);
  } else {
    ASSIGN_OR_RETURN(reader, OpenText(std::move(text), options));
  }
  if (TakesExportedKeys(options) && !options.trusts_base64)
    reader = CheckingConsulValues(std::move(reader));
  if (options.reports_duplicates)
    reader = std::make_unique<DuplicateReportingReader>(std::move(reader), std::move(options));
  if (requires_records) return std::make_unique<NonEmptyReader>(std::move(reader));
  return reader;
}

absl::Status CheckIsText(ReadBytes input, const std::string& encoding) {
  TextInput text(std::move(input), encoding);
  while (text.Fill()) text.Skip(text.text().size());
  return absl::IsInvalidArgument(text.status()) ? ErrorOfText(text) : absl::OkStatus();
}

}  // namespace ringleader::records
