#include "coordinator/placement/hindered_splits.h"

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kHindranceLogPeriod = std::chrono::minutes(30);

}  // namespace

void HinderedSplits::Note(uint64_t partition, const SplitCause& cause, const Instant& now) {
  Hindrance& hindrance =
      hindrances_.try_emplace({partition, cause.reason}, Hindrance{.since = now}).first->second;
  hindrance.is_noted = true;
  if (WaiterElapsed(hindrance.since, now) < must_last_) return;
  hindrance.text =
      absl::StrCat(partition, " does not split although ", cause.evidence, ": ", cause.obstacle);
  if (hindrance.logged.has_value() && WaiterElapsed(*hindrance.logged, now) < kHindranceLogPeriod)
    return;
  hindrance.logged = now;
  LogInfo("partition ", hindrance.text);
}

void HinderedSplits::EndRound() {
  std::erase_if(hindrances_, [](const auto& each) { return !each.second.is_noted; });
  for (auto& [key, hindrance] : hindrances_) hindrance.is_noted = false;
}

std::vector<std::string> HinderedSplits::Warnings() const {
  std::vector<std::string> warnings;
  for (const auto& [key, hindrance] : hindrances_) {
    if (key.second != v1::SPLIT_REASON_SIZE || hindrance.text.empty()) continue;
    warnings.push_back(absl::StrCat("Partition ", hindrance.text,
                                    ". See \"Splits\" in docs/operations/scaling.md."));
  }
  return warnings;
}

}  // namespace ringleader::coordinator
