#include "node/damage/damage_record.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/logging.h"

namespace ringleader {
namespace {

constexpr absl::string_view kDamageFile = "damage";
constexpr absl::string_view kOutvoted = "outvoted";
constexpr uint64_t kDamageFileBytesMax = 256;

}  // namespace

DamageRecord::DamageRecord(FileSystem& file_system, std::string directory)
    : file_system_(file_system), directory_(std::move(directory)) {
  const auto content =
      ReadFile(file_system_, JoinPath(directory_, kDamageFile), kDamageFileBytesMax);
  is_damaged_ = !absl::IsNotFound(content.status());
  if (content.ok() && std::ranges::all_of(*content, absl::ascii_isgraph)) content_ = *content;
}

bool DamageRecord::is_outvoted() const { return content_ == kOutvoted; }

std::string DamageRecord::place() const {
  if (!is_damaged_) return "";
  return content_.empty() || is_outvoted() ? directory_ : JoinPath(directory_, content_);
}

void DamageRecord::NoteUnreadable(const absl::Status& why, absl::string_view path) {
  ++errors_;
  if (is_outvoted() || (is_damaged_ && path.empty())) return;
  if (!is_confirmed_) LogError(directory_, " is damaged: ", why.message());
  is_confirmed_ = !path.empty();
  Set(true, path.substr(path.rfind('/') + 1));
}

void DamageRecord::NoteOutvoted() { Set(true, kOutvoted); }

void DamageRecord::Clear(uint64_t errors_before) {
  if (!is_damaged_ || is_outvoted() || errors_ != errors_before) return;
  LogInfo(directory_, ": all files are readable again");
  is_confirmed_ = false;
  Set(false, "");
}

void DamageRecord::Set(bool is_damaged, absl::string_view content) {
  is_saved_ &= is_damaged == is_damaged_ && content == content_;
  is_damaged_ = is_damaged;
  content_ = std::string(content);
  Save();
}

void DamageRecord::Save() {
  if (is_saved_) return;
  const std::string path = JoinPath(directory_, kDamageFile);
  is_saved_ = (is_damaged_ ? ReplaceFile(file_system_, path, content_)
                           : RemoveRecursively(file_system_, path))
                  .ok();
}

}  // namespace ringleader
