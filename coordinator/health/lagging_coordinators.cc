#include "coordinator/health/lagging_coordinators.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {

void LaggingCoordinators::Update(const std::map<uint64_t, std::string>& why, const Instant& now) {
  std::map<uint64_t, Lagging> lagging;
  for (const auto& [coordinator, sentence] : why) {
    const auto before = lagging_.find(coordinator);
    lagging[coordinator] = {sentence, before == lagging_.end() ? now : before->second.since};
  }
  lagging_ = std::move(lagging);
}

std::vector<std::string> LaggingCoordinators::Alarms(const Metadata& metadata,
                                                     const Instant& now) const {
  std::vector<std::string> alarms;
  for (const auto& [coordinator, lagging] : lagging_) {
    const Duration since = WaiterElapsed(lagging.since, now);
    // Waiting does not open a copy that has lost data; cluster_metrics.cc writes this text.
    if (since < kLagAfter && !absl::StrContains(lagging.why, "metadata is not open: ")) continue;
    alarms.push_back(absl::StrCat(Capitalized(CoordinatorLabel(metadata, coordinator)),
                                  " responds but has not applied metadata changes for ",
                                  since / std::chrono::seconds(1), " s. ", lagging.why));
  }
  return alarms;
}

}  // namespace ringleader::coordinator
