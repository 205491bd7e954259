#include "ctl/transfer/import_files.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

namespace fs = std::filesystem;

constexpr size_t kFileChunkBytes = 64 << 10;
// Temporary files have hidden names (file_replacement.h). These names are for users, or are those
// of ringctl 0.13.
constexpr auto kLeftoverSuffixes = std::to_array<absl::string_view>(
    {kIncompleteSuffix, kCopyStateSuffix, kBulkStateSuffix, ".ringleader-new"});

absl::Status Unreadable(const fs::path& path, absl::string_view why) {
  return MakeError(ErrorKind::kNotFound, absl::StrCat("can't read ", path.string(), ": ", why));
}

absl::Status CheckDigest(const DataFile& file) {
  uint64_t ignored = 0;
  const records::ReadBytes read = file.Checked(ReadFileBytes(file.path, &ignored));
  absl::StatusOr<std::string> bytes;
  while ((bytes = read()).ok() && !bytes->empty()) {
  }
  if (bytes.ok()) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation, absl::StrCat(file.path, ": ", bytes.status().message(),
                                                        ". Nothing was imported"));
}

// ringctl itself leaves these beside its results when it fails or is interrupted.
bool IsLeftover(const fs::path& folder, const fs::path& name) {
  std::error_code ignored;
  if (fs::exists(UnfinishedMarkOf((folder / name).string()), ignored)) return true;
  return std::ranges::any_of(name, [](const fs::path& part) {
    return std::ranges::count(kLeftoverSuffixes, part.extension().string()) > 0;
  });
}

absl::Status AddFolderFiles(const std::string& folder, std::vector<DataFile>& files,
                            absl::FunctionRef<void(absl::string_view)> warn) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, FilesOfFolder(folder));
  for (const std::string& name : names) {
    if (!IsLeftover(folder, name)) continue;
    warn(absl::StrCat((fs::path(folder) / name).string(),
                      " is skipped, because an unfinished command has left it"));
  }
  std::erase_if(names, [&folder](const std::string& name) { return IsLeftover(folder, name); });
  if (names.empty()) return Unreadable(folder, "the folder has no files");
  const std::string root = fs::path(folder) / "";
  ASSIGN_OR_RETURN(const std::optional<ExportSet> exports,
                   ReadExportSet(*NewDirectoryStore(PosixFileSystem(), folder), root, names));
  if (!exports.has_value()) {
    std::vector<fs::path> paths(names.begin(), names.end());
    std::ranges::sort(paths);
    for (const fs::path& path : paths) files.push_back({root + path.string()});
    return absl::OkStatus();
  }
  for (const DataFile& file : exports->files) {
    if (!file.md5.empty()) RETURN_IF_ERROR(CheckDigest(file));
    files.push_back(file);
  }
  return absl::OkStatus();
}

}  // namespace

std::string UnfinishedMarkOf(const std::string& path) {
  const fs::path file(path);
  return (file.parent_path() / ("." + file.filename().string() + ".ringleader-unfinished"))
      .string();
}

absl::StatusOr<std::vector<std::string>> FilesOfFolder(const std::string& folder) {
  std::vector<std::string> names;
  try {
    for (auto entry = fs::recursive_directory_iterator(folder); entry != fs::end(entry); ++entry) {
      const std::string name = entry->path().filename();
      if (absl::StartsWith(name, ".") || absl::StartsWith(name, "_")) {
        entry.disable_recursion_pending();
      } else if (entry->is_regular_file()) {
        names.push_back(entry->path().lexically_relative(folder));
      }
    }
  } catch (const fs::filesystem_error& error) {
    return Unreadable(error.path1(), error.code().message());
  }
  std::ranges::sort(names);
  return names;
}

absl::StatusOr<std::vector<DataFile>> FilesToImport(
    const std::vector<std::string>& paths, absl::FunctionRef<void(absl::string_view)> warn) {
  std::vector<DataFile> files;
  for (const std::string& path : paths) {
    if (path != "-" && ::access(path.c_str(), R_OK) != 0)
      return Unreadable(path, std::strerror(errno));
    if (std::error_code ignored; path != "-" && fs::is_directory(path, ignored)) {
      RETURN_IF_ERROR(AddFolderFiles(path, files, warn));
    } else {
      files.push_back({path});
    }
  }
  return files;
}

uint64_t FileBytes(const std::string& file) {
  std::error_code error;
  const uint64_t bytes = fs::file_size(file, error);
  return error ? 0 : bytes;
}

// Uses read(2), which returns what a pipe has without waiting for more.
records::ReadBytes ReadFileBytes(const std::string& file, uint64_t* bytes_read) {
  FILE* const opened = file == "-" ? fdopen(dup(STDIN_FILENO), "r") : std::fopen(file.c_str(), "r");
  if (opened == nullptr)
    return [failure = absl::UnavailableError(std::strerror(errno))] { return failure; };
  return [stream = std::shared_ptr<FILE>(opened,
                                         [](FILE* done) { static_cast<void>(std::fclose(done)); }),
          bytes_read]() -> absl::StatusOr<std::string> {
    std::string bytes(kFileChunkBytes, '\0');
    const ssize_t size = TEMP_FAILURE_RETRY(read(fileno(stream.get()), bytes.data(), bytes.size()));
    if (size < 0) return absl::UnavailableError(std::strerror(errno));
    bytes.resize(size);
    *bytes_read += size;
    return bytes;
  };
}

}  // namespace ringleader::ctl
