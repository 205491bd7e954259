// ScanDepth measures how far the cell scans of an index must go for its actual queries.
//
// Some searches are audits: they scan every cell, and report where their matches were. The others
// go as far as was needed for 99% of the recently audited matches. A depth is a multiple of the
// cells after which a scan first converged.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_NEAREST_SCAN_DEPTH_H_
#define RINGLEADER_NODE_NEAREST_SCAN_DEPTH_H_

#include <array>
#include <cstddef>
#include <span>

#include "common/base/mutex.h"

namespace ringleader::nearest {

class ScanDepth {
 public:
  // Returns the depth of the next search. It is infinite for an audit.
  float Next();
  // Takes the depth that each match of an audit has needed.
  void Audited(std::span<const float> needed);
  // Makes the next few searches audits, because the data has changed.
  void Doubt();

 private:
  static constexpr size_t kFirstAudits = 32;

  Mutex mutex_;
  std::array<float, 24> matches_ ABSL_GUARDED_BY(mutex_) = {};  // fading, by needed depth
  float depth_ ABSL_GUARDED_BY(mutex_) = 1;
  size_t due_audits_ ABSL_GUARDED_BY(mutex_) = kFirstAudits;
  size_t searches_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::nearest

#endif  // RINGLEADER_NODE_NEAREST_SCAN_DEPTH_H_
