// ExportFile writes items in one of the formats of `ringctl export`. A file of that name may be the
// only copy of an earlier export, so only a complete export replaces it.
#ifndef RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_
#define RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_

#include <cstdint>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/env/file_replacement.h"
#include "model/item.h"

namespace ringleader::ctl {

enum class ExportFormat : uint8_t { kJson, kDynamoDbJson, kDynamoDbExport, kCsv };

class ExportFile {
 public:
  // `path` "-" is standard output. `first_columns` come first in CSV. `file_system` must outlive
  // the object.
  ExportFile(FileSystem& file_system, std::string path, ExportFormat format,
             std::vector<std::string> first_columns)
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
  bool is_stdout() const { return path_ == "-"; }

 private:
  absl::Status Spool(const std::vector<model::Item>& items);
  absl::Status WriteCsv();
  absl::Status Append(const std::string& text);
  absl::Status Finish();
  absl::Status NoteFailure(absl::Status cause);
  std::string Outcome() const;

  FileSystem& file_system_;
  const std::string path_;
  const ExportFormat format_;
  std::unique_ptr<FileReplacement> file_;  // from the first page on
  bool has_failed_ = false;
  // The header of a CSV file needs the attributes of all items, so the items wait in a temporary
  // file.
  std::shared_ptr<FILE> spool_;
  std::vector<std::string> columns_;
  std::set<std::string> attributes_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_EXPORT_FILE_H_
