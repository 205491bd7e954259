// ExportFile writes items in one of the formats of `ringctl export`. A file of that name may be the
// only copy of an earlier export, so only a complete export replaces it.
#ifndef RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_
#define RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/env/file_replacement.h"
#include "jobs/formats/csv_export.h"
#include "jobs/formats/scratch_file.h"
#include "model/item.h"

namespace ringleader::ctl {

enum class ExportFormat : uint8_t { kJson, kDynamoDbJson, kDynamoDbExport, kCsv };

// Returns `given`, or else the format that the file's suffix names; JSON if it names none. Refuses
// a suffix that promises what no export writes, such as .xlsx.
absl::StatusOr<ExportFormat> FormatOfExport(absl::string_view path,
                                            std::optional<ExportFormat> given);

class ExportFile {
 public:
  // `path` "-" is standard output. A name that ends in .gz is compressed. `first_columns` come
  // first in CSV. `file_system` must outlive the object.
  ExportFile(FileSystem& file_system, std::string path, ExportFormat format,
             std::vector<records::ExportColumn> first_columns)
      : file_system_(file_system),
        path_(std::move(path)),
        format_(format),
        columns_(std::move(first_columns)) {}

  absl::Status Write(const std::vector<model::Item>& items);
  // Ends a complete export, which is then durable.
  absl::Status End();
  // Ends an export that lacks items. Returns a clause that says where the `items` written so far
  // are. If the file exists, they go to one beside it.
  std::string EndIncomplete(uint64_t items);
  // Returns a clause that says what has become of the output, if the export does not end.
  std::string Outcome() const;
  bool is_stdout() const { return path_ == "-"; }

 private:
  absl::Status Spool(const std::vector<model::Item>& items);
  absl::Status WriteCsv();
  absl::Status Append(const std::string& text);
  absl::Status Finish();
  absl::Status NoteFailure(absl::Status cause);

  FileSystem& file_system_;
  const std::string path_;
  const ExportFormat format_;
  std::unique_ptr<FileReplacement> file_;  // from the first page on
  bool has_failed_ = false;
  // The header of a CSV file needs the attributes of all items, so the items wait in a temporary
  // file.
  records::ScratchFile spool_;
  std::vector<records::ExportColumn> columns_;
  std::set<records::ExportColumn> found_columns_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_
