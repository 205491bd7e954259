// The metadata's part in the copies that nodes keep of it: their stamps, and the restore from one.
//
// A revision alone cannot show whether a copy belongs to this state's history, because a
// coordinator that starts from an old directory reaches the same revisions by other commands. A
// stamp therefore also names the leadership that made it, by a random id.
#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/process/recovery_margin.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/replay_gates.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kLeadershipsMax = 64;
// Exceeds what the lost coordinators can have counted after their last copy.
constexpr uint64_t kSkippedRecordVersions = 1'000'000;

// Returns `copy` with the coordinators' own group of `current`, and with no counter below either.
v1::MetadataImage MergeForRestore(v1::MetadataImage copy, const v1::MetadataImage& current) {
  *copy.mutable_coordinators() = current.coordinators();
  *copy.mutable_lost_coordinators() = current.lost_coordinators();
  copy.set_last_coordinator_replica(current.last_coordinator_replica());
  copy.set_roster_version(current.roster_version());
  copy.clear_staged_restore();
  copy.set_version(std::max(copy.version(), current.version()));
  copy.set_revision(std::max(copy.revision(), current.revision()));
  // New coordinators form at their newest version, which the nodes may be unable to run.
  const bool keeps_version = copy.plan().formation() != current.plan().formation() &&
                             HasFeature(current.cluster_version(), replay::kKeptVersion);
  if (!keeps_version)
    copy.set_cluster_version(std::max(copy.cluster_version(), current.cluster_version()));
  copy.set_job_revision(std::max(copy.job_revision(), current.job_revision()) +
                        kSkippedRecordVersions);
  if (const uint64_t access = std::max(copy.access().version(), current.access().version()))
    copy.mutable_access()->set_version(access + kSkippedRecordVersions);
  return copy;
}

}  // namespace

v1::CopyStamp Metadata::Stamp() const {
  v1::CopyStamp stamp;
  if (leaderships_.empty()) return stamp;
  stamp.set_leadership(leaderships_.back().id());
  stamp.set_revision(revision_);
  return stamp;
}

bool Metadata::Includes(const v1::CopyStamp& stamp) const {
  const auto found = absl::c_find_if(
      leaderships_, [&](const v1::Leadership& each) { return each.id() == stamp.leadership(); });
  // A leadership that is not listed can only have come before those that are.
  const auto next = found == leaderships_.end() ? leaderships_.begin() : std::next(found);
  return next == leaderships_.end() ? stamp.revision() <= revision_
                                    : stamp.revision() < next->first_revision();
}

CommandOutcome Metadata::BeginLeadership(uint64_t id) {
  if (leaderships_.size() >= kLeadershipsMax) leaderships_.erase(leaderships_.begin());
  v1::Leadership& added = leaderships_.emplace_back();
  added.set_id(id);
  added.set_first_revision(revision_ + 1);
  staged_restore_.clear();
  return {};
}

CommandOutcome Metadata::Restore(const v1::RestoreMetadata& command) {
  if (command.offset() == 0) staged_restore_.clear();
  if (command.offset() != staged_restore_.size())
    return {v1::ERROR_CONFLICT, "another recovery is under way; run `ringctl recover` again"};
  staged_restore_ += command.part();
  if (!command.last()) return {};
  v1::CopyContents contents;
  if (!contents.ParseFromString(std::exchange(staged_restore_, {})))
    return {v1::ERROR_INVALID, "the copy of the metadata is malformed"};
  if (contents.image().plan().formation() != plan_.formation() && !partitions_.empty())
    return {v1::ERROR_CONFLICT, "these coordinators serve another cluster by now"};
  absl::StatusOr<Metadata> restored = FromImage(MergeForRestore(contents.image(), Image()));
  if (!restored.ok()) return {v1::ERROR_INVALID, std::string(restored.status().message())};
  restored->fence_offset_ = std::max(fence_offset_, contents.fence()) + kRecoveryMargin;
  restored->move_counts_ = move_counts_;
  *this = *std::move(restored);
  SkipLostCommands();
  return {};
}

}  // namespace ringleader::coordinator
