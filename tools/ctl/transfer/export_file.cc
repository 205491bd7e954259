#include "ctl/transfer/export_file.h"

#include <algorithm>
#include <array>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/import_files.h"
#include "jobs/formats/compression.h"
#include "jobs/formats/csv_row.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kCsvChunkBytes = 1 << 20;
constexpr auto kUnwrittenFormats = std::to_array<absl::string_view>(
    {".xlsx", ".xls", ".ods", ".tsv", ".ion", ".parquet", ".xml", ".yaml", ".yml", ".rdb"});
constexpr auto kUnwrittenCompressions =
    std::to_array<absl::string_view>({".zst", ".zip", ".xz", ".bz2", ".tar", ".tgz"});

absl::Status StandardOutputFailure() {
  return MakeError(ErrorKind::kInternal, "writing to standard output failed");
}

absl::Status WriteFailure(const absl::Status& cause) {
  return cause.ok() ? cause : MakeError(ErrorKind::kInternal, cause.message());
}

}  // namespace

absl::StatusOr<ExportFormat> FormatOfExport(absl::string_view path,
                                            std::optional<ExportFormat> given) {
  const std::string lower = absl::AsciiStrToLower(path);
  const absl::string_view name = absl::StripSuffix(lower, ".gz");
  const absl::string_view suffix = absl::ClippedSubstr(name, name.rfind('.'));
  if (std::ranges::count(kUnwrittenCompressions, suffix) > 0) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(path, ": an export cannot write ", suffix,
                                  "; a name that ends in .gz is compressed with gzip"));
  }
  if (!given.has_value() && std::ranges::count(kUnwrittenFormats, suffix) > 0) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(path, ": an export cannot write ", suffix,
                                  "; name a file that ends in .json or .csv, or add --format"));
  }
  return given.value_or(suffix == ".csv" ? ExportFormat::kCsv : ExportFormat::kJson);
}

absl::Status ExportFile::NoteFailure(absl::Status cause) {
  has_failed_ |= !cause.ok();
  return cause;
}

std::string ExportFile::Outcome() const {
  if (is_stdout() || (file_ != nullptr && file_->is_stream())) return "the output is incomplete";
  const bool is_unchanged = file_ == nullptr || file_->is_target_unchanged();
  return absl::StrCat(path_, is_unchanged ? " was not changed" : " may not survive a power cut");
}

absl::Status ExportFile::Append(const std::string& text) {
  RETURN_IF_ERROR(Interruption::Check());
  if (is_stdout()) return std::cout << text ? absl::OkStatus() : StandardOutputFailure();
  const bool compresses = absl::EndsWithIgnoreCase(path_, ".gz");
  return WriteFailure(file_->Append(compresses ? records::Gzip(text) : text));
}

absl::Status ExportFile::Write(const std::vector<model::Item>& items) {
  if (!is_stdout() && file_ == nullptr) {
    auto begun = FileReplacement::Begin(file_system_, path_, Readers::kAnyone);
    if (!begun.ok()) {
      return NoteFailure(MakeError(ErrorKind::kNotFound, absl::StrCat("can't write ", path_, ": ",
                                                                      begun.status().message())));
    }
    file_ = *std::move(begun);
  }
  if (format_ == ExportFormat::kCsv) return NoteFailure(Spool(items));
  std::string lines;
  for (const model::Item& item : items) {
    const std::string text = ItemText(item, format_ != ExportFormat::kJson);
    absl::StrAppend(
        &lines,
        format_ == ExportFormat::kDynamoDbExport ? absl::StrCat("{\"Item\":", text, "}") : text,
        "\n");
  }
  return NoteFailure(Append(lines));
}

absl::Status ExportFile::Spool(const std::vector<model::Item>& items) {
  RETURN_IF_ERROR(Interruption::Check());
  for (const model::Item& item : items) {
    for (const auto& [name, value] : item) found_columns_.insert({name, value.type()});
    if (found_columns_.size() > records::kCsvColumnsMax) {
      return MakeError(ErrorKind::kValidation,
                       absl::StrCat("CSV is limited to ", records::kCsvColumnsMax,
                                    " columns, one for each type of an attribute; export JSON"));
    }
    RETURN_IF_ERROR(WriteFailure(spool_.Append(model::EncodeItem(item))));
  }
  return absl::OkStatus();
}

// The byte order mark makes spreadsheets read the file as UTF-8.
absl::Status ExportFile::WriteCsv() {
  for (const records::ExportColumn& column : columns_) found_columns_.erase(column);
  columns_.insert(columns_.end(), found_columns_.begin(), found_columns_.end());
  std::string text(kUtf8Mark);
  for (const records::ExportColumn& column : columns_) {
    records::AppendExportTitle(column, text);
    text += &column == &columns_.back() ? "\r\n" : ",";
  }
  for (uint64_t offset = 0; offset < spool_.end();) {
    ASSIGN_OR_RETURN(const std::string bytes, spool_.Read(offset));
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
    for (const records::ExportColumn& column : columns_) {
      const model::AttributeValue* const value = item.Find(column.name);
      if (value != nullptr && value->type() == column.type) records::AppendExportCell(*value, text);
      text += &column == &columns_.back() ? "\r\n" : ",";
    }
    if (text.size() < kCsvChunkBytes) continue;
    RETURN_IF_ERROR(Append(text));
    text.clear();
  }
  return Append(text);
}

absl::Status ExportFile::Finish() {
  RETURN_IF_ERROR(Interruption::Check());
  if (!is_stdout() && file_ == nullptr) RETURN_IF_ERROR(Write({}));
  if (format_ == ExportFormat::kCsv) RETURN_IF_ERROR(WriteCsv());
  if (is_stdout()) return std::cout.flush() ? absl::OkStatus() : StandardOutputFailure();
  return WriteFailure(file_->Commit());
}

absl::Status ExportFile::End() {
  const absl::Status finished = Finish();
  if (finished.ok()) return finished;
  return MakeError(KindOf(finished), absl::StrCat(finished.message(), "; ", Outcome()));
}

std::string ExportFile::EndIncomplete(uint64_t items) {
  if (has_failed_ || items == 0) return Outcome();
  const bool is_file = file_ != nullptr && !file_->is_stream();
  const bool keeps_old = is_file && file_system_.Exists(path_).value_or(true);
  const std::string written = is_file ? file_->Divert(kIncompleteSuffix) : path_;
  if (const absl::Status ended = End(); !ended.ok()) return std::string(ended.message());
  return absl::StrCat(keeps_old ? path_ + " was not changed; " : "", items,
                      " items were written to ", written, ", which is incomplete");
}

}  // namespace ringleader::ctl
