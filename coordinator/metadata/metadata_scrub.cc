#include "coordinator/metadata/metadata_scrub.h"

#include <algorithm>

#include "common/base/logging.h"
#include "coordinator/metadata/metadata_machine.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kFirstScrubWithin = std::chrono::minutes(1);
constexpr Duration kSegmentPause = std::chrono::seconds(1);
constexpr Duration kMetadataFlushWithin = std::chrono::seconds(5);

}  // namespace

MetadataScrub::MetadataScrub(replication::Runtime& runtime, const replication::RuntimeSeams& seams,
                             Duration period)
    : runtime_(runtime),
      seams_(seams),
      period_(period),
      executor_(seams.threads.Start("scrub")),
      log_(
          runtime, *executor_, counters_, [](uint64_t) { return kSegmentPause; },
          kMetadataFlushWithin) {
  executor_->PostAfter(std::min(period, kFirstScrubWithin), [this] { BeginPass(); });
}

void MetadataScrub::BeginPass() {
  log_.Read([this](bool is_complete) {
    if (CheckFile() && is_complete) {
      ++counters_.passes;
      counters_.last_pass_us = seams_.clock.WallMicros();
    }
    executor_->PostAfter(period_, [this] { BeginPass(); });
  });
}

bool MetadataScrub::CheckFile() {
  const auto replica = runtime_.Find(kMetadataGroup);
  const auto log = runtime_.log().Group(kMetadataGroup);
  if (replica == nullptr || !log.has_value() || !log->snapshot.has_value()) return false;
  const absl::StatusOr<replication::Index> stored =
      ReadStoredIndex(seams_.file_system, replica->GenerationDirectory(log->snapshot->generation));
  if (!stored.ok() && !absl::IsDataLoss(stored.status())) return false;
  if (runtime_.log().Group(kMetadataGroup)->snapshot != log->snapshot) return false;
  // A new group has no file until its first flush, and its log begins after index 1.
  if (stored.ok() && std::max<replication::Index>(*stored, 1) >= log->compacted.index) return true;
  counters_.bad_files.Add();
  LogError("scrub: the metadata file is damaged, missing or too old; it will be rewritten");
  replica->FlushAndCompact();
  return true;
}

}  // namespace ringleader::coordinator
