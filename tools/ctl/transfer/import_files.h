// Finds and opens the files that `ringctl import` reads.
#ifndef RINGLEADER_CTL_TRANSFER_IMPORT_FILES_H_
#define RINGLEADER_CTL_TRANSFER_IMPORT_FILES_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "ctl/transfer/export_set.h"
#include "jobs/formats/compression.h"

namespace ringleader::ctl {

// The names of what an unfinished export, copy or bulk change leaves behind.
inline constexpr const char* kIncompleteSuffix = ".incomplete";
inline constexpr const char* kCopyStateSuffix = ".copy-state";
inline constexpr const char* kBulkStateSuffix = ".bulk-state";
// Returns the hidden file that exists while a command appends to `path`, and after it was killed.
std::string UnfinishedMarkOf(const std::string& path);

// Returns the files that `paths` name, in order. A folder stands for its files in the order of
// their names, without those leftovers, which `warn` receives. A folder of DynamoDB's exports
// stands for their data files, whose checksums are checked. "-" is standard input. Returns
// kNotFound if a file is missing.
absl::StatusOr<std::vector<DataFile>> FilesToImport(
    const std::vector<std::string>& paths, absl::FunctionRef<void(absl::string_view)> warn);

// Returns the sorted, relative paths of the files below a folder, without the hidden ones.
absl::StatusOr<std::vector<std::string>> FilesOfFolder(const std::string& folder);

// Returns 0 for anything but a regular file.
uint64_t FileBytes(const std::string& file);

// Adds the number of bytes that are read to `*bytes_read`, which must outlive the result.
records::ReadBytes ReadFileBytes(const std::string& file, uint64_t* bytes_read);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_IMPORT_FILES_H_
