// HinderedSplits reports the partitions that have a reason to split and do not. It logs each one
// that lasts, and has a warning for each that is too large. Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_HINDERED_SPLITS_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_HINDERED_SPLITS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/placement/split_reasons.h"

namespace ringleader::coordinator {

class HinderedSplits {
 public:
  // An obstacle counts after `must_last`.
  explicit HinderedSplits(Duration must_last) : must_last_(must_last) {}

  // Call it in each round for each cause with an obstacle, and then call EndRound.
  void Note(uint64_t partition, const SplitCause& cause, const Instant& now);
  // Forgets the obstacles that this round has not noted.
  void EndRound();
  void Reset() { hindrances_.clear(); }

  std::vector<std::string> Warnings() const;

 private:
  struct Hindrance {
    Instant since;
    std::optional<Instant> logged = {};
    std::string text = {};  // empty until it has lasted
    bool is_noted = false;
  };

  const Duration must_last_;
  std::map<std::pair<uint64_t, v1::SplitReason>, Hindrance> hindrances_;  // by partition
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_HINDERED_SPLITS_H_
