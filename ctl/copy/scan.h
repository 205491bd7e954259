// SourceScan reads the source of a copy with a parallel, consistent scan at a limited rate.
#ifndef RINGLEADER_CTL_COPY_SCAN_H_
#define RINGLEADER_CTL_COPY_SCAN_H_

#include <functional>
#include <vector>

#include "ctl/copy/progress.h"
#include "ctl/copy/source.h"
#include "ctl/copy/workers.h"

namespace ringleader::ctl {

class SourceScan {
 public:
  // Receives the items of a page and the position after it, on the thread of its segment.
  using TakePage = std::function<absl::Status(size_t segment, std::vector<model::Item> items,
                                              CopyPosition next)>;

  // The arguments must outlive the object. `read_units_per_second` is 0 for no limit.
  SourceScan(CopySource& source, CopyWorkers& workers, double read_units_per_second)
      : source_(source), workers_(workers), rate_(read_units_per_second) {}

  // Continues each segment from its position.
  absl::Status Run(const std::vector<CopyPosition>& segments, const TakePage& take);

 private:
  absl::Status RunSegment(size_t segment, size_t segments, CopyPosition position,
                          const TakePage& take);
  // Blocks until the rate allows the units that have been read.
  void Pay(double units);

  CopySource& source_;
  CopyWorkers& workers_;
  const double rate_;
  const Instant began_ = SystemClock().Now();
  Mutex mutex_;
  double paid_until_seconds_ ABSL_GUARDED_BY(mutex_) = 0;  // since `began_`
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SCAN_H_
