#include "jobs/formats/scratch_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/environment.h"

namespace ringleader::records {
namespace {

std::string ScratchFolder() { return EnvironmentValue("TMPDIR", "/tmp"); }

absl::Status ScratchFailure() {
  const std::string cause = std::strerror(errno);
  return absl::InternalError(absl::StrCat("a temporary file in ", ScratchFolder(), " has failed: ",
                                          cause, "; name a folder with more room in TMPDIR"));
}

}  // namespace

absl::Status ScratchFile::Append(absl::string_view record) {
  if (file_ == nullptr) {
    std::string path = ScratchFolder() + "/ringleader-XXXXXX";
    const int descriptor = mkstemp(path.data());
    FILE* const opened = descriptor < 0 ? nullptr : fdopen(descriptor, "w+");
    if (opened == nullptr) return ScratchFailure();
    unlink(path.c_str());
    file_.reset(opened, [](FILE* done) { static_cast<void>(std::fclose(done)); });
  }
  const uint64_t size = record.size();
  if ((std::exchange(is_reading_, false) && fseeko(file_.get(), 0, SEEK_END) != 0) ||
      std::fwrite(&size, sizeof size, 1, file_.get()) != 1 ||
      std::fwrite(record.data(), 1, size, file_.get()) != size) {
    return ScratchFailure();
  }
  end_ += sizeof size + size;
  return absl::OkStatus();
}

absl::StatusOr<std::string> ScratchFile::Read(uint64_t& offset) {
  CHECK_LT(offset, end_);
  const bool seeks = !std::exchange(is_reading_, true) || position_ != offset;
  uint64_t size = 0;
  if ((seeks && fseeko(file_.get(), static_cast<off_t>(offset), SEEK_SET) != 0) ||
      std::fread(&size, sizeof size, 1, file_.get()) != 1) {
    return ScratchFailure();
  }
  std::string record(size, '\0');
  if (std::fread(record.data(), 1, size, file_.get()) != size) return ScratchFailure();
  position_ = offset += sizeof size + size;
  return record;
}

}  // namespace ringleader::records
