#include "replication/log/log_witness.h"

#include <utility>

#include "common/base/checksummed.h"
#include "common/base/coding.h"
#include "common/base/status.h"

namespace ringleader::replication {
namespace {

constexpr size_t kWitnessBytes = 36;
constexpr size_t kWitnessSequenceOffset = 24;

}  // namespace

LogWitness::LogWitness(FileSystem& file_system, std::string path, uint64_t cluster, NodeId node)
    : file_system_(file_system), path_(std::move(path)), cluster_(cluster), node_(node) {}

std::string LogWitness::Encode(uint64_t sequence) const {
  std::string bytes = "RINGWIT1";
  for (const uint64_t number : {cluster_, node_, sequence}) PutFixed64(number, bytes);
  return AddChecksum(std::move(bytes));
}

absl::StatusOr<uint64_t> LogWitness::Read() const {
  std::string bytes(kWitnessBytes, '\0');
  const auto file = file_system_.OpenForRead(path_);
  const absl::Status read =
      file.ok() ? (*file)->Read(0, absl::MakeSpan(bytes)).status() : file.status();
  if (absl::IsNotFound(read) || absl::IsDataLoss(read)) return 0;
  RETURN_IF_ERROR(read);
  const uint64_t sequence = LoadFixed64(bytes.data() + kWitnessSequenceOffset);
  return bytes == Encode(sequence) ? sequence : 0;
}

// The file is opened again after each sync, so that a removed or replaced one is not written for
// long.
absl::Status LogWitness::Record(uint64_t sequence) {
  if (file_ == nullptr || !is_dirty_) {
    if (!file_system_.Exists(path_).value_or(false)) is_name_durable_ = false;
    auto file = file_system_.OpenForWrite(path_, WriteMode::kAppend);
    if (file.ok())
      file_ = *std::move(file);
    else if (file_ == nullptr)
      return file.status();
  }
  RETURN_IF_ERROR(file_->WriteAt(0, {Encode(sequence)}));
  is_dirty_ = true;
  return absl::OkStatus();
}

absl::Status LogWitness::Sync() {
  if (!is_dirty_.exchange(false)) return absl::OkStatus();
  RETURN_IF_ERROR(file_system_.FileSize(path_).status());
  ASSIGN_OR_RETURN(const auto file, file_system_.OpenForWrite(path_, WriteMode::kAppend));
  RETURN_IF_ERROR(file->Sync());
  if (!is_name_durable_) RETURN_IF_ERROR(file_system_.SyncDirectory(ParentPath(path_)));
  is_name_durable_ = true;
  return absl::OkStatus();
}

}  // namespace ringleader::replication
