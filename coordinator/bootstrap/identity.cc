#include "coordinator/bootstrap/identity.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "coordinator/metadata/sealed_file.h"

namespace ringleader::coordinator {
namespace {

constexpr absl::string_view kIdentityFile = "coordinator.identity";
constexpr absl::string_view kLockFile = "LOCK";
constexpr SealedFormat kIdentityFormat = {.magic = "RINGCOID", .version = 1};
constexpr uint64_t kIdentityBytesMax = 64 << 10;

}  // namespace

absl::StatusOr<std::unique_ptr<IdentityFile>> IdentityFile::Open(FileSystem& file_system,
                                                                 const std::string& directory,
                                                                 const std::string& cluster,
                                                                 uint64_t coordinator,
                                                                 Random& random) {
  RETURN_IF_ERROR(CreateDirectories(file_system, directory));
  std::unique_ptr<IdentityFile> file(new IdentityFile(file_system, directory));
  auto lock = file_system.Lock(JoinPath(directory, kLockFile));
  if (absl::IsUnavailable(lock.status())) {
    return absl::UnavailableError(absl::StrCat(directory, " is in use by another process"));
  }
  ASSIGN_OR_RETURN(file->lock_, std::move(lock));
  ASSIGN_OR_RETURN(const bool has_log, file_system.Exists(JoinPath(directory, "log")));
  ASSIGN_OR_RETURN(const bool exists, file_system.Exists(JoinPath(directory, kIdentityFile)));
  if (exists) {
    RETURN_IF_ERROR(file->Load());
    // It may have been renamed by a process that was killed before it synced the directory.
    RETURN_IF_ERROR(file_system.SyncDirectory(directory));
    const absl::Status fits = file->CheckOwner(cluster, coordinator);
    if (fits.ok()) return file;
    // A start with wrong options has left only this file. The new incarnation keeps a plan that
    // names the old one from being adopted under another id.
    if (has_log || file->identity_.plan().formation() != 0) return fits;
  }
  if (has_log) {
    ASSIGN_OR_RETURN(const bool is_nodes, file_system.Exists(JoinPath(directory, "identity")));
    if (is_nodes) {
      return absl::FailedPreconditionError(absl::StrCat(
          directory, " is a node's data directory: a coordinator needs a directory of its own"));
    }
    return absl::DataLossError(
        absl::StrCat(directory, " holds a log but no ", kIdentityFile,
                     ". Restore that file. Or, while another coordinator leads, "
                     "empty the directory to rejoin the cluster"));
  }
  v1::CoordinatorIdentity identity;
  identity.set_cluster(cluster);
  identity.set_coordinator(coordinator);
  identity.set_incarnation(random.Next() | 1);
  RETURN_IF_ERROR(file->Replace(std::move(identity)));
  return file;
}

absl::Status IdentityFile::Load() {
  const std::string path = JoinPath(directory_, kIdentityFile);
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(file_system_, path, kIdentityBytesMax));
  const auto payload = Unseal(kIdentityFormat, bytes);
  if (!payload.ok()) return Annotate(payload.status(), path);
  if (!identity_.ParseFromString(*payload)) {
    return absl::DataLossError(absl::StrCat(path, ": malformed"));
  }
  return absl::OkStatus();
}

absl::Status IdentityFile::CheckOwner(const std::string& cluster, uint64_t coordinator) const {
  if (identity_.cluster() != cluster) {
    return absl::FailedPreconditionError(absl::StrCat(
        directory_, " belongs to the cluster '", identity_.cluster(), "', not '", cluster, "'"));
  }
  if (coordinator != 0 && identity_.coordinator() != coordinator) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory_, " belongs to coordinator ", identity_.coordinator() - 1, ", not ",
                     coordinator - 1, ". Correct --id, or the order of --coordinators"));
  }
  return absl::OkStatus();
}

absl::Status IdentityFile::Replace(v1::CoordinatorIdentity identity) {
  RETURN_IF_ERROR(ReplaceFile(file_system_, JoinPath(directory_, kIdentityFile),
                              Seal(kIdentityFormat, identity.SerializeAsString())));
  identity_ = std::move(identity);
  return absl::OkStatus();
}

}  // namespace ringleader::coordinator
