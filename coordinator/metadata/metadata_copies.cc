#include "coordinator/metadata/metadata_copies.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"

namespace ringleader::coordinator {
namespace {

// After a copy, the next one waits this long for each whole MiB of it.
constexpr Duration kCopyPausePerMebibyte = std::chrono::milliseconds(30);

// An image and its changes must fit into one message together.
constexpr size_t kChangeBytesMax = 8 << 20;

// The two formats may not change, because stored copies are authenticated with them.
std::string AssociatedDataOf(const v1::MetadataCopy& copy) {
  const v1::CopyStamp& stamp = copy.changes().empty() ? copy.stamp() : copy.changes(0).from();
  return absl::StrCat("metadata copy ", stamp.leadership(), " ", stamp.revision(), " ",
                      absl::StrJoin(copy.coordinators(), ","));
}

std::string AssociatedDataOf(const v1::CopyChange& change) {
  return absl::StrCat("metadata change ", change.from().leadership(), " ", change.from().revision(),
                      " ", change.revision());
}

template <typename Part>
absl::StatusOr<std::string> OpenPart(const Part& part, const CopyKeys& keys) {
  if (keys == nullptr) return part.contents();
  absl::StatusOr<std::string> contents = keys().Open(AssociatedDataOf(part), part.contents());
  if (contents.ok()) return contents;
  return absl::FailedPreconditionError(
      absl::StrCat("access.keys does not open it (", contents.status().message(),
                   "); start the coordinators with the cluster's own --secrets"));
}

bool IsAtStamp(const Metadata& metadata, const v1::CopyStamp& stamp) {
  return metadata.Stamp().leadership() == stamp.leadership() &&
         metadata.Stamp().revision() == stamp.revision();
}

absl::StatusOr<std::string> ReplayChanges(const std::string& image, const v1::MetadataCopy& copy,
                                          const CopyKeys& keys) {
  RARE_BRANCH("recovery: the changes of a copy are replayed");
  const absl::Status malformed = absl::DataLossError("its changes do not fit its image");
  v1::CopyContents contents;
  if (!contents.ParseFromString(image)) return malformed;
  ASSIGN_OR_RETURN(Metadata metadata, Metadata::FromImage(contents.image()));
  for (const v1::CopyChange& change : copy.changes()) {
    ASSIGN_OR_RETURN(const std::string bytes, OpenPart(change, keys));
    v1::CopyCommands commands;
    if (!IsAtStamp(metadata, change.from()) || !commands.ParseFromString(bytes)) return malformed;
    for (const std::string& command : commands.commands())
      RETURN_IF_ERROR(metadata.Apply(absl::string_view(command)).status());
    contents.set_time_ms(commands.time_ms());
  }
  if (!IsAtStamp(metadata, copy.stamp())) return malformed;
  *contents.mutable_image() = metadata.Image();
  return contents.SerializeAsString();
}

}  // namespace

absl::StatusOr<std::string> OpenCopy(const v1::MetadataCopy& copy, const CopyKeys& keys) {
  if (copy.sealed() != (keys != nullptr)) {
    return absl::FailedPreconditionError(
        copy.sealed() ? "it is encrypted; start the coordinators with the cluster's --secrets"
                      : "it is not authenticated, and these coordinators have --secrets");
  }
  ASSIGN_OR_RETURN(std::string image, OpenPart(copy, keys));
  if (copy.changes().empty()) return image;
  return ReplayChanges(image, copy, keys);
}

MetadataCopies::MetadataCopies(MetadataStore& store, Clock& clock, CopyKeys keys, Random random,
                               std::function<void()> ready)
    : store_(store),
      clock_(clock),
      keys_(std::move(keys)),
      random_(random),
      ready_(std::move(ready)) {
  store_.OnRevision(std::bind_front(&MetadataCopies::Follow, this));
}

void MetadataCopies::Reset() {
  leadership_ = revision_ = followed_ = 0;
  image_ = {};
  changes_.clear();
  pending_.Clear();
}

void MetadataCopies::RecordLeadership() {
  leadership_ = random_.Next() | 1;
  v1::Command command;
  command.set_begin_leadership(leadership_);
  store_.Propose(std::move(command), [this, id = leadership_](const CommandOutcome& outcome) {
    if (outcome.ok()) return ready_();
    if (leadership_ == id) leadership_ = 0;
  });
}

void MetadataCopies::Follow(uint64_t before, const std::string& command) {
  if (followed_ == 0) return;
  change_bytes_ += command.size();
  if (before != followed_ || change_bytes_ > std::min(image_.size(), kChangeBytesMax)) {
    followed_ = 0;
    return;
  }
  pending_.add_commands(command);
  followed_ = store_.metadata().Stamp().revision();
}

bool MetadataCopies::Refresh(const std::function<std::vector<std::string>()>& coordinators) {
  if (leadership_ == 0) RecordLeadership();
  const v1::CopyStamp stamp = store_.metadata().Stamp();
  if (leadership_ == 0 || stamp.leadership() != leadership_) return false;
  if (stamp.revision() == revision_) return true;
  std::vector<std::string> addresses = coordinators();
  if (followed_ == stamp.revision() && addresses == coordinators_ && KeyNumber() == key_number_) {
    AddChange();
  } else {
    const auto mebibytes = static_cast<int64_t>(image_.size() >> 20);
    if (mebibytes > 0 && WaiterElapsed(made_, clock_.Now()) < mebibytes * kCopyPausePerMebibyte)
      return false;
    MakeImage(std::move(addresses));
  }
  pending_.Clear();
  revision_ = stamp.revision();
  return true;
}

// Serialized messages merge when they are concatenated.
std::string MetadataCopies::OrdersAfter(uint64_t revision) const {
  const bool has_image = changes_.contains(revision);
  std::string orders = has_image ? "" : image_;
  for (auto change = changes_.lower_bound(has_image ? revision : 0); change != changes_.end();
       ++change)
    orders += change->second;
  return orders;
}

void MetadataCopies::AddChange() {
  v1::NodeOrders orders;
  v1::CopyChange& change = *orders.add_copy_changes();
  change.mutable_from()->set_leadership(leadership_);
  change.mutable_from()->set_revision(revision_);
  change.set_revision(followed_);
  pending_.set_time_ms(clock_.WallMicros() / 1000);
  change.set_contents(pending_.SerializeAsString());
  if (keys_ != nullptr)
    change.set_contents(keys_().Seal(AssociatedDataOf(change), change.contents()));
  changes_[revision_] = orders.SerializeAsString();
  change_bytes_ += orders.ByteSizeLong() - pending_.ByteSizeLong();
}

void MetadataCopies::MakeImage(std::vector<std::string> coordinators) {
  const Metadata& metadata = store_.metadata();
  coordinators_ = std::move(coordinators);
  key_number_ = KeyNumber();
  v1::NodeOrders orders;
  v1::MetadataCopy& copy = *orders.mutable_copy();
  *copy.mutable_stamp() = metadata.Stamp();
  copy.mutable_coordinators()->Add(coordinators_.begin(), coordinators_.end());
  v1::CopyContents contents;
  *contents.mutable_image() = metadata.Image();
  contents.set_time_ms(clock_.WallMicros() / 1000);
  contents.set_fence(store_.leading_term() + metadata.fence_offset());
  copy.set_contents(contents.SerializeAsString());
  copy.set_sealed(keys_ != nullptr);
  if (copy.sealed()) copy.set_contents(keys_().Seal(AssociatedDataOf(copy), copy.contents()));
  image_ = orders.SerializeAsString();
  changes_.clear();
  change_bytes_ = 0;
  followed_ = copy.stamp().revision();
  made_ = clock_.Now();
}

}  // namespace ringleader::coordinator
