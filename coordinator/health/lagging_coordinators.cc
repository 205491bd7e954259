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

std::vector<v1::Sickness> LaggingCoordinators::Sicknesses(const Metadata& metadata,
                                                          const Instant& now) const {
  std::vector<v1::Sickness> sicknesses;
  for (const auto& [coordinator, lagging] : lagging_) {
    const Duration since = WaiterElapsed(lagging.since, now);
    // Waiting does not open a copy that has lost data; cluster_metrics.cc writes this text.
    if (since < kLagAfter && !absl::StrContains(lagging.why, "metadata is not open: ")) continue;
    v1::Sickness& sickness = sicknesses.emplace_back();
    sickness.set_symptom(v1::Sickness::SYMPTOM_STALLED);
    sickness.set_server(CoordinatorLabel(metadata, coordinator));
    sickness.set_is_alarm(true);
    sickness.set_description(absl::StrCat(Capitalized(sickness.server()),
                                          " responds but has not applied metadata changes for ",
                                          since / std::chrono::seconds(1), " s. ", lagging.why));
  }
  return sicknesses;
}

}  // namespace ringleader::coordinator
