#include "ctl/transfer/export_file.h"

#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "ctl/frame/item_text.h"
#include "jobs/formats/compression.h"
#include "jobs/formats/csv.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kSpreadsheetColumnsMax = 16384;

absl::Status SpoolFailure() {
  return MakeError(ErrorKind::kInternal, "a CSV export needs room for the table in /tmp");
}

absl::Status StandardOutputFailure() {
  return MakeError(ErrorKind::kInternal, "writing to standard output failed");
}

absl::Status WriteFailure(const absl::Status& cause) {
  return cause.ok() ? cause : MakeError(ErrorKind::kInternal, cause.message());
}

}  // namespace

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
  if (is_stdout()) return std::cout << text ? absl::OkStatus() : StandardOutputFailure();
  const bool compresses = format_ == ExportFormat::kDynamoDbExport && absl::EndsWith(path_, ".gz");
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
  if (spool_ == nullptr) {
    FILE* const created = std::tmpfile();
    if (created == nullptr) return SpoolFailure();
    spool_.reset(created, [](FILE* done) { static_cast<void>(std::fclose(done)); });
  }
  for (const model::Item& item : items) {
    for (const model::Attribute& attribute : item) attributes_.insert(attribute.name);
    if (attributes_.size() > kSpreadsheetColumnsMax) {
      return MakeError(
          ErrorKind::kValidation,
          absl::StrCat("CSV is limited to ", kSpreadsheetColumnsMax, " different attributes"));
    }
    const std::string bytes = model::EncodeItem(item);
    const size_t size = bytes.size();
    if (std::fwrite(&size, sizeof size, 1, spool_.get()) != 1 ||
        std::fwrite(bytes.data(), 1, size, spool_.get()) != size)
      return SpoolFailure();
  }
  return absl::OkStatus();
}

// The byte order mark makes spreadsheets read the file as UTF-8.
absl::Status ExportFile::WriteCsv() {
  for (const std::string& column : columns_) attributes_.erase(column);
  columns_.insert(columns_.end(), attributes_.begin(), attributes_.end());
  const auto row = [this](const auto& cell_of) {
    return absl::StrJoin(
               columns_, ",",
               [&cell_of](std::string* out, const std::string& name) { *out += cell_of(name); }) +
           "\r\n";
  };
  RETURN_IF_ERROR(
      Append("\xef\xbb\xbf" + row([](absl::string_view name) { return records::CsvCell(name); })));
  if (std::fseek(spool_.get(), 0, SEEK_SET) != 0) return SpoolFailure();
  for (size_t size = 0; std::fread(&size, sizeof size, 1, spool_.get()) == 1;) {
    std::string bytes(size, '\0');
    if (std::fread(bytes.data(), 1, size, spool_.get()) != size) return SpoolFailure();
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
    RETURN_IF_ERROR(Append(row([&item](const std::string& name) {
      return item.Find(name) == nullptr ? "" : records::CsvCell(*item.Find(name));
    })));
  }
  return std::ferror(spool_.get()) == 0 ? absl::OkStatus() : SpoolFailure();
}

absl::Status ExportFile::Finish() {
  if (spool_ != nullptr) RETURN_IF_ERROR(WriteCsv());
  if (is_stdout()) return std::cout.flush() ? absl::OkStatus() : StandardOutputFailure();
  return file_ == nullptr ? absl::OkStatus() : WriteFailure(file_->Commit());
}

absl::Status ExportFile::End() {
  const absl::Status finished = Finish();
  if (finished.ok()) return finished;
  return MakeError(KindOf(finished), absl::StrCat(finished.message(), "; ", Outcome()));
}

std::string ExportFile::EndIncomplete(uint64_t items) {
  if (has_failed_ || items == 0) return Outcome();
  const bool keeps_old =
      file_ != nullptr && !file_->is_stream() && file_system_.Exists(path_).value_or(true);
  const std::string written = keeps_old ? file_->Divert(".incomplete") : path_;
  if (const absl::Status ended = End(); !ended.ok()) return std::string(ended.message());
  return absl::StrCat(keeps_old ? path_ + " was not changed; " : "", items,
                      " items were written to ", written, ", which is incomplete");
}

}  // namespace ringleader::ctl
