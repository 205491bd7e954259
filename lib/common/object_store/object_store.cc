#include "common/object_store/object_store.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"

namespace ringleader {
namespace {

class DirectoryStore : public ObjectStore {
 public:
  DirectoryStore(FileSystem& file_system, std::string directory)
      : file_system_(file_system), directory_(std::move(directory)) {}

  absl::Status Put(const std::string& name, absl::string_view content) override {
    const std::string path = JoinPath(directory_, name);
    RETURN_IF_ERROR(CreateDirectories(file_system_, ParentPath(path)));
    return ReplaceFile(file_system_, path, content);
  }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override {
    return ReadFile(file_system_, JoinPath(directory_, name), bytes_max);
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override {
    absl::StatusOr<std::vector<std::string>> names =
        file_system_.List(folder.empty() ? directory_ : JoinPath(directory_, folder));
    return absl::IsNotFound(names.status()) ? std::vector<std::string>() : std::move(names);
  }

  // A folder disappears with its last object, as in a bucket.
  absl::Status Delete(const std::string& name) override {
    const std::string path = JoinPath(directory_, name);
    if (absl::Status removed = file_system_.RemoveFile(path);
        !removed.ok() && !absl::IsNotFound(removed))
      return removed;
    std::string folder = path;
    for (auto depth = std::ranges::count(name, '/'); depth > 0; --depth) {
      folder = std::string(ParentPath(folder));
      if (!file_system_.RemoveDirectory(folder).ok()) break;
    }
    return absl::OkStatus();
  }

 private:
  FileSystem& file_system_;
  const std::string directory_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewDirectoryStore(FileSystem& file_system, std::string directory) {
  return std::make_unique<DirectoryStore>(file_system, std::move(directory));
}

}  // namespace ringleader
